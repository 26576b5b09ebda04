// Tests what the stores tell a node about their clients and limits.
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { Client } from "../src/index.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { labelOf } from "../src/stores/label.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { startProxy } from "./support/proxy.js";

interface Sent {
  key: string;
  client?: string;
  limit: { name: string; limit: number; label?: string; durability: string };
}

/** Returns a client whose node allows and records everything. */
async function startRecorder(t: TestContext): Promise<{ client: Client; sent: Sent[] }> {
  const sent: Sent[] = [];
  const { address } = await startProxy(t, "", async (response) => {
    const body = JSON.parse(await text(response.req)) as Sent & { checks?: Sent[] };
    sent.push(...(body.checks ?? [body]));
    const verdicts = body.checks?.map(() => ({ allowed: true }));
    response.end(JSON.stringify({ verdicts, allowed: true }));
  });
  return { client: new Client({ addresses: address, namespace: "none", timeoutMs: 60_000 }), sent };
}

function takeNames(sent: Sent[]): string[] {
  return [...new Set(sent.splice(0).map(({ key, client, limit }) => [key, client, limit.label].join(" | ")))];
}

function expressStore(client: Client, prefix?: string): RinglimitStore {
  const store = new RinglimitStore({ client, prefix });
  store.init({ windowMs: 3_600_000, limit: 5 });
  return store;
}

async function useEveryMethod(store: RinglimitStore): Promise<void> {
  await store.increment("frank");
  await store.get("frank");
  await store.decrement("frank");
  await store.resetKey("frank");
}

test("express-rate-limit names a limit after its prefix, or else its rate", async (t) => {
  const { client, sent } = await startRecorder(t);
  await useEveryMethod(expressStore(client));
  await useEveryMethod(expressStore(client, "login:"));
  assert.ok(sent.every(({ limit }) => limit.name === "express-rate-limit-3600000ms"));
  assert.deepEqual(takeNames(sent), ["rl:frank | frank | 5 per hour", "login:frank | frank | login"]);
});

test("rate-limiter-flexible names the counter and the block", async (t) => {
  const { client, sent } = await startRecorder(t);
  await new RateLimiterRinglimit({ storeClient: client, points: 3, duration: 900 }).consume(42);
  assert.deepEqual(takeNames(sent), ["rlflx:42 | 42 | 3 per 15 minutes", "rlflx:42 | 42 | 3 per 15 minutes block"]);
});

test("@fastify/rate-limit names a route's limit after the route", async (t) => {
  const { client, sent } = await startRecorder(t);
  const settings = { timeWindow: 1000, max: 3, routeInfo: { method: "GET", url: "/orders" } };
  const store = new (ringlimitStore(client))(settings).child(settings);
  await new Promise((resolve) => store.incr("frank", resolve, 1000, 3));
  assert.deepEqual(takeNames(sent), ["fastify-rate-limit-GET/orders-frank | frank | GET /orders"]);
});

test("@nestjs/throttler: the storage knows whose key a hash is", async (t) => {
  const { client, sent } = await startRecorder(t);
  const storage = new RinglimitThrottlerStorage(client);
  const { generateKey } = storage;
  const key = generateKey({ getClass: () => Object, getHandler: () => Object }, "frank", "short");
  await storage.increment(key, 1000, 3, 0, "short");
  await storage.increment("grace", 1000, 3, 0, "short");
  assert.deepEqual(takeNames(sent), [`throttler:${key}:short | frank | short`, "throttler:grace:short | grace | short"]);
});

test("a denial that no count has caused is reported under the limit's name", async (t) => {
  const { client, sent } = await startRecorder(t);
  await new RinglimitThrottlerStorage(client).increment("frank", 1000, 0, 0, "short");
  assert.deepEqual(takeNames(sent.filter(({ limit }) => limit.limit === 0)), ["throttler:frank:short | frank | short"]);
});

test("labels are printable and few", () => {
  const client = new Client({ addresses: "127.0.0.1:7700" });
  const labels = new Set(Array.from({ length: 500 }, (_, i) => labelOf(client, `é${i}:`)));
  assert.equal(labels.size, 101);
  assert.ok(labels.has("?0"));
});
