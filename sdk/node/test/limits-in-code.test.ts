// Tests the defaults, numbers, keys and namespaces of limits in code.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, before, test, type TestContext } from "node:test";
import { inspect } from "node:util";
import { rateLimit } from "express-rate-limit";
import { type Amount, Client, type Key, type Limit, type Loose, type Usage } from "../src/index.js";
import { ringlimit } from "../src/middleware/express.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { startNode } from "./support/cluster.js";
import { serve } from "./support/express.js";
import { get } from "./support/http.js";
import { eventually } from "./support/processes.js";

const largest = Number.MAX_SAFE_INTEGER;
const dayMs = 86_400_000;
const api = { name: "api", limit: 10, window: "24h" };
const proxies = { trustedProxies: "127.0.0.1" };

let stopNode: () => Promise<void>;
let address: string;
let client: Client;

before(async () => {
  const node = startNode();
  stopNode = () => node.stop();
  address = await node.ready;
  client = clientOf("none");
});
after(() => stopNode());

function clientOf(namespace?: string): Client {
  return new Client({ addresses: address, timeoutMs: 60_000, namespace });
}

async function used(key: Key, limit: Loose<Limit> = api, asked = client): Promise<number | undefined> {
  return (await asked.usage({ key, limit })).limits[0]?.used;
}

function sha256(bytes: string | Buffer): string {
  return `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
}

function setNamespaceVariable(t: TestContext, value: string): void {
  process.env.RINGLIMIT_NAMESPACE = value;
  t.after(() => delete process.env.RINGLIMIT_NAMESPACE);
}

test("a limit without an algorithm has the default for its window", async () => {
  const defaults: [Limit, Limit["algorithm"]][] = [
    [api, "sliding_window"],
    [{ ...api, window: "day" }, "fixed_window"],
    [{ ...api, window: "month" }, "fixed_window"],
    [{ ...api, starts: "first_request" }, "fixed_window"],
  ];
  for (const [i, [limit, algorithm]] of defaults.entries()) {
    await client.check({ key: `default-${i}`, limit });
    assert.equal(await used(`default-${i}`, { ...limit, algorithm }), 1);
  }
});

test("a calendar day or month ends at midnight in its time zone", async () => {
  const timezone = "Asia/Kathmandu";
  const endOf = async (window: string) => {
    const { resetAt } = await client.check({ key: window, limit: { name: window, limit: 5, window, timezone } });
    return new Date(Math.round(Number(resetAt) / 1000) * 1000).toLocaleString("sv-SE", { timeZone: timezone });
  };
  assert.match(await endOf("day"), / 00:00:00$/);
  assert.match(await endOf("month"), /-01 00:00:00$/);
  await assert.rejects(client.check({ key: "a", limit: { ...api, window: "day", timezone: "Mars" } }), { field: "limit.timezone" });
});

test("a limit's number may have any form and size", async (t) => {
  const numbers: [Amount, number][] = [
    [Infinity, largest], ["Infinity", largest], [1e30, largest], [2 ** 53, largest], [2n ** 63n - 1n, largest],
    ["9223372036854775807", largest], [7n, 7], ["7", 7], [" 7.00 ", 7], ["1e3", 1000], [2.5, 2], ["2.5", 2],
    [0.29 * 100, 29], [0.5, 1],
  ];
  for (const [i, [number, want]] of numbers.entries()) {
    const request = { key: `number-${i}`, limit: { ...api, limit: number } };
    const app = await serve(t, ringlimit(client, { ...proxies, request: () => request }));
    assert.equal((await get(app, "/")).status, 200);
    await client.refund(request);
    assert.equal((await client.wait(request)).limit, want);
    await client.reset(request);
    assert.equal((await client.reserve({ ...request, cost: 1 })).limit, want);
    assert.equal(await used(request.key, request.limit), 1);
  }
});

test("Infinity allows a burst of requests with every algorithm", async () => {
  const windows = ["fixed_window", "sliding_window", "sliding_window_log", "sliding_window_counter"] as const;
  const algorithms = ["token_bucket", "leaky_bucket", ...windows] as const;
  const limits: Limit[] = [
    ...algorithms.map((algorithm) => ({ ...api, algorithm, limit: Infinity })),
    { ...api, algorithm: "token_bucket", limit: Infinity, burst: Infinity },
    { ...api, algorithm: "leaky_bucket", limit: Infinity, burst: Infinity },
    { name: "api", algorithm: "concurrency", limit: Infinity },
  ];
  for (const limit of limits) {
    const decisions = await Promise.all(Array.from({ length: 50 }, () => client.check({ key: "unlimited", limit })));
    assert.ok(decisions.every(({ allowed }) => allowed), JSON.stringify(limit));
  }
});

test("a cost is rounded up, and may have any form", async () => {
  const request = { key: "costs", limit: { ...api, limit: 100 } };
  for (const cost of [0.1, "1.5", 3n, 0.1 * 3 * 10]) {
    await client.check({ ...request, cost });
  }
  assert.equal(await used(request.key, request.limit), 1 + 2 + 3 + 3);
  const { hold, held } = await client.reserve({ ...request, estimate: "10.5", ttlSeconds: Infinity });
  assert.deepEqual([held, await hold?.renew()], [11, true]);
  await hold?.settle("4.2");
  await client.refund({ ...request, cost: 2n });
  assert.equal(await used(request.key, request.limit), 9 + 5 - 2);
});

test("a cost of 0 is free, and does not wait behind other callers", async (t) => {
  const request = { key: "empty batch", limit: { ...api, limit: 1 } };
  await client.check(request);
  const givingUp = new AbortController();
  t.after(() => givingUp.abort());
  client.wait(request, { maxWaitMs: Infinity, signal: givingUp.signal }).catch(() => undefined);
  assert.equal((await client.check(request)).allowed, false);

  const free = { ...request, cost: 0 };
  await client.wait(free, { maxWaitMs: 1000 });
  await client.withHold(free, () => undefined, { maxWaitMs: 1000 });
  assert.equal((await get(await serve(t, ringlimit(client, { ...proxies, request: () => free })), "/")).status, 200);
  assert.equal(await used(request.key, request.limit), 1);
});

test("a caller takes no turn in a leaky bucket's default queue if the turn comes too late", async () => {
  const request = { key: "queued", limit: { ...api, algorithm: "leaky_bucket" as const } };
  await client.wait(request);
  await assert.rejects(client.wait(request, { maxWaitMs: 60_000 }), { name: "DeniedError" });
});

test("a value that is no amount gets an error that names it", async () => {
  for (const value of [NaN, -1, -0.5, undefined, null, "", "ten"]) {
    const request = { key: "a", limit: { ...api, limit: value as Amount } };
    const refusal = { code: "invalid", message: `limit.limit: is ${inspect(value)}; it must be a number of at least 0` };
    await assert.rejects(client.check(request), refusal);
    await assert.rejects(client.reserve(request), refusal);
    await assert.rejects(client.usage(request), refusal);
  }
  for (const key of [NaN, undefined]) {
    await assert.rejects(client.check({ key: key as Key, limit: api }), { code: "invalid", field: "key" });
  }
});

test("direct calls and the middleware select the counter that Go has for a key", async (t) => {
  const keys: [Key, string][] = [
    [42, "42"],
    [0, "0"],
    [{ toString: () => "65f1c0de" }, "65f1c0de"],
    [2n ** 64n, "18446744073709551616"],
    ["é".repeat(256), "é".repeat(256)],
    ["é".repeat(257), sha256("é".repeat(257))],
    ["x".repeat(100_000), sha256("x".repeat(100_000))],
    ["😀\ud800", sha256(Buffer.from("f09f9880eda080", "hex"))],
    ["\udfff\ud800", sha256(Buffer.from("edbfbfeda080", "hex"))],
  ];
  for (const [key, counted] of keys) {
    const request = { key, limit: api };
    await get(await serve(t, ringlimit(client, { ...proxies, request: () => request })), "/");
    await client.check(request);
    await client.wait(request);
    await client.withHold({ ...request, cost: 1 }, () => undefined);
    await client.refund(request);
    assert.deepEqual([await used(counted), await used(key), (await client.peek(request)).remaining], [3, 3, 7]);
    await client.reset(request);
    assert.equal(await used(counted), 0);
  }
});

test("a key without a text of its own is an error, and a server error in the middleware", async (t) => {
  const objects = [{ password: "secret" }, Object.create(null) as object, Promise.resolve("ann"), new Map()];
  const others = [["ann"], Buffer.from("secret"), new Date(), () => "ann", true, NaN, { toString: () => "" }];
  const message = /^key: is (?!.*secret).+; it must be a string, a number, or an ID object with its own toString method$/;
  for (const key of [...objects, ...others]) {
    const request = { key, limit: api };
    await assert.rejects(client.check(request), { code: "invalid", message });
    const app = await serve(t, ringlimit(client, { ...proxies, request: () => request }));
    assert.equal((await get(app, "/")).status, 500);
  }
});

test("the stores count an ID object by its text, and refuse other objects", async () => {
  const express = new RinglimitStore({ client, prefix: "ids:" });
  express.init({ windowMs: dayMs, limit: 5 });
  const fastify = new (ringlimitStore(client, { prefix: "ids" }))({ timeWindow: dayMs, max: 5 });
  const flexible = new RateLimiterRinglimit({ storeClient: client, keyPrefix: "ids", points: 5, duration: 3600 });
  const counters = [
    async (key: string) => (await express.increment(key)).totalHits,
    (key: string) => new Promise((resolve) => fastify.incr(key, (_, result) => resolve(result?.current), dayMs, 5)),
    async (key: string) => (await flexible.consume(key)).consumedPoints,
  ];
  for (const count of counters) {
    assert.deepEqual([await count({ toString: () => "ann" } as never), await count("ann")], [1, 2]);
    await assert.rejects(count({ id: "ann" } as never), { code: "invalid", field: "key" });
  }
});

test("an application's key cannot select the counter of another address", async (t) => {
  const long = `ip:${"k".repeat(508)}`;
  const limit = { ...api, name: "escaped" };
  const keys = [["ip:127.0.0.1", "ip:127.0.0.1"], ["ip:192.0.2.2", "ip:ip:192.0.2.2"], [long, sha256(long)]] as const;
  for (const [key, counted] of keys) {
    const app = await serve(t, ringlimit(client, { ...proxies, request: () => ({ key, limit }) }));
    assert.equal((await get(app, "/")).status, 200);
    assert.equal(await used(counted, limit), 1);
  }
});

test("a key in a header that is not UTF-8 counts under its hash", async (t) => {
  const app = await serve(t, ringlimit(client, { ...proxies, keyHeader: "X-Api-Key", request: () => ({ limit: api }) }));
  assert.equal((await get(app, "/", { "x-api-key": "\xff" })).status, 200);
  assert.equal(await used(sha256(Buffer.from([0xff]))), 1);
});

test("the stores accept an unlimited plan and a fraction", async (t) => {
  for (const [limit, statuses] of [[Infinity, [200, 200, 200]], [2.5, [200, 200, 429]]] as const) {
    const prefix = `plan-${limit}`;
    const app = await serve(t, rateLimit({ windowMs: dayMs, limit, store: new RinglimitStore({ client, prefix }) }));
    const points = Math.min(limit, 1e30); // the library refuses Infinity
    const flexible = new RateLimiterRinglimit({ storeClient: client, keyPrefix: prefix, points, duration: 3600 });
    const nest = new RinglimitThrottlerStorage(client, { prefix });
    for (const status of statuses) {
      assert.equal((await get(app, "/")).status, status);
      assert.equal(await flexible.consume("ann").then(() => 200, () => 429), status);
      assert.equal((await nest.increment("ann", dayMs, limit, 0, "default")).isBlocked, status === 429);
    }
  }
});

test("each namespace has its own counters, whose names show it", async (t) => {
  const shop = clientOf("shop");
  const request = { key: "visitor", limit: Object.freeze({ ...api }) };
  assert.equal((await shop.check(request)).rule, "shop:api");
  await shop.withHold({ ...request, cost: 3 }, () => undefined);
  await shop.refund(request);
  const app = await serve(t, ringlimit(shop, { ...proxies, request: () => request }));
  assert.match(String((await get(app, "/")).headers["ratelimit-policy"]), /"shop:api"/);
  assert.equal((await clientOf("blog").check(request)).remaining, 9);
  assert.equal((await clientOf("none").check(request)).rule, "api");
  assert.deepEqual([await used("visitor", api, shop), await used("visitor", { ...api, name: "shop:api" })], [4, 4]);
  assert.deepEqual((await shop.reset({ ...request, rule: "api" })).rules, ["shop:api"]);
  assert.deepEqual([await used("visitor", api, shop), await used("visitor")], [0, 1]);
  await assert.rejects(shop.check({ key: "visitor", limit: { ...api, name: "" } }), { field: "limit.name" });
});

test("an inner middleware's denial is refunded in the namespace", async (t) => {
  const shop = clientOf("shop");
  const limits = [api, { ...api, name: "inner", limit: 1 }];
  const app = await serve(t, ...limits.map((limit) => ringlimit(shop, { ...proxies, request: () => ({ key: "nested", limit }) })));
  assert.deepEqual([(await get(app, "/")).status, (await get(app, "/")).status], [200, 429]);
  await eventually("the denial is refunded", async () => (await used("nested", api, shop)) === 1);
});

test("RINGLIMIT_NAMESPACE replaces the option unless it is empty", async (t) => {
  for (const [value, rule] of [[" staging\n", "staging:api"], [" ", "shop:api"], ["none", "api"]] as const) {
    setNamespaceVariable(t, value);
    assert.equal((await clientOf("shop").peek({ key: "a", limit: api })).rule, rule);
  }
});

test("without a namespace, a limit in code is an error that never fails open, and a store does not start", async (t) => {
  const refusal = { code: "invalid", field: "namespace", message: /^a limit in code needs a namespace.* "none" to keep the counters/ };
  const unnamed = new Client({ addresses: address, timeoutMs: 60_000, failOpen: true });
  const request = { key: "unnamed", limit: api };
  for (const method of ["check", "peek", "wait", "reserve", "refund", "reset", "usage"] as const) {
    await assert.rejects(unnamed[method](request), refusal);
  }
  assert.equal((await get(await serve(t, ringlimit(unnamed, { ...proxies, request: () => request })), "/")).status, 500);
  assert.throws(() => new RinglimitStore({ client: unnamed }), refusal);
  assert.throws(() => ringlimitStore(unnamed), refusal);
  assert.throws(() => new RateLimiterRinglimit({ storeClient: unnamed, points: 5, duration: 60 }), refusal);
  assert.throws(() => new RinglimitThrottlerStorage(unnamed), refusal);

  const { allowed, error } = await unnamed.check({ key: "unnamed" });
  assert.deepEqual([allowed, error], [true, undefined]);
});

test("an invalid namespace throws at once", (t) => {
  for (const namespace of ["a:b", "my shop", "é", "x".repeat(41)]) {
    assert.throws(() => clientOf(namespace), { code: "invalid", field: "namespace" });
  }
  setNamespaceVariable(t, "a:b");
  assert.throws(() => clientOf(), { code: "invalid", field: "RINGLIMIT_NAMESPACE" });
});

/** Sends one request of a client to each store, and returns the counts. */
async function countInEachStore(asked: Client, key: string): Promise<(number | undefined)[]> {
  const express = new RinglimitStore({ client: asked, prefix: "login:" });
  express.init({ windowMs: dayMs, limit: 5 });
  const fastify = new (ringlimitStore(asked, { prefix: "pages" }))({ timeWindow: dayMs, max: 5 });
  const flexible = new RateLimiterRinglimit({ storeClient: asked, keyPrefix: "mail", points: 5, duration: 3600 });
  return [
    (await express.increment(key)).totalHits,
    await new Promise<number | undefined>((resolve) => fastify.incr(key, (_, result) => resolve(result?.current), dayMs, 5)),
    (await flexible.consume(key)).consumedPoints,
    (await new RinglimitThrottlerStorage(asked).increment(key, dayMs, 5, dayMs, "orders")).totalHits,
  ];
}

test("the stores count apart in each namespace, and lookups show it", async () => {
  const longest = "n".repeat(40);
  assert.deepEqual(await countInEachStore(clientOf("shop"), "frank"), [1, 1, 1, 1]);
  assert.deepEqual(await countInEachStore(clientOf("shop"), "frank"), [2, 2, 2, 2]);
  assert.deepEqual(await countInEachStore(clientOf(longest), "frank"), [1, 1, 1, 1]);
  assert.deepEqual(await countInEachStore(client, "frank"), [1, 1, 1, 1]);

  const lookup = { method: "POST", headers: { "content-type": "application/json" }, body: '{"key":"frank"}' };
  const response = await fetch(`http://${address}/v1/usage?search=true`, lookup);
  const { limits } = (await response.json()) as Usage;
  const rows = limits.filter(({ used }) => used > 0).map(({ rule, used, limit }) => `${rule} ${used}/${limit}`);
  const rowsOf = (prefix: string, count: number) => ["login", "pages", "mail", "orders"].map((name) => `${prefix}${name} ${count}/5`);
  assert.deepEqual(rows.sort(), [...rowsOf("shop:", 2), ...rowsOf(`${longest}:`, 1), ...rowsOf("", 1)].sort());
});
