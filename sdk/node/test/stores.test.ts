import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test, type TestContext } from "node:test";
import { promisify } from "node:util";
import fastifyRateLimit, { type RateLimitPluginOptions } from "@fastify/rate-limit";
import express from "express";
import { type Options, rateLimit, type Store } from "express-rate-limit";
import fastify from "fastify";
import { type RateLimiterAbstract, RateLimiterMemory, RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import { Counters } from "../src/stores/counters.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { Timers } from "../src/stores/timers.js";
import { freeAddress, TestCluster } from "./support/cluster.js";
import { get } from "./support/http.js";
import { eventually, freePort } from "./support/processes.js";
import { startProxy } from "./support/proxy.js";
import { seededRandom } from "./support/random.js";
import { expressRedisStore, startRedis, type TestRedis } from "./support/redis.js";

const dayMs = 86_400_000;
const cluster = new TestCluster();
let redis: TestRedis;

before(async () => {
  redis = await startRedis();
  await cluster.start([], { blocked: [{ client: "rl:mallory" }], exempt: [{ client: "rl:monitor" }] });
});
after(() => Promise.all([redis.stop(), cluster.stop()]));

interface Outcome {
  allowed?: boolean;
  details?: unknown;
}

/** Makes one call. `roll`, from 0 to 99, selects the kind of call. */
type Subject = (key: string, roll: number) => Promise<Outcome>;

/** Makes the same seeded sequence of calls with both stores. */
async function compare(withRinglimit: Subject, withRedis: Subject): Promise<void> {
  const keys = ["alice", "bob", "ip:192.0.2.1", "x".repeat(600), `${"x".repeat(600)}y`];
  const random = seededRandom(36);
  const seen = { allowed: 0, denied: 0 };
  for (let step = 0; step < 300; step++) {
    const key = keys[random(keys.length)] ?? "";
    const roll = random(100);
    const [actual, expected] = await Promise.all([withRinglimit(key, roll), withRedis(key, roll)]);
    assert.deepEqual({ step, roll, ...actual }, { step, roll, ...expected });
    if (expected.allowed !== undefined) {
      seen[expected.allowed ? "allowed" : "denied"]++;
    }
  }
  assert.ok(seen.allowed >= 30 && seen.denied >= 30, `the sequence is one-sided: ${JSON.stringify(seen)}`);
}

async function startExpress(t: TestContext, options: Partial<Options>): Promise<string> {
  const app = express().set("env", "test");
  app.use(rateLimit({ windowMs: dayMs, limit: 6, keyGenerator: (request) => request.get("key") ?? "", ...options }));
  app.use((_, response) => response.send("ok"));
  const port = await freePort();
  const server = app.listen(port, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `127.0.0.1:${port}`;
}

async function expressSubject(t: TestContext, store: Store): Promise<Subject> {
  const app = await startExpress(t, { store });
  return async (key, roll) => {
    if (roll < 7) {
      await store.resetKey(key);
      return {};
    }
    const { status, headers } = await get(app, "/", { key });
    if (roll < 25) {
      await store.decrement(key); // as skipFailedRequests does, but before the next call
    }
    const hits = await store.get?.(key);
    return { allowed: status === 200, details: [status, headers["x-ratelimit-remaining"], hits?.totalHits ?? 0] };
  };
}

test("express-rate-limit decides as it does with Redis", async (t) => {
  const store = new RinglimitStore({ client: cluster.client() });
  await compare(await expressSubject(t, store), await expressSubject(t, expressRedisStore(redis.client)));
});

test("express-rate-limit obeys the blocked and exempt lists", async (t) => {
  const app = await startExpress(t, { limit: 1, store: new RinglimitStore({ client: cluster.client() }) });
  assert.equal((await get(app, "/", { key: "mallory" })).status, 429);
  assert.equal((await get(app, "/", { key: "monitor" })).status, 200);
  assert.equal((await get(app, "/", { key: "monitor" })).status, 200);
});

test("express-rate-limit sees a failure as a store error", async (t) => {
  const client = cluster.client({ addresses: [await freeAddress()], failOpen: true, onError: () => undefined });
  const app = await startExpress(t, { store: new RinglimitStore({ client }) });
  assert.equal((await get(app, "/", { key: "alice" })).status, 500);
});

test("a count expires with its window", async () => {
  const store = new RinglimitStore({ client: cluster.client() });
  store.init({ windowMs: 100 });
  assert.equal((await store.increment("brief")).totalHits, 1);
  await eventually("the count has expired", async () => (await store.get("brief")) === undefined);
});

async function fastifySubject(t: TestContext, options: RateLimitPluginOptions, keyPrefix = ""): Promise<Subject> {
  const app = fastify();
  t.after(() => app.close());
  await app.register(fastifyRateLimit, {
    max: 12,
    timeWindow: dayMs,
    keyGenerator: ({ headers }) => keyPrefix + String(headers.key),
    ...options,
  });
  const manual = app.createRateLimit();
  const unlimited = { config: { rateLimit: false as const } };
  app.get("/", () => "ok");
  app.get("/own", { config: { rateLimit: { max: 4 } } }, () => "ok");
  app.get("/read", unlimited, async (request) => ({
    ...(await manual(request, { increment: false })),
    ttl: 0,
    ttlInSeconds: 0,
  }));
  app.get("/refund", unlimited, async (request) => (await manual(request, { refund: true })).isAllowed);
  return async (key, roll) => {
    const url = ["/read", "/refund", "/own", "/own"][Math.floor(roll / 10)] ?? "/";
    const { statusCode, headers, body } = await app.inject({ url, headers: { key } });
    assert.ok(statusCode === 200 || statusCode === 429, body);
    return { allowed: statusCode === 200, details: [headers["x-ratelimit-remaining"], statusCode === 200 && body] };
  };
}

test("@fastify/rate-limit decides as it does with Redis", async (t) => {
  await compare(
    await fastifySubject(t, { store: ringlimitStore(cluster.client()) }),
    await fastifySubject(t, { redis: redis.client }),
  );
});

test("@fastify/rate-limit with continueExceeding decides as it does with Redis", async (t) => {
  const subject = async (options: RateLimitPluginOptions): Promise<Subject> => {
    const call = await fastifySubject(t, { ...options, continueExceeding: true }, "exceeding-");
    return (key, roll) => call(key, roll >= 10 && roll < 20 ? 0 : roll); // a refund does not lift a penalty
  };
  await compare(await subject({ store: ringlimitStore(cluster.client()) }), await subject({ redis: redis.client }));
});

test("with continueExceeding, a penalty outlasts the count and restarts with each request", async () => {
  const client = cluster.client();
  const store = new (ringlimitStore(client, { prefix: "" }))({ continueExceeding: true, timeWindow: dayMs });
  const increment = () => new Promise((resolve) => store.incr("penalty", (_, result) => resolve(result), dayMs, 1));
  const penalties = new Timers(client, "fastify-rate-limit-penalty", "penalty");
  await increment();
  await increment();
  await new Counters(client, "fastify-rate-limit", { windowMs: dayMs }).clear({ key: "penalty" }); // as at the end of the window
  await penalties.set({ key: "penalty" }, dayMs / 4);
  assert.deepEqual(await increment(), { current: 2, ttl: dayMs });
  assert.equal(Math.round((await penalties.read({ key: "penalty" })) / dayMs), 1);
});

test("@fastify/rate-limit fails at start-up with options that the store cannot support", async (t) => {
  const store = ringlimitStore(cluster.client());
  await assert.rejects(fastifySubject(t, { store, exponentialBackoff: true }), /exponentialBackoff: is not supported/);
  await assert.rejects(fastifySubject(t, { store, continueExceeding: true, ban: 3 }), /ban: is not supported/);
});

test("leases distort neither counters nor timers", async (t) => {
  const leasing = new TestCluster();
  t.after(() => leasing.stop());
  await leasing.start([], {}, { leases: true });
  const client = leasing.client();
  const counters = new Counters(client, "hot", { windowMs: dayMs });
  const timers = new Timers(client, "hot", "hot");
  for (let total = 1; total <= 600; total++) {
    const [count] = await Promise.all([
      counters.add({ key: "alice" }, 1),
      timers.move({ key: "alice" }, (total - 1) * dayMs, total * dayMs),
    ]);
    assert.equal(count.total, total);
  }
  assert.equal(Math.round((await timers.read({ key: "alice" })) / dayMs), 600);
});

test("concurrent calls that set a timer neither add up nor cancel each other", async () => {
  const timers = new Timers(cluster.client(), "concurrent", "concurrent");
  const rivals = Array.from({ length: 10 }, () => new Timers(cluster.client(), "concurrent", "concurrent"));
  for (const days of [3, 1, 5, 2, 4, 1]) {
    await Promise.all(rivals.flatMap((rival) => [1, 2, 3].map(() => rival.set({ key: "alice" }, days * dayMs))));
    assert.equal(Math.round((await timers.read({ key: "alice" })) / dayMs), days);
  }
  await Promise.all(Array.from({ length: 50 }, () => timers.set({ key: "alice" }, Infinity)));
  assert.equal(await timers.read({ key: "alice" }), Infinity);
});

async function consume(limiter: RateLimiterAbstract, key: string, points: number): Promise<[boolean, RateLimiterRes]> {
  try {
    return [true, await limiter.consume(key, points)];
  } catch (denial) {
    assert.ok(denial instanceof RateLimiterRes, String(denial));
    return [false, denial];
  }
}

function flexibleSubject(limiter: RateLimiterAbstract, blocksByHand: boolean): Subject {
  const blocks = blocksByHand || limiter.blockDuration > 0; // a block freezes the count, and a reward does not lift it
  return async (key, roll) => {
    if (roll < 10) {
      return { details: await limiter.delete(key) };
    }
    if (roll < 20) {
      return { details: (await limiter.get(key))?.remainingPoints };
    }
    if (roll < 25 && !blocks) {
      await limiter.penalty(key, 2);
      return { details: (await limiter.reward(key, 1)).consumedPoints };
    }
    if (roll >= 94) {
      return { details: (await limiter.set(key, roll - 93, limiter.duration)).toJSON() };
    }
    if (roll >= 86 && blocksByHand) {
      const seconds = (1 + (roll % 4)) * 2 * 86_400;
      const result = await (roll < 92 ? limiter.block(key, seconds) : limiter.set(key, 20, seconds));
      return { details: result.toJSON() };
    }
    const [allowed, result] = await consume(limiter, key, 1 + (roll % 3));
    const days = result.msBeforeNext < 0 ? "endless" : Math.round(result.msBeforeNext / dayMs);
    return {
      allowed,
      details: [result.remainingPoints, result.isFirstInDuration, days, blocks || result.consumedPoints],
    };
  };
}

for (const [keyPrefix, options, blocksByHand] of [
  ["a window", { duration: 86_400 }, false],
  ["no window", { duration: 0 }, false],
  ["block()", { duration: 86_400 }, true],
  ["blockDuration", { duration: 86_400, blockDuration: 3 * 86_400 }, true],
] as const) {
  test(`rate-limiter-flexible with ${keyPrefix} decides as it does with Redis`, async () => {
    const common = { keyPrefix, points: 10, ...options };
    await compare(
      flexibleSubject(new RateLimiterRinglimit({ ...common, storeClient: cluster.client() }), blocksByHand),
      flexibleSubject(new RateLimiterRedis({ ...common, storeClient: redis.client }), blocksByHand),
    );
  });
}

test("rate-limiter-flexible starts afresh after a block", async () => {
  const limiter = new RateLimiterRinglimit({
    storeClient: cluster.client(),
    points: 2,
    duration: 86_400,
    blockDuration: 1,
  });
  assert.equal((await consume(limiter, "afresh", 3))[0], false);
  await eventually("the block has ended", async () => (await consume(limiter, "afresh", 2))[0]);
});

test("rate-limiter-flexible counts no request during a block that it has seen", async (t) => {
  const client = cluster.client();
  const limiter = new RateLimiterRinglimit({ storeClient: client, points: 2, duration: 60 });
  await limiter.block("seen", 60);
  const check = t.mock.method(client, "check");
  assert.equal((await consume(limiter, "seen", 1))[0], false);
  const counted = check.mock.calls.filter(({ arguments: [request] }) => JSON.stringify(request).includes("first_request"));
  assert.deepEqual(counted, []);
});

// Redis is no model here, because consume() gives an endless block the limiter's duration.
test("rate-limiter-flexible blocks a key until it is deleted", async () => {
  const limiter = new RateLimiterRinglimit({ storeClient: cluster.client(), points: 2, duration: 60 });
  await limiter.block("endless", 0);
  const [allowed, { msBeforeNext }] = await consume(limiter, "endless", 1);
  assert.deepEqual([allowed, msBeforeNext], [false, -1]);
  await limiter.delete("endless");
  assert.equal((await consume(limiter, "endless", 1))[0], true);
});

test("rate-limiter-flexible obeys the blocked and exempt lists", async () => {
  const limiter = new RateLimiterRinglimit({ storeClient: cluster.client(), keyPrefix: "rl", points: 2, duration: 60 });
  await Promise.all([limiter.block("mallory", 86_400), limiter.block("monitor", 86_400)]);
  assert.equal((await consume(limiter, "mallory", 1))[0], false);
  assert.equal((await consume(limiter, "monitor", 1))[0], true);
});

test("rate-limiter-flexible allows nothing extra while a block begins", async () => {
  const options = { points: 5, duration: 86_400, blockDuration: 86_400 };
  const results = await Promise.all(
    Array.from({ length: 8 }, async () => {
      const limiter = new RateLimiterRinglimit({ ...options, storeClient: cluster.client() });
      const allowed = [];
      for (let i = 0; i < 10; i++) {
        allowed.push((await consume(limiter, "flood", 1))[0]);
      }
      return allowed;
    }),
  );
  assert.ok(results.flat().filter(Boolean).length <= 5);
});

test("rate-limiter-flexible refuses invalid points, even with an insurance limiter", async () => {
  const options = { points: 2, duration: 60 };
  const insuranceLimiter = new RateLimiterMemory(options);
  const limiter = new RateLimiterRinglimit({ ...options, insuranceLimiter, storeClient: cluster.client() });
  await assert.rejects(limiter.consume("alice", 1.5), /points: is 1.5; it must be an integer/);
  await assert.rejects(limiter.set("alice", -1, 5), /points: is -1/);
});

test("rate-limiter-flexible gives a count the duration of its first call, as it does with Redis", async () => {
  const results = async (limiter: RateLimiterAbstract) => {
    const list = [
      await limiter.consume("custom", 1, { customDuration: 3 * 86_400 }),
      await limiter.consume("custom", "2" as never),
      await limiter.consume("custom", -1),
      await limiter.consume("custom", 0),
      await limiter.set("set", 3, 5 * 86_400).then(() => limiter.consume("set")),
      await limiter.set("endless", 3, 0).then(() => limiter.get("endless")),
      await limiter.set("above", 25, 86_400).then(() => limiter.get("above")),
      await limiter.reward("above", 20),
      await limiter.consume("above"),
      await limiter.set("ban", 25, 7 * 86_400).then(() => limiter.get("ban")),
      await limiter.reward("ban", 20),
      await limiter.consume("ban"),
    ];
    limiter.duration = 9 * 86_400;
    list.push(await limiter.consume("changed"), await limiter.consume("custom"));
    return list.map((result) => [result?.consumedPoints, Math.round((result?.msBeforeNext ?? NaN) / dayMs)]);
  };
  const common = { keyPrefix: "durations", points: 10, duration: 86_400 };
  assert.deepEqual(
    await results(new RateLimiterRinglimit({ ...common, storeClient: cluster.client() })),
    await results(new RateLimiterRedis({ ...common, storeClient: redis.client })),
  );
});

test("with shareCounters, a new limiter for each second until midnight counts and blocks as with Redis", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  const results = async (create: (duration: number) => RateLimiterAbstract) => {
    await create(86_400).block("mallory", 86_400);
    const list = [];
    for (let second = 1; second <= 20; second++) {
      t.mock.timers.tick(1000);
      const limiter = create(86_400 - second);
      const [allowed, { consumedPoints }] = await consume(limiter, "alice", 1);
      const [passedBlock] = await consume(limiter, "mallory", 1);
      list.push({ allowed, consumedPoints, passedBlock });
    }
    return list;
  };
  const common = { keyPrefix: "midnight", points: 3 };
  const options = { ...common, storeClient: cluster.client(), shareCounters: true };
  assert.deepEqual(
    await results((duration) => new RateLimiterRinglimit({ ...options, duration })),
    await results((duration) => new RateLimiterRedis({ ...common, storeClient: redis.client, duration })),
  );
});

test("without shareCounters, limiters with different durations count apart", async () => {
  for (const shareCounters of [undefined, "false"]) {
    const options = { keyPrefix: `apart-${shareCounters}`, points: 3, storeClient: cluster.client(), shareCounters };
    for (const duration of [3600, 86_400]) {
      const limiter = new RateLimiterRinglimit({ ...options, duration });
      assert.equal((await limiter.consume("alice")).consumedPoints, 1);
    }
  }
});

test("rate-limiter-flexible refuses a new limiter for each second until midnight", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const storeClient = cluster.client();
  const create = (duration: number) => {
    t.mock.timers.tick(1000);
    return new RateLimiterRinglimit({ storeClient, keyPrefix: "daily", points: 3, duration });
  };
  [60, 60, 60, 60, 60, 120, 180, 240, 300, 3600, 3599, 3598].forEach(create);
  assert.throws(() => create(3597), /duration: changes with each new limiter/);
});

for (const [unit, stepMs] of [
  ["seconds", 1000],
  ["milliseconds", 7],
] as const) {
  test(`rate-limiter-flexible refuses countdowns in ${unit} among other limiters with the same prefix`, (t) => {
    t.mock.timers.enable({ apis: ["Date"] });
    const storeClient = cluster.client();
    const create = (duration: number) => new RateLimiterRinglimit({ storeClient, keyPrefix: "daily", points: 3, duration });
    for (let step = 0; step < 300; step++) {
      [10, 20, 30, 60].forEach(create);
      for (const midnight of [dayMs, dayMs / 2]) {
        const countDown = () => create((midnight - Date.now()) / 1000);
        if (step < 3) {
          countDown();
        } else {
          assert.throws(countDown, { field: "duration" });
        }
      }
      t.mock.timers.tick(stepMs);
    }
  });
}

test("rate-limiter-flexible accepts fixed durations with the same prefix, however close they are", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const storeClient = cluster.client();
  const create = (duration: number) => new RateLimiterRinglimit({ storeClient, keyPrefix: "daily", points: 3, duration });
  const durations = [63, 62, 61, 60.75, 60.5, 60.25, 60];
  assert.doesNotThrow(() => durations.forEach(create));
  for (const duration of [63, 62, 61, 60]) {
    t.mock.timers.tick(1000);
    assert.doesNotThrow(() => create(duration));
  }
});

test("@fastify/rate-limit keeps one count for a window that changes with each call", async (t) => {
  let calls = 0;
  const options = { max: 3, timeWindow: () => dayMs - 1000 * calls++, store: ringlimitStore(cluster.client()) };
  const call = await fastifySubject(t, options);
  const allowed = [];
  for (let i = 0; i < 6; i++) {
    allowed.push((await call("midnight", 99)).allowed);
  }
  assert.deepEqual(allowed, [true, true, true, false, false, false]);
  calls = 86_400; // no time is left
  assert.equal((await call("at midnight", 99)).allowed, true);
});

for (const [version, max, lastArguments] of [
  [8, 3, [3]],
  [9, 3, [3, -1]],
  [9, dayMs, [dayMs, -1]],
  [10, 3, [dayMs, 3]],
] as const) {
  test(`the store understands @fastify/rate-limit ${version} with a maximum of ${max}`, async () => {
    const Store = ringlimitStore(cluster.client(), { prefix: `version-${version}-${max}-` });
    const store = new Store({ timeWindow: dayMs, max, ban: -1, continueExceeding: true });
    const increment = promisify((done: Parameters<typeof store.incr>[1]) => {
      store.incr("alice", done, ...(lastArguments as unknown as [number, number]));
    });
    assert.deepEqual(await increment(), { current: 1, ttl: dayMs });
    assert.equal((await increment())?.current, 2);
  });
}

test("a store refuses at start-up what would fail or be ignored later", () => {
  const client = redis.client as never;
  const options = { points: 1, duration: 1, storeClient: cluster.client(), customIncrTtlLuaScript: "return 1" };
  assert.throws(() => new RinglimitStore({ client }), /client: must be a Client/);
  assert.throws(() => ringlimitStore(client), /client: must be a Client/);
  assert.throws(() => new RateLimiterRinglimit({ ...options, storeClient: client }), /storeClient: must be a Client/);
  assert.throws(() => new RateLimiterRinglimit(options), /customIncrTtlLuaScript: is not supported/);
  const insured = { points: 1, duration: 1, insuranceLimiter: new RateLimiterMemory({ points: 1, duration: 1 }) };
  assert.throws(() => new RateLimiterRinglimit({ ...insured, storeClient: cluster.client(), failOpen: true }), {
    field: "failOpen",
  });
});

for (const status of [400, 401, 403]) {
  test(`a node's status ${status} reaches the visitor as a server error`, async (t) => {
    const node = await startProxy(t, "", (response) => void response.writeHead(status).end(JSON.stringify({ status })));
    const client = cluster.client({ addresses: [node.address], onError: () => undefined });
    const express = await startExpress(t, { store: new RinglimitStore({ client }) });
    assert.equal((await get(express, "/", { key: "alice" })).status, 500);

    const app = fastify();
    await app.register(fastifyRateLimit, { store: ringlimitStore(client) });
    const limiter = new RateLimiterRinglimit({ storeClient: client, points: 1, duration: 1 });
    app.get("/", () => "ok");
    app.get("/reward", { config: { rateLimit: false } }, () => limiter.reward("alice"));
    app.get("/block", { config: { rateLimit: false } }, () => limiter.block("alice", 1));
    for (const url of ["/", "/reward", "/block"]) {
      assert.equal((await app.inject(url)).statusCode, 500);
    }
  });
}

for (const skewMs of [-90_000, 90_000]) {
  test(`the time left is right if the application's clock is off by ${skewMs} ms`, async (t) => {
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() + skewMs });
    const counters = new Counters(cluster.client(), `skew${skewMs}`, { windowMs: dayMs });
    await counters.add({ key: "alice" }, 1);
    for (const { leftMs } of [await counters.add({ key: "alice" }, 1), await counters.subtract({ key: "alice" }, 1)]) {
      assert.ok(Math.abs(leftMs - dayMs) < 45_000, `${leftMs} ms are left`);
    }
  });
}

test("rate-limiter-flexible uses its insurance limiter after a failure", async () => {
  const options = { points: 2, duration: 60 };
  const storeClient = cluster.client({ addresses: [await freeAddress()], onError: () => undefined });
  const limiter = new RateLimiterRinglimit({
    ...options,
    storeClient,
    insuranceLimiter: new RateLimiterMemory(options),
  });
  assert.equal((await limiter.consume("alice")).remainingPoints, 1);
});

test("a key may be a number, empty or invalid Unicode, as with Redis", async () => {
  const options = { keyPrefix: "", points: 2, duration: 86_400 };
  const limiter = new RateLimiterRinglimit({ ...options, storeClient: cluster.client() });
  for (const key of [12, "", "alice\ud800", "€".repeat(170), "€".repeat(171), '"', "\\", "a\0\n", " ", "ip:alice"]) {
    assert.equal((await limiter.consume(key)).remainingPoints, 1);
    assert.equal((await limiter.consume(key)).remainingPoints, 0);
  }
});

test("a change of durability keeps the count", async () => {
  const client = cluster.client();
  const totals = [];
  for (const durability of ["sync", "async", "sync"] as const) {
    const store = new RinglimitStore({ client, prefix: "durability:", durability });
    store.init({ windowMs: dayMs });
    totals.push((await store.increment("alice")).totalHits);
  }
  assert.deepEqual(totals, [1, 2, 3]);
});
