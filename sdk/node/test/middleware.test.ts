import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import http2 from "node:http2";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { text } from "node:stream/consumers";
import express from "express";
import fastify from "fastify";
import type { Client, Hold } from "../src/index.js";
import { ringlimit as forExpress } from "../src/middleware/express.js";
import { ringlimit as forFastify, type MiddlewareOptions } from "../src/middleware/fastify.js";
import { dailyRule, freeAddress, TestCluster } from "./support/cluster.js";
import { type Answer, get } from "./support/http.js";
import { eventually, freePort } from "./support/processes.js";
import { relay, startProxy } from "./support/proxy.js";

type Request = Pick<IncomingMessage, "headers" | "socket">;
interface Reply {
  send(body: string): unknown;
}
type Options = MiddlewareOptions<Request> & { handler?: (request: Request, reply: Reply) => unknown };
type Handler = (hold: Hold | undefined, response: ServerResponse) => Promise<void>;
type Place = number | string; // a port, or the path of a Unix socket
type Serve = (t: TestContext, place: Place, client: Client, options: Options, handler: Handler) => Promise<void>;

const listenOptions = (place: Place) =>
  typeof place === "string" ? { path: place } : { port: place, host: "127.0.0.1" };

const frameworks: Record<string, Serve> = {
  async Express(t, place, client, options, handler) {
    const app = express().set("env", "test").set("trust proxy", true); // must not affect the middleware
    app.use(forExpress(client, options));
    app.use(async (_, response) => {
      await handler(response.locals.ringlimitHold as Hold | undefined, response);
      response.send("ok");
    });
    const server = app.listen(listenOptions(place));
    t.after(() => server.close().closeAllConnections());
    await once(server, "listening");
  },
  async Fastify(t, place, client, options, handler) {
    const app = fastify({ forceCloseConnections: true, trustProxy: true, routerOptions: { caseSensitive: false } });
    app.addHook("onRequest", forFastify(client, options));
    app.all("/*", async (request, reply) => {
      await handler(request.ringlimitHold, reply.raw);
      return "ok";
    });
    t.after(() => app.close());
    await app.listen(listenOptions(place));
  },
};

const steady = { limit: 2, window: "48h", retry_jitter: "none" };
const comparedRules = [
  { name: "bucket", route_pattern: "/bucket", algorithm: "token_bucket", ...steady, burst: 1 },
  { name: "log", route_pattern: "/log", algorithm: "sliding_window_log", ...steady },
  { name: "queue", route_pattern: "/queue", algorithm: "leaky_bucket", ...steady, burst: 1, delay: false },
  dailyRule("block", 1, { route_pattern: "/block", block_for: "48h", retry_jitter: "none" }),
  dailyRule("never", 0, { route_pattern: "/never" }),
  dailyRule("organization", 5, { route_pattern: "/organization", by: ["attribute org"], on_missing: "deny" }),
  dailyRule("shadow", 1, { route_pattern: "/shadow", shadow: true }),
  dailyRule("narrow", 2, { route_pattern: "/several", retry_jitter: "none" }),
  { name: "wide", route_pattern: "/several", algorithm: "sliding_window_log", ...steady, limit: 5 },
];

const cluster = new TestCluster();
before(() =>
  cluster.start(
    [
      dailyRule("two", 2, { route_pattern: "GET /two", retry_jitter: "none" }),
      dailyRule("tokens", 100, { route_pattern: "GET /tokens", estimate: 30 }),
      { name: "slots", route_pattern: "GET /slots", algorithm: "concurrency", limit: 1, retry_jitter: "none" },
      ...comparedRules,
    ],
    {
      blocked: [{ client: "mallory" }, { route: "/closed" }, { ip: "2001:db8:bad::5/128" }],
      exempt: [{ route: "/health" }],
    },
  ),
);
after(() => cluster.stop());

const directory = mkdtempSync(join(tmpdir(), "ringlimit-"));
after(() => rmSync(directory, { recursive: true }));

const preflight = ["Origin: http://example.com", "Access-Control-Request-Method: GET"];

async function used(key: string, rule: string): Promise<number | undefined> {
  const { limits } = await cluster.client().usage({ key });
  return limits.find((limit) => limit.rule === rule)?.used;
}

const transportHeaders = ["connection", "content-length", "date", "keep-alive", "transfer-encoding", "x-powered-by"];

/** Returns the parts of a response that come from ringlimit. Times are rounded, because the clock moves. */
function comparable({ status, headers, body }: Answer) {
  const round = (digits: string) => String(Math.round(Number(digits) / 86_400) * 86_400);
  const rounded = (value: string) => value.replace(/\b\d{5,6}\b/g, round).replace(/^\d{10}$/, "timestamp");
  const handlerHeaders = status === 200 ? ["cache-control", "content-type", "etag"] : [];
  const names = Object.keys(headers).filter((name) => ![...transportHeaders, ...handlerHeaders].includes(name));
  return {
    status,
    headers: Object.fromEntries(names.map((name) => [name, rounded(String(headers[name]))])),
    body: status === 200 ? "" : rounded(body),
  };
}

function connect(address: string): net.Socket {
  const port = address.split(":")[1];
  return port === undefined ? net.connect(address) : net.connect(Number(port), "127.0.0.1");
}

/** Sends a request that http.request would not send. It returns the response's status. */
async function statusOf(address: string, line: string, headers: string[]): Promise<number> {
  const socket = connect(address);
  socket.write([`${line} HTTP/1.1`, "Host: test", "Connection: close", ...headers, "", ""].join("\r\n"));
  return Number((await text(socket)).split(" ")[1]);
}

for (const [index, [name, serve]] of Object.entries(frameworks).entries()) {
  async function start(
    t: TestContext,
    options: Options = {},
    client = cluster.client(),
    handler: Handler = () => Promise.resolve(),
  ) {
    const port = await freePort();
    await serve(t, port, client, options, handler);
    return `127.0.0.1:${port}`;
  }
  const behindProxy = { trustedProxies: ["127.0.0.1", "10.0.0.0/8"] };

  test(`${name}: responses match those of /v1/authorize`, async (t) => {
    const app = await start(t, { addressLimit: false });
    const paths = [...new Set(comparedRules.map((rule) => (rule as { route_pattern: string }).route_pattern))];
    const statuses = new Set();
    for (const path of [...paths, "/two", "/closed", "/health", "/unlimited"]) {
      for (const key of [name, name, name, "mallory"]) {
        const actual = await get(app, `${path}?query`, { "x-api-key": key });
        const otherKey = key === name ? `${name}-gateway` : key;
        const expected = await get(cluster.addresses[0] ?? "", `/v1/authorize${path}`, { "x-api-key": otherKey });
        assert.deepEqual({ path, ...comparable(actual) }, { path, ...comparable(expected) });
        statuses.add(actual.status);
      }
    }
    assert.deepEqual(statuses, new Set([200, 429]));
  });

  test(`${name}: lowercasePath can be turned off`, async (t) => {
    const app = await start(t, { lowercasePath: false });
    assert.equal((await get(app, "/NEVER")).status, 429);
    for (const lowercasePath of [undefined, false]) {
      const socket = join(directory, `${name}-${String(lowercasePath)}.sock`);
      await serve(t, socket, cluster.client(), { lowercasePath }, () => Promise.resolve());
      assert.equal(await statusOf(socket, "GET /HEALTH", []), lowercasePath === false ? 429 : 200);
    }
  });

  test(`${name}: a request without a key meets the lists, and is otherwise denied`, async (t) => {
    const socket = join(directory, `${name}.sock`);
    await serve(t, socket, cluster.client(), {}, () => Promise.resolve());
    assert.equal(await statusOf(socket, "GET /health", []), 200);
    assert.equal(await statusOf(socket, "GET /unlimited", []), 429);
    assert.equal(await statusOf(socket, "OPTIONS /never", preflight), 200);
    assert.equal(await statusOf(socket, "OPTIONS /closed", preflight), 429);
  });

  test(`${name}: a request without a key does not fail open`, async (t) => {
    const socket = join(directory, `${name}-open.sock`);
    const client = cluster.client({ addresses: [await freeAddress()], failOpen: true, onError: () => undefined });
    await serve(t, socket, client, {}, () => Promise.resolve());
    assert.equal(await statusOf(socket, "GET /unlimited", []), 429);
  });

  test(`${name}: a preflight without a key uses no quota`, async (t) => {
    const app = await start(t, behindProxy);
    const from = `X-Forwarded-For: 203.0.113.${index}`;
    const statuses = [];
    for (let i = 0; i < 21; i++) {
      statuses.push(await statusOf(app, "OPTIONS /log", [...preflight, from]));
    }
    assert.deepEqual(statuses, Array<number>(21).fill(200));
    assert.equal(await statusOf(app, "GET /log", [from]), 200);
  });

  test(`${name}: preflights for a key are bounded from many addresses, and use no quota`, async (t) => {
    const app = await start(t, { ...behindProxy, request: () => ({ key: `login-${name}` }) });
    const statuses: number[] = [];
    for (let i = 0; i < 4; i++) {
      statuses.push(await statusOf(app, "OPTIONS /log", [...preflight, `X-Forwarded-For: 198.18.0.${i}`]));
    }
    assert.deepEqual(statuses, [200, 200, 429, 429]);
    assert.equal(await statusOf(app, "GET /log", []), 200);
  });

  test(`${name}: preflights for an attribute are bounded, even behind an unknown proxy`, async (t) => {
    const request = () => ({ key: `member-${name}`, attributes: { org: `preflights-${name}` } });
    const app = await start(t, { trustedProxies: [], request });
    const statuses: number[] = [];
    for (let i = 0; i < 6; i++) {
      const via = i % 2 === 0 ? [] : ["Via: 1.1 proxy"];
      statuses.push(await statusOf(app, "OPTIONS /organization", [...preflight, ...via]));
    }
    assert.deepEqual(statuses, [200, 200, 200, 200, 200, 429]);
    assert.equal(await statusOf(app, "GET /organization", []), 200);
  });

  test(`${name}: a preflight respects a concurrency limit`, async (t) => {
    const fields = { key: `busy-${name}`, limit: { name: "jobs", algorithm: "concurrency", limit: 1 } } as const;
    const app = await start(t, { request: () => fields });
    const { hold } = await cluster.client().reserve(fields);
    assert.equal(await statusOf(app, "OPTIONS /", preflight), 429);
    await hold?.settle();
    assert.equal(await statusOf(app, "OPTIONS /", preflight), 200);
  });

  test(`${name}: a request with a body is not a preflight`, async (t) => {
    const app = await start(t, behindProxy);
    const send = (header: string) => statusOf(app, "OPTIONS /never", [...preflight, header]);
    assert.equal(await send("Content-Length: 0"), 200);
    assert.equal(await send("Content-Length: 5"), 429);
    assert.equal(await send("Transfer-Encoding: chunked"), 429);
  });

  test(`${name}: a client cannot push out the proxy's header`, async (t) => {
    const app = await start(t, behindProxy);
    const headers = ["X-Forwarded-For: 192.0.2.1", ...Array<string>(1100).fill("a: b"), "X-Forwarded-For: 192.0.2.2"];
    const refusal = process.versions.bun ? 431 : 400; // Bun's server refuses the request itself
    assert.equal(await statusOf(app, "GET /unlimited", headers), refusal);
  });

  test(`${name}: a header for addresses gives one key for each network`, async (t) => {
    const app = await start(t, { ...behindProxy, keyHeader: "X-Real-IP" });
    await get(app, "/two", { "x-real-ip": `2001:db8:2:${index + 1}::5` });
    await get(app, "/two", { "x-real-ip": `[2001:DB8:2:${index + 1}:1::6]:443` });
    assert.equal(await used(`2001:db8:2:${index + 1}::`, "two"), 2);
  });

  test(`${name}: a block of one IPv6 address denies only that address`, async (t) => {
    const app = await start(t, { ...behindProxy, keyHeader: "X-Real-IP" });
    for (const header of ["x-forwarded-for", "x-real-ip"]) {
      assert.equal((await get(app, "/", { [header]: "2001:db8:bad::5" })).status, 429);
      assert.equal((await get(app, "/", { [header]: "2001:db8:bad::6" })).status, 200);
    }
  });

  test(`${name}: a client that hangs up cannot hide its address`, async (t) => {
    const { address, posts } = await startProxy(t, cluster.addresses[0] ?? "", relay);
    let asked = false;
    const request = async ({ socket }: Request) => {
      if (!asked) {
        socket.destroy();
        await once(socket, "close");
      }
      asked = true;
      return { key: "anybody" };
    };
    const app = await start(t, { request }, cluster.client({ addresses: [address] }));
    await assert.rejects(get(app, "/unlimited"));
    assert.equal((await get(app, "/unlimited")).status, 200);
    assert.deepEqual(posts, ["/v1/checks"]);
  });

  test(`${name}: a node that is too old is a failure of that node`, async (t) => {
    const body = '{"verdicts":[{"error":{"status":400,"detail":"readable: unknown field","field":"readable"}}]}';
    const old = await startProxy(t, "", (response) => void response.end(body));
    const mixed = await start(t, {}, cluster.client({ addresses: [old.address, cluster.addresses[0] ?? ""] }));
    assert.deepEqual([(await get(mixed, "/never")).status, (await get(mixed, "/never")).status], [429, 429]);
    assert.ok(old.posts.length > 0);
    for (const failOpen of [false, true]) {
      const errors: Error[] = [];
      const client = cluster.client({ addresses: [old.address], failOpen, onError: (error) => errors.push(error) });
      assert.equal((await get(await start(t, {}, client), "/never")).status, failOpen ? 200 : 503);
      assert.match(String(errors), /upgrade the servers before their clients/);
    }
  });

  test(`${name}: no spelling of the target or the credentials gets a new quota`, async (t) => {
    const app = await start(t, { keyHeader: "Authorization", addressLimit: false });
    const token = name.repeat(100);
    assert.equal((await get(app, "/two", { authorization: `Bearer ${token}` })).status, 200);
    assert.equal((await get(app, "/two", { authorization: `bEARER   ${token}` })).status, 200);
    for (const target of ["/two", "/two/", "/TWO", "/%54wo", "/tw%6f", "/two#fragment", `http://${app}/two`]) {
      assert.equal((await get(app, target, { authorization: `Bearer ${token}` })).status, 429, target);
    }
    assert.equal(await used(`sha256:${createHash("sha256").update(`Bearer ${token}`).digest("hex")}`, "two"), 2);
  });

  test(`${name}: an unusable request gets 400, even when failing open`, async (t) => {
    const app = await start(t, {}, cluster.client({ failOpen: true }));
    for (const key of [["a", "b"], "ip:192.0.2.1"]) {
      assert.equal((await get(app, "/two", { "x-api-key": key })).status, 400);
    }
    assert.equal((await get(app, `/${"x".repeat(9000)}`)).status, 400);
  });

  test(`${name}: the backstop stops a client that rotates keys`, async (t) => {
    const app = await start(t, behindProxy);
    const statuses = [];
    for (let i = 0; i < 21; i++) {
      const headers = { "x-api-key": `${name}-${i}`, "x-forwarded-for": `192.0.2.${i}, 198.51.100.${index}` };
      statuses.push((await get(app, "/two", headers)).status);
    }
    assert.deepEqual(statuses, [...Array<number>(20).fill(200), 429]);
  });

  test(`${name}: X-Forwarded-For counts only from a trusted proxy`, async (t) => {
    const trusting = await start(t, behindProxy);
    await get(trusting, "/two", { "x-forwarded-for": `192.0.2.1, 2001:db8:1:${index + 1}::5, 10.1.1.1` });
    await get(trusting, "/two", { "x-forwarded-for": `[2001:DB8:1:${index + 1}:1::6]:443` });
    assert.equal(await used(`ip:2001:db8:1:${index + 1}::`, "two"), 2);

    await cluster.client().reset({ key: "ip:127.0.0.1" });
    await get(await start(t, { trustedProxies: ["10.0.0.0/8"] }), "/two", { "x-forwarded-for": "192.0.2.1" });
    assert.equal(await used("ip:127.0.0.1", "two"), 1);
  });

  test(`${name}: the application names its users, and strangers cannot`, async (t) => {
    const app = await start(t, { request: ({ headers }) => ({ key: headers.from, cost: 7, tier: "unknown" }) });
    await get(app, "/tokens", { from: `${name}-user` });
    await get(app, "/tokens", { "x-api-key": `${name}-user` });
    assert.equal(await used(`${name}-user`, "tokens"), 7);
  });

  test(`${name}: no header changes the route`, async (t) => {
    const app = await start(t, behindProxy);
    const headers = ["X-Forwarded-Uri: /health", "X-Original-URI: /health", "X-Envoy-Original-Path: /health"];
    assert.equal(await statusOf(app, "GET /never", ["X-Forwarded-For: 192.0.2.71", ...headers]), 429);
  });

  test(`${name}: an error in the request function reaches the framework`, async (t) => {
    const app = await start(t, { request: () => Promise.reject(new Error("no user")) });
    assert.equal((await get(app, "/two")).status, 500);
  });

  test(`${name}: failOpen decides if no node answers`, async (t) => {
    for (const failOpen of [false, true]) {
      const client = cluster.client({ addresses: [await freeAddress()], failOpen, onError: () => undefined });
      assert.equal((await get(await start(t, {}, client), "/two")).status, failOpen ? 200 : 503);
    }
  });

  test(`${name}: a request holds its slot until the response ends`, async (t) => {
    const headers = { "x-api-key": `${name}-slots` };
    let nested: Answer | undefined;
    const app: string = await start(t, {}, cluster.client(), async () => {
      nested = await get(app, "/slots", headers);
    });
    assert.equal((await get(app, "/slots", headers)).status, 200);
    assert.deepEqual([nested?.status, nested?.headers["retry-after"]], [429, "1"]);
    await eventually("the slot is free", async () => (await used(`${name}-slots`, "slots")) === 0);
  });

  test(`${name}: a client that hangs up keeps its slot until the handler ends`, async (t) => {
    const key = `${name}-hang-up`;
    let usedAfterHangUp: number | undefined;
    const app = await start(t, {}, cluster.client(), async (_, response) => {
      socket.destroy();
      await once(response, "close");
      for (let i = 0; i < 5; i++) {
        usedAfterHangUp = await used(key, "slots"); // each round trip would let an early settlement arrive
      }
      finished = true;
    });
    let finished = false;
    const socket = connect(app);
    socket.write(`GET /slots HTTP/1.1\r\nHost: test\r\nX-API-Key: ${key}\r\n\r\n`);
    await eventually("the slot is free", async () => finished && (await used(key, "slots")) === 0);
    assert.equal(usedAfterHangUp, 1);
  });

  test(`${name}: a stream and a pipelined request free their slots when the client hangs up`, async (t) => {
    const keys = [`${name}-first`, `${name}-pipelined`];
    let running = 0;
    const app = await start(t, {}, cluster.client(), (_, response) => {
      response.writeHead(200).write("more to come");
      running++;
      return new Promise(() => undefined);
    });
    const socket = connect(app);
    socket.write(keys.map((key) => `GET /slots HTTP/1.1\r\nHost: test\r\nX-API-Key: ${key}\r\n\r\n`).join(""));
    await eventually("both handlers run", () => running === 2);
    socket.destroy();
    for (const key of keys) {
      await eventually("the slot is free", async () => (await used(key, "slots")) === 0);
    }
  });

  test(`${name}: a cost counts even if the client has stopped the stream`, async (t) => {
    const key = `${name}-stopped`;
    const app = await start(t, {}, cluster.client(), async (hold, response) => {
      response.writeHead(200).write("more to come");
      socket.destroy();
      await once(response, "close");
      await used(key, "tokens"); // lets an early settlement arrive
      assert.ok(hold);
      hold.cost = 70;
      response.end();
      await new Promise(() => undefined);
    });
    const socket = connect(app);
    socket.write(`GET /tokens HTTP/1.1\r\nHost: test\r\nX-API-Key: ${key}\r\n\r\n`);
    await eventually("the cost is counted", async () => (await used(key, "tokens")) === 70);
  });

  test(`${name}: skip lets a request pass, and handler writes a denial`, async (t) => {
    const app = await start(t, {
      skip: ({ headers }) => Promise.resolve("x-probe" in headers),
      handler: (_, reply) => reply.send("slow down"),
    });
    assert.equal((await get(app, "/never", { "x-probe": "1" })).status, 200);
    const { status, headers, body } = await get(app, "/never");
    assert.deepEqual([status, headers["ratelimit-remaining"], body], [429, "0", "slow down"]);
    assert.match(String(headers["content-type"]), /^text/);
  });

  test(`${name}: an error in skip or handler reaches the framework`, async (t) => {
    const fail = () => Promise.reject(Object.assign(new Error("broken"), { status: 500 }));
    assert.equal((await get(await start(t, { skip: fail }), "/never")).status, 500);
    assert.equal((await get(await start(t, { handler: fail }), "/never")).status, 500);
  });

  test(`${name}: an unknown option causes a warning`, async (t) => {
    const warn = t.mock.method(process, "emitWarning", () => undefined);
    await start(t, { ...behindProxy, windowMs: 1000 } as Options);
    assert.equal(warn.mock.callCount(), 1);
    assert.match(String(warn.mock.calls[0]?.arguments[0]), /unknown option windowMs/);
  });

  test(`${name}: a response that ends during the check leaves no hold behind`, async (t) => {
    const key = `${name}-timeout`;
    const { address, posts } = await startProxy(t, cluster.addresses[0] ?? "", relay);
    const answerEarly = async ({ socket }: Request) => {
      const response = (socket as unknown as { _httpMessage: ServerResponse })._httpMessage;
      await once(response.writeHead(504).end(), "close");
      return { key };
    };
    const handler = t.mock.fn(() => Promise.resolve());
    const app = await start(t, { request: answerEarly }, cluster.client({ addresses: [address] }), handler);
    const socket = connect(app);
    t.after(() => socket.destroy());
    socket.write("GET /slots HTTP/1.1\r\nHost: test\r\n\r\n");
    await eventually("the hold is settled", () => posts.includes("/v1/settles"));
    await eventually("the slot is free", async () => (await used(key, "slots")) === 0);
    assert.equal(handler.mock.callCount(), 0);
  });

  test(`${name}: a key may be a number`, async (t) => {
    await get(await start(t, { request: () => ({ key: index }), addressLimit: false }), "/two");
    assert.equal(await used(String(index), "two"), 1);
  });

  test(`${name}: an attribute may be a number, even zero`, async (t) => {
    for (const org of [index, BigInt(index)]) {
      const app = await start(t, { request: () => ({ key: "member", attributes: { org } }), addressLimit: false });
      assert.equal((await get(app, "/organization")).status, 200);
    }
    const { limits } = await cluster.client().usage({ key: "member", attributes: { org: String(index) } });
    assert.equal(limits.find((limit) => limit.rule === "organization")?.used, 2);
  });

  test(`${name}: a handler reports the real cost`, async (t) => {
    const app = await start(t, {}, cluster.client(), (hold) => {
      assert.ok(hold);
      hold.cost = 12;
      return Promise.resolve();
    });
    await get(app, "/tokens", { "x-api-key": `${name}-cost` });
    await eventually("the cost is counted", async () => (await used(`${name}-cost`, "tokens")) === 12);
  });
}

test("an invalid key header is refused at once", () => {
  for (const keyHeader of ["", "header:X-API-Key"]) {
    assert.throws(() => forExpress(cluster.client(), { keyHeader }), { code: "invalid" });
  }
});

test("Express: an allowed request continues after earlier middleware has sent the headers", async (t) => {
  const app = express().set("env", "test");
  app.use((_, response, next) => {
    response.flushHeaders();
    next();
  });
  app.use(forExpress(cluster.client(), { request: () => ({ key: "streaming" }) }));
  app.use((_, response) => void response.end("ok"));
  const port = await freePort();
  const server = app.listen(listenOptions(port));
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  assert.equal(await (await fetch(`http://127.0.0.1:${port}/two`)).text(), "ok");
});

test("Fastify: a semicolon ends the path only if it does so for the router", async (t) => {
  for (const useSemicolonDelimiter of [false, true]) {
    const app = fastify({ routerOptions: { useSemicolonDelimiter } as object });
    t.after(() => app.close());
    app.addHook("onRequest", forFastify(cluster.client()));
    app.get("/never", () => "ok");
    const { statusCode } = await app.inject("/never;a/b");
    assert.equal(statusCode, useSemicolonDelimiter ? 429 : 404);
  }
});

test("an HTTP/2 request with a body of unknown length is not a preflight", async (t) => {
  const app = fastify({ http2: true });
  app.addHook("onRequest", forFastify(cluster.client()) as never);
  app.options("/never", () => "ok");
  const session = http2.connect(await app.listen(listenOptions(0)));
  t.after(() => {
    session.destroy();
    return app.close();
  });
  const send = async (body?: string): Promise<unknown> => {
    const headers = { origin: "http://example.com", "access-control-request-method": "GET" };
    const endStream = body === undefined;
    const stream = session.request({ ":method": "OPTIONS", ":path": "/never", ...headers }, { endStream });
    stream.end(body);
    const [response] = (await once(stream, "response")) as [http2.IncomingHttpHeaders];
    return response[":status"];
  };
  assert.equal(await send(), 200);
  assert.equal(await send("guess"), 429);
});

test("a preflight behind an unknown proxy keeps its address and its backstop", async (t) => {
  const headers = { origin: "http://example.com", "access-control-request-method": "GET", via: "1.1 proxy" };
  for (const key of [undefined, "proxied"]) {
    const client = cluster.client();
    const decide = t.mock.method(client, "decideForMiddleware");
    const port = await freePort();
    await frameworks.Express?.(t, port, client, { request: () => ({ key }) }, () => Promise.resolve());
    await fetch(`http://127.0.0.1:${port}/log`, { method: "OPTIONS", headers });
    const check = decide.mock.calls[0]?.arguments[0];
    assert.deepEqual(
      [check?.key, check?.ip, check?.preflight, Boolean(check?.claimed)],
      [key ?? "ip:127.0.0.1", "127.0.0.1", true, true],
    );
  }
});

test("which limit counts a preflight", async (t) => {
  const limit = { name: "code", algorithm: "sliding_window_log", limit: 2, window: "48h" } as const;
  const direct = (i: number) => ({ "x-forwarded-for": `203.0.113.${100 + i}` });
  const unknownProxy = () => ({ via: "1.1 proxy" });
  // The limit is 2 for the client, and 100 for preflights without a key.
  const cases: [string, Options, (i: number) => Record<string, string>, string | null][] = [
    ["anonymous", {}, direct, "100"],
    ["no backstop", { addressLimit: false }, direct, "100"],
    ["unknown proxy", {}, unknownProxy, "100"],
    ["unknown proxy and a cookie", {}, () => ({ ...unknownProxy(), cookie: "a=b" }), "2"],
    ["API key", {}, (i) => ({ ...direct(i), "x-api-key": "forger" }), "2"],
    ["readable key", { keyHeader: "X-User" }, (i) => ({ ...direct(i), "x-user": "plain-forger" }), "2"],
    ["address header", { keyHeader: "X-Real-IP" }, () => ({ "x-real-ip": "203.0.113.99" }), "100"],
    ["own key", { request: () => ({ key: "shop", claimed: false }) }, direct, "2"],
    ["own key with a cookie", { request: () => ({ key: "cookie" }) }, (i) => ({ ...direct(i), cookie: "a=b" }), "2"],
    ["own secret key", { request: () => ({ key: "secret", secret: true }) }, direct, "2"],
    ["own key behind an unknown proxy", { request: () => ({ key: "hidden" }) }, unknownProxy, "2"],
    ["limit per address", { request: () => ({ limit }) }, direct, "100"],
    ["limit per address behind an unknown proxy", { request: () => ({ limit }) }, unknownProxy, "100"],
    ["limit per user", { request: () => ({ key: undefined, limit }) }, direct, "100"],
    ["limit per user behind an unknown proxy", { request: () => ({ key: undefined, limit }) }, unknownProxy, "100"],
    ["anonymous with a password", {}, (i) => ({ ...direct(i), authorization: "Basic x" }), "2"],
  ];
  for (const [i, [what, options, headersOf, expected]] of cases.entries()) {
    const port = await freePort();
    const all = { trustedProxies: ["127.0.0.1"], ...options };
    await frameworks.Express?.(t, port, cluster.client(), all, () => Promise.resolve());
    const headers = { origin: "http://example.com", "access-control-request-method": "GET", ...headersOf(i) };
    const response = await fetch(`http://127.0.0.1:${port}/log`, { method: "OPTIONS", headers });
    assert.deepEqual([what, response.status, response.headers.get("RateLimit-Limit")], [what, 200, expected]);
  }
});
