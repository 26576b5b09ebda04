import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test, type TestContext } from "node:test";
import fastifyRateLimit, { type RateLimitPluginOptions } from "@fastify/rate-limit";
import express from "express";
import { type Options, rateLimit, type Store } from "express-rate-limit";
import fastify from "fastify";
import { type RateLimiterAbstract, RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { freeAddress, TestCluster } from "./support/cluster.js";
import { get } from "./support/http.js";
import { eventually, freePort } from "./support/processes.js";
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
  let state = 36;
  const random = (bound: number) => (state = (state * 48271) % 0x7fffffff) % bound;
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

async function fastifySubject(t: TestContext, options: RateLimitPluginOptions): Promise<Subject> {
  const app = fastify();
  t.after(() => app.close());
  await app.register(fastifyRateLimit, {
    max: 12,
    timeWindow: dayMs,
    keyGenerator: ({ headers }) => String(headers.key),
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

test("@fastify/rate-limit fails at start-up with an option that extends the window", async (t) => {
  const store = ringlimitStore(cluster.client());
  await assert.rejects(fastifySubject(t, { store, continueExceeding: true }), /continueExceeding: is not supported/);
  await assert.rejects(fastifySubject(t, { store, exponentialBackoff: true }), /exponentialBackoff: is not supported/);
});

async function consume(limiter: RateLimiterAbstract, key: string, points: number): Promise<[boolean, RateLimiterRes]> {
  try {
    return [true, await limiter.consume(key, points)];
  } catch (denial) {
    assert.ok(denial instanceof RateLimiterRes, String(denial));
    return [false, denial];
  }
}

function flexibleSubject(limiter: RateLimiterAbstract): Subject {
  const blocks = limiter.blockDuration > 0; // a block freezes the count, and a reward does not lift it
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
    const [allowed, result] = await consume(limiter, key, 1 + (roll % 3));
    const days = Math.round(result.msBeforeNext / dayMs);
    return {
      allowed,
      details: [result.remainingPoints, result.isFirstInDuration, days, blocks || result.consumedPoints],
    };
  };
}

for (const [keyPrefix, options] of Object.entries({
  "a window": { duration: 86_400 },
  "no window": { duration: 0 },
  "a block": { duration: 86_400, blockDuration: 3 * 86_400 },
})) {
  test(`rate-limiter-flexible with ${keyPrefix} decides as it does with Redis`, async () => {
    const common = { keyPrefix, points: 10, ...options };
    await compare(
      flexibleSubject(new RateLimiterRinglimit({ ...common, storeClient: cluster.client() })),
      flexibleSubject(new RateLimiterRedis({ ...common, storeClient: redis.client })),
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

test("rate-limiter-flexible refuses a duration for one key", async () => {
  const limiter = new RateLimiterRinglimit({ storeClient: cluster.client(), points: 2, duration: 60 });
  await assert.rejects(limiter.block(), /block: is not supported/);
  await assert.rejects(limiter.set(), /set: is not supported/);
  await assert.rejects(limiter.consume("alice", 1, { customDuration: 5 }), /customDuration: is not supported/);
});
