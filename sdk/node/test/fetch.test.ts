import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { after, before, test } from "node:test";
import express from "express";
import { Client, type Limit } from "../src/index.js";
import { ringlimit as forExpress } from "../src/middleware/express.js";
import { type FetchOptions, holdOf, ringlimit } from "../src/middleware/fetch.js";
import { TestLimiter } from "../src/testing.js";
import { freeAddress } from "./support/cluster.js";
import { collectGarbage } from "./support/bun.js";
import { eventually } from "./support/processes.js";
import { streamingRules, untilSettled, usageOf } from "./support/streaming.js";

let limiter: TestLimiter;
let client: Client;
before(async () => {
  limiter = await TestLimiter.start({ rules: streamingRules });
  client = limiter.client();
});
after(() => limiter.stop());

const ok = () => new Response("ok");
const quota = (name: string, limit: number): Limit => ({ name, limit, window: "24h", starts: "first_request" });

function requestOf(key: string, init: RequestInit = {}): Request {
  return new Request("http://localhost/", { headers: { "X-API-Key": key }, ...init });
}

function limitTo(key: string, limit: Limit, options: FetchOptions = {}) {
  return ringlimit(client, { ...options, request: () => ({ key, limit }) });
}

function limitHeadersOf({ headers }: Response): string[] {
  return [...headers.keys()].filter((name) => /ratelimit|retry-after/.test(name));
}

function setCost(request: Request, cost: number): void {
  const hold = holdOf(request);
  assert.ok(hold);
  hold.cost = cost;
}

/** Starts a request whose body sends a word, and then stays open. Canceling the body takes a moment, and costs 7. */
async function startAnswer(key: string, ttlSeconds?: number) {
  const hangUp = new AbortController();
  const request = requestOf(key, { signal: hangUp.signal });
  let source!: ReadableStreamDefaultController;
  const body = new ReadableStream({
    start: (stream) => void (source = stream),
    cancel: () => new Promise(setImmediate).then(() => setCost(request, 7)),
  });
  source.enqueue(Buffer.from("word"));
  const limit = ringlimit(client, { keyHeader: "X-API-Key", request: () => ({ ttlSeconds }) });
  const response = await limit(() => new Response(body))(request);
  assert.equal((await usageOf(client, key)).slots, 1);
  return { request, response, source, hangUp };
}

test("without peerAddress, only trustedProxies declares that a proxy exists", async (t) => {
  t.mock.method(process, "emitWarning", () => undefined);
  const client = new Client({ addresses: ["127.0.0.1:1"] }); // the request ends before it needs a node
  t.after(() => client.close());
  const visit = new Request("http://localhost/", { headers: { "X-Forwarded-For": "198.51.100.7" } });
  for (const [options, message] of [
    [{}, "undefined"],
    [{ trustedProxies: "none" }, "undefined"],
    [{ trustedProxies: "private" }, "198.51.100.7"],
    [{ peerAddress: (): string => "10.0.0.1" }, "198.51.100.7"],
  ] as const) {
    const limit = ringlimit(client, { ...options, request: (_, { ip }) => Promise.reject(new Error(String(ip))) });
    await assert.rejects(limit(ok)(visit), { message });
  }
});

test("a limit matches a path in any case, and an exemption only as written", async (t) => {
  const closed = { name: "closed", route_pattern: "/myPages/", algorithm: "fixed_window", limit: 0, window: "1h" };
  const own = await TestLimiter.start({ rules: { tiers: { default: [closed] }, exempt: [{ route: "/myPages/open" }] } });
  t.after(() => own.stop());
  const handle = ringlimit(own.client(), { keyHeader: "X-API-Key" })(ok);
  for (const [path, status] of [
    ["/myPages/open", 200],
    ["/myPages/OPEN", 429],
    ["/mypages/open", 429],
  ] as const) {
    const response = await handle(new Request(`http://localhost${path}`, { headers: { "X-API-Key": "k" } }));
    assert.equal(response.status, status, path);
  }
});

test("a hold ends with the body, at the cost that the handler has reported meanwhile", async () => {
  const { request, response, source } = await startAnswer("ends");
  const text = response.text();
  setCost(request, 12);
  source.close();
  assert.equal(await text, "word");
  await untilSettled(client, "ends", 12);
});

test("a body that fails ends its hold, and the reader gets the error", async () => {
  const { response, source } = await startAnswer("fails");
  source.error(new Error("broken"));
  await untilSettled(client, "fails", 2000);
  await assert.rejects(response.text(), /broken/);
});

test("a body that is canceled can still report its cost", async () => {
  const { response } = await startAnswer("canceled");
  await response.body?.cancel();
  await untilSettled(client, "canceled", 7);
});

test("a client that leaves cancels the body, which then does not look complete", async () => {
  const { response, hangUp } = await startAnswer("leaves");
  hangUp.abort();
  await untilSettled(client, "leaves", 7);
  await assert.rejects(response.text(), { name: "AbortError" });
});

test("a body is canceled if nobody reads it for the hold's lifetime, but not if its handler is silent", async () => {
  const silent = await startAnswer("silent", 2);
  const text = silent.response.text();
  const unread = await startAnswer("unread", 2);
  await untilSettled(client, "unread", 7);
  await assert.rejects(unread.response.text(), /nobody read the response for 2 s/);
  silent.source.close();
  assert.equal(await text, "word");
});

test("a reader that pauses for longer than the hold's lifetime keeps its slot, and gets the whole body", async () => {
  const slow = await startAnswer("slow", 2);
  const reader = slow.response.body?.getReader();
  await reader?.read();
  await startAnswer("clock", 2);
  await untilSettled(client, "clock", 7);
  assert.equal((await usageOf(client, "slow")).slots, 1);
  slow.source.close();
  assert.equal((await reader?.read())?.done, true);
  await untilSettled(client, "slow", 2000);
});

test("a body that is dropped after a read ends its hold", async () => {
  await startAnswer("dropped").then(({ response }) => response.body?.getReader().read());
  await eventually("the slot is free", async () => {
    collectGarbage();
    return (await usageOf(client, "dropped")).slots === 0;
  });
  await untilSettled(client, "dropped", 7);
});

test("after its client has left, a handler keeps the hold until it returns", async () => {
  const hangUp = new AbortController();
  const handler = ringlimit(client)(async (request) => {
    hangUp.abort();
    await usageOf(client, "works");
    assert.equal((await usageOf(client, "works")).slots, 1);
    setCost(request, 9);
    return ok();
  });
  await handler(requestOf("works", { signal: hangUp.signal }));
  await untilSettled(client, "works", 9);
});

test("after its client has left, a handler that never returns loses the hold", async () => {
  const hangUp = new AbortController();
  const limit = ringlimit(client, { request: () => ({ key: "stuck", ttlSeconds: 2 }) });
  const handler = limit((request) => {
    setCost(request, 3);
    hangUp.abort();
    return new Promise(() => undefined);
  });
  void handler(requestOf("", { signal: hangUp.signal }));
  await untilSettled(client, "stuck", 3);
});

test("a request whose client leaves during the check costs nothing, and does not run", async () => {
  const response = await ringlimit(client)(() => assert.fail())(requestOf("early", { signal: AbortSignal.abort() }));
  assert.equal(response.status, 503);
  await untilSettled(client, "early", 0);
});

for (const [name, respond] of Object.entries({
  "has no body": () => new Response(null, { status: 204 }),
  "is Response.error()": () => Response.error(),
  "is missing": () => undefined as never,
})) {
  test(`a hold ends at once if the response ${name}`, async () => {
    const response = (await ringlimit(client)(respond)(requestOf(name))) as Response | undefined;
    assert.equal(response?.status, (respond() as Response | undefined)?.status);
    await untilSettled(client, name, 2000);
  });
}

test("a hold ends if the handler throws, or returns a body that has been read", async () => {
  const error = new Error("broken");
  await assert.rejects(ringlimit(client)(() => Promise.reject(error))(requestOf("throws")), error);
  const used = ok();
  await used.text();
  await assert.rejects(ringlimit(client)(() => used)(requestOf("throws")), TypeError);
  await untilSettled(client, "throws", 4000);
});

test("an immutable response gets the headers, and a shared response is not changed", async () => {
  const limit = limitTo("immutable", quota("immutable", 10));
  const proxied = await limit(() => fetch("data:text/plain,proxied"))(requestOf(""));
  assert.deepEqual([await proxied.text(), proxied.headers.get("RateLimit-Remaining")], ["proxied", "9"]);
  const shared = new Response(null, { headers: [["Set-Cookie", "a=1"], ["Set-Cookie", "b=2"]] });
  const { headers } = await limit(() => shared)(requestOf(""));
  assert.deepEqual([headers.getSetCookie(), headers.get("RateLimit-Remaining")], [["a=1", "b=2"], "8"]);
  assert.deepEqual(limitHeadersOf(shared), []);
});

test("the handler and the options' functions receive the further arguments", async () => {
  const limit = ringlimit<Request, [user: string]>(client, {
    skip: (_, user) => user === "probe",
    request: (_request, _client, user) => ({ key: user, limit: quota("arguments", 1) }),
    handler: (_request, _denial, user) => Response.json({ denied: user }),
  });
  const handler = limit((_, user: string, count: number) => new Response(`${user} ${count}`));
  assert.deepEqual(limitHeadersOf(await handler(requestOf(""), "probe", 0)), []);
  assert.equal(await (await handler(requestOf(""), "ann", 1)).text(), "ann 1");
  const denial = await handler(requestOf(""), "ann", 2);
  assert.deepEqual([denial.status, await denial.json()], [429, { denied: "ann" }]);
  assert.equal(denial.headers.get("Content-Type"), Response.json({}).headers.get("Content-Type"));
  assert.ok(denial.headers.has("Retry-After"));
});

test("only a trusted proxy can name the client's address", async (t) => {
  t.mock.method(process, "emitWarning", () => undefined);
  const headers = { "X-Forwarded-For": "192.0.2.1, 203.0.113.7, 10.0.0.2", "CF-Connecting-IP": "198.51.100.1" };
  const trustedProxies = ["private"];
  const cases: [FetchOptions, string | undefined][] = [
    [{}, undefined],
    [{ trustedProxies }, "203.0.113.7"],
    [{ trustedProxies, proxyCount: 3 }, "192.0.2.1"],
    [{ trustedProxies, clientIpHeader: "CF-Connecting-IP" }, "198.51.100.1"],
    [{ trustedProxies, peerAddress: () => "::ffff:10.0.0.1" }, "203.0.113.7"],
    [{ trustedProxies, peerAddress: () => "198.51.100.9" }, "198.51.100.9"],
    [{ trustedProxies: ["private", "unix"], peerAddress: () => undefined }, "203.0.113.7"],
  ];
  for (const [options, expected] of cases) {
    let seen: string | undefined;
    const request: FetchOptions["request"] = (_, { ip }) => {
      seen = ip;
      return { limit: quota("addresses", 100) };
    };
    const { status } = await ringlimit(client, { ...options, request })(ok)(requestOf("", { headers }));
    assert.deepEqual([seen, status], [expected, expected ? 200 : 429]);
  }
  for (const address of [undefined, "localhost", { address: "10.0.0.1" }]) {
    const handler = ringlimit(client, { trustedProxies, peerAddress: () => address as string })(ok);
    await assert.rejects(handler(requestOf("key", { headers })), /peerAddress.* returned/);
  }
});

test("an inner denial refunds the outer limit, ends its hold, and has only its own headers", async () => {
  const daily = quota("daily", 10);
  const inner = limitTo("nested", quota("burst", 1))(ok);
  const handler = ringlimit(client, { request: () => ({ key: "nested" }) })(limitTo("nested", daily)(inner));
  const allowed = await handler(requestOf(""));
  assert.deepEqual([await allowed.text(), allowed.headers.get("RateLimit-Limit")], ["ok", "1"]);
  assert.deepEqual(allowed.headers.get("RateLimit")?.match(/\w+(?=";)/g)?.slice(2), ["daily", "burst"]);
  const denied = await handler(requestOf(""));
  assert.deepEqual([denied.status, denied.headers.get("RateLimit-Limit")], [429, "1"]);
  await untilSettled(client, "nested", 2000);
  const used = async () => (await client.usage({ key: "nested", limit: daily })).limits[0]?.used;
  await eventually("the daily quota is refunded", async () => (await used()) === 1);
});

test("a Request that is used again does not refund its earlier calls", async () => {
  const request = requestOf("");
  const handler = limitTo("again", quota("again", 1))(ok);
  const statuses = [];
  for (let i = 0; i < 3; i++) {
    statuses.push((await handler(request)).status);
  }
  assert.deepEqual(statuses, [200, 429, 429]);
});

test("a shadow limit denies nothing, and leaves the outer hold to the handler", async () => {
  const closed = limitTo("shadow", { ...quota("closed", 0), shadow: true });
  const slots = limitTo("shadow", { name: "trial", algorithm: "concurrency", limit: 1, shadow: true });
  const report = (request: Request) => {
    setCost(request, 4);
    return ok();
  };
  const response = await ringlimit(client)(closed(slots(report)))(requestOf("shadow"));
  assert.equal(await response.text(), "ok");
  await untilSettled(client, "shadow", 4);
});

test("without a cluster, the client's failOpen decides", async () => {
  const options = { addresses: await freeAddress(), timeoutMs: 100, onError: () => undefined };
  const send = (failOpen: boolean) => ringlimit(new Client({ ...options, failOpen }))(ok)(requestOf("down"));
  assert.deepEqual([(await send(false)).status, (await send(true)).status], [503, 200]);
});

type Layer = Pick<FetchOptions, "headers"> & { request: () => { key: string; limit: Limit } };

const frameworks: Record<string, (outer: Layer, inner: Layer) => Promise<Response>> = {
  fetch: (outer, inner) => ringlimit(client, outer)(ringlimit(client, inner)(ok))(requestOf("")),
  async Express(outer, inner) {
    const app = express().use(forExpress(client, outer), forExpress(client, inner));
    const server = app.use((_, response) => response.end()).listen(0, "127.0.0.1");
    await once(server, "listening");
    return fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`).finally(() => server.close());
  },
};

for (const [name, send] of Object.entries(frameworks)) {
  test(`in ${name}, the most restrictive limit chooses the rate limit headers`, async () => {
    let count = 0;
    const layer = (limit: number, headers: Layer["headers"]): Layer => {
      const fields = { key: name, limit: quota(`headers-${count++}`, limit) };
      return { headers, request: () => fields };
    };
    const cases: [Layer, Layer, string[]][] = [
      [layer(5, ["ratelimit", "Retry-After"]), layer(9, undefined), ["ratelimit"]],
      [layer(9, true), layer(5, "X-RateLimit-Limit, RateLimit-Reset"), ["ratelimit-reset", "x-ratelimit-limit"]],
      [layer(5, []), layer(9, ""), []],
      [layer(5, ["RateLimit-Limit"]), layer(9, false), ["ratelimit-limit"]],
    ];
    for (const [outer, inner, expected] of cases) {
      assert.deepEqual(limitHeadersOf(await send(outer, inner)), expected);
    }
    const single = layer(1, []);
    await send(layer(9, undefined), single);
    assert.deepEqual(limitHeadersOf(await send(layer(9, undefined), single)), ["retry-after"]);
  });
}

test("an unknown name in headers is an error", () => {
  assert.throws(() => forExpress(client, { headers: ["RateLimit-Left"] }), /"RateLimit-Left" is not a rate limit header/);
});
