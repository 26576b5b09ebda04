import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import type { IncomingHttpHeaders } from "node:http";
import { after, before, test, type TestContext } from "node:test";
import express from "express";
import fastify from "fastify";
import type { Client, Hold } from "../src/index.js";
import { ringlimit as forExpress } from "../src/middleware/express.js";
import { ringlimit as forFastify, type MiddlewareOptions } from "../src/middleware/fastify.js";
import { dailyRule, freeAddress, TestCluster } from "./support/cluster.js";
import { type Answer, get } from "./support/http.js";
import { eventually, freePort } from "./support/processes.js";

type Options = MiddlewareOptions<{ headers: IncomingHttpHeaders }>;
type Handler = (hold: Hold | undefined) => Promise<void>;
type Serve = (t: TestContext, port: number, client: Client, options: Options, handler: Handler) => Promise<void>;

const frameworks: Record<string, Serve> = {
  async Express(t, port, client, options, handler) {
    const app = express().set("env", "test");
    const { request } = options;
    app.use(forExpress(client, { ...options, request: request && (({ headers }) => request({ headers })) }));
    app.use(async (_, response) => {
      await handler(response.locals.ringlimitHold as Hold | undefined);
      response.send("ok");
    });
    const server = app.listen(port, "127.0.0.1");
    t.after(() => server.close().closeAllConnections());
    await once(server, "listening");
  },
  async Fastify(t, port, client, options, handler) {
    const app = fastify({ forceCloseConnections: true });
    app.addHook("onRequest", forFastify(client, options));
    app.get("/*", async (request) => {
      await handler(request.ringlimitHold);
      return "ok";
    });
    t.after(() => app.close());
    await app.listen({ port, host: "127.0.0.1" });
  },
};

const cluster = new TestCluster();
before(() =>
  cluster.start(
    [
      dailyRule("two", 2, { route_pattern: "GET /two", retry_jitter: "none" }),
      dailyRule("tokens", 100, { route_pattern: "GET /tokens", estimate: 30 }),
      { name: "slots", route_pattern: "GET /slots", algorithm: "concurrency", limit: 1 },
    ],
    { blocked: [{ client: "mallory" }] },
  ),
);
after(() => cluster.stop());

async function used(key: string, rule: string): Promise<number | undefined> {
  const { limits } = await cluster.client().usage({ key });
  return limits.find((limit) => limit.rule === rule)?.used;
}

/** Returns the parts of a response that the middleware shares with /v1/authorize, with times rounded to a day. */
function comparable({ status, headers, body }: Answer): object {
  const rounded = (text: string) => text.replace(/\b86\d{3}\b/g, "86400").replace(/^\d{10}$/, "timestamp");
  const names = Object.keys(headers).filter((name) => /ratelimit|retry-after|cache-control/.test(name));
  const values = Object.fromEntries(names.map((name) => [name, rounded(String(headers[name]))]));
  // A decision of the JSON API does not contain the rule's window.
  values["ratelimit-policy"] = values["ratelimit-policy"]?.replace(/;w=\w+/g, "") ?? "";
  const withoutWindow = (name: string, value: unknown) => (name === "window" ? undefined : value);
  const problem = status === 200 ? [] : [headers["content-type"], JSON.parse(rounded(body), withoutWindow) as unknown];
  return { status, values, problem };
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
    for (const key of [name, name, name, "mallory"]) {
      const actual = await get(app, "/two?query", { "x-api-key": key });
      const otherKey = key === name ? `${name}-gateway` : key;
      const expected = await get(cluster.addresses[0] ?? "", "/v1/authorize/two", { "x-api-key": otherKey });
      assert.deepEqual(comparable(actual), comparable(expected));
    }
  });

  test(`${name}: no spelling of the target or the credentials gets a new quota`, async (t) => {
    const app = await start(t, { keyHeader: "Authorization", addressLimit: false });
    const token = name.repeat(100);
    assert.equal((await get(app, "/two", { authorization: `Bearer ${token}` })).status, 200);
    assert.equal((await get(app, "/two", { authorization: `bEARER   ${token}` })).status, 200);
    for (const target of ["/two", "/tw%6f", "/two#fragment", `http://${app}/two`]) {
      assert.equal((await get(app, target, { authorization: `Bearer ${token}` })).status, 429, target);
    }
    assert.equal(await used(`sha256:${createHash("sha256").update(`Bearer ${token}`).digest("hex")}`, "two"), 2);
  });

  test(`${name}: an unusable request gets 400, even when failing open`, async (t) => {
    const app = await start(t, {}, cluster.client({ failOpen: true }));
    for (const key of [["a", "b"], "ip:192.0.2.1", "\xff"]) {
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
    const app: string = await start(t, { holds: true }, cluster.client(), async () => {
      nested = await get(app, "/slots", headers);
    });
    assert.equal((await get(app, "/slots", headers)).status, 200);
    assert.deepEqual([nested?.status, nested?.headers["retry-after"]], [429, "1"]);
    await eventually("the slot is free", async () => (await used(`${name}-slots`, "slots")) === 0);
  });

  test(`${name}: a handler reports the real cost`, async (t) => {
    const app = await start(t, { holds: true }, cluster.client(), (hold) => {
      assert.ok(hold);
      hold.cost = 12;
      return Promise.resolve();
    });
    await get(app, "/tokens", { "x-api-key": `${name}-cost` });
    await eventually("the cost is counted", async () => (await used(`${name}-cost`, "tokens")) === 12);
  });
}
