// Tests the limits that the stores send to a node.
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { Client } from "../src/index.js";
import type { DurabilityOption } from "../src/stores/durability.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { startProxy } from "./support/proxy.js";

interface SentLimit {
  limit: number;
  window: string;
  durability?: string;
  nominal_limit?: number;
}

/** Returns a client whose node allows everything, and records the limit of each check that counts. */
async function startRecorder(t: TestContext): Promise<{ client: Client; sent: SentLimit[] }> {
  const sent: SentLimit[] = [];
  const { address } = await startProxy(t, "", async (response) => {
    const { checks } = JSON.parse(await text(response.req)) as { checks: { peek?: boolean; limit: SentLimit }[] };
    sent.push(...checks.filter((check) => !check.peek && check.limit.limit > 0).map((check) => check.limit));
    response.end(JSON.stringify({ verdicts: checks.map(() => ({ allowed: true })) }));
  });
  return { client: new Client({ addresses: address, namespace: "none", timeoutMs: 60_000 }), sent };
}

function takeNominalLimits(sent: SentLimit[]): (number | undefined)[] {
  return sent.splice(0).map((limit) => limit.nominal_limit);
}

/** Creates a limiter, and returns a function that counts one request. */
type Create = (client: Client, limit: number, options?: DurabilityOption & { prefix?: string }) => () => Promise<unknown>;

const libraries: Record<string, Create> = {
  "express-rate-limit"(client, limit, options) {
    const store = new RinglimitStore({ client, prefix: "api", ...options });
    store.init({ windowMs: 1000, limit });
    return () => store.increment("alice");
  },
  "@fastify/rate-limit"(client, max, options) {
    const Store = ringlimitStore(client, { prefix: "api", ...options });
    const store = new Store({ timeWindow: 1000, max: 1000 }).child({ timeWindow: 1000, max });
    return () => new Promise((resolve) => store.incr("alice", resolve, 1000, max));
  },
  "rate-limiter-flexible"(storeClient, points, { prefix = "api", durability } = {}) {
    const limiter = new RateLimiterRinglimit({ storeClient, points, duration: 1, keyPrefix: prefix, durability });
    return () => limiter.consume("alice");
  },
};

for (const [library, create] of Object.entries(libraries)) {
  test(`${library}: the durability is auto unless the option says otherwise`, async (t) => {
    const { client, sent } = await startRecorder(t);
    await create(client, 3)();
    await create(client, 3, { durability: "async" })();
    const durabilities = sent.map((limit) => limit.durability);
    assert.deepEqual(durabilities, ["auto", "async"]);
    assert.throws(() => create(client, 3, { durability: "auto" as never }), /must be sync or async/);
  });

  test(`${library}: limiters send their limit, unless they share counters and disagree`, async (t) => {
    const { client, sent } = await startRecorder(t);
    const first = create(client, 3);
    await first();
    await create(client, 3)();
    await create(client, 100, { prefix: "other" })();
    assert.deepEqual(takeNominalLimits(sent), [3, 3, 100]);

    await create(client, 100)();
    await first();
    await create(client, 3)();
    assert.ok(sent.every((limit) => limit.durability === "sync"));
    assert.deepEqual(takeNominalLimits(sent), [undefined, undefined, undefined]);
  });
}

test("a limit from a function is sent only if the library tells the store its result", async (t) => {
  const { client, sent } = await startRecorder(t);
  const express = new RinglimitStore({ client });
  express.init({ windowMs: 1000, limit: () => 7 });
  await express.increment("alice");
  const Store = ringlimitStore(client);
  const fastify = new Store({ timeWindow: 1000, max: () => 7 });
  await new Promise((resolve) => fastify.incr("alice", resolve, 1000, 7));
  assert.deepEqual(takeNominalLimits(sent), [undefined, 7]);
});

test("rate-limiter-flexible: the limit follows a change of points", async (t) => {
  const { client, sent } = await startRecorder(t);
  const limiter = new RateLimiterRinglimit({ storeClient: client, points: 100, duration: 1 });
  limiter.points = 3;
  await limiter.consume("alice");
  assert.deepEqual(takeNominalLimits(sent), [3]);
});

test("@nestjs/throttler: the durability applies to requests, but not to blocks", async (t) => {
  const { client, sent } = await startRecorder(t);
  const storage = new RinglimitThrottlerStorage(client, { durability: "async" });
  await storage.increment("alice", 1000, 1, 5000, "default");
  await storage.increment("alice", 1000, 0, 5000, "default");
  const limits = sent.map(({ window, durability }) => `${window} ${String(durability)}`);
  assert.deepEqual(limits, ["1000ms async", "1000ms async", "5000ms sync"]);
});

test("@nestjs/throttler: by default, the log is sync, and the window that has the limit is auto", async (t) => {
  const { client, sent } = await startRecorder(t);
  await new RinglimitThrottlerStorage(client).increment("alice", 60_000, 5, 60_000, "default");
  const limits = sent.map((limit) => [limit.durability, limit.nominal_limit]);
  assert.deepEqual(limits, [["sync", undefined], ["auto", 5]]);
});
