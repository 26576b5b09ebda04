// Tests that two limiters share a count only if the application says so.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import rateLimit from "@fastify/rate-limit";
import fastify from "fastify";
import type { Client } from "../src/index.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { TestLimiter } from "../src/testing.js";

const hourMs = 3_600_000;

let limiter: TestLimiter;
before(async () => void (limiter = await TestLimiter.start()));
after(() => limiter.stop());

interface Library {
  defaultPrefix: string;
  /** Creates a limiter, and returns a function that counts a request and returns the count. */
  create: (client: Client, prefix?: string) => () => Promise<number | undefined>;
}

const libraries: Record<string, Library> = {
  "express-rate-limit": {
    defaultPrefix: "rl:",
    create(client, prefix) {
      const store = new RinglimitStore({ client, prefix });
      store.init({ windowMs: hourMs, limit: 9 });
      return async () => (await store.increment("ann")).totalHits;
    },
  },
  "@fastify/rate-limit": {
    defaultPrefix: "fastify-rate-limit-",
    create(client, prefix) {
      const store = new (ringlimitStore(client, { prefix }))({ timeWindow: hourMs, max: 9 });
      return () => new Promise((resolve) => store.incr("ann", (_, result) => resolve(result?.current), hourMs, 9));
    },
  },
  "rate-limiter-flexible": {
    defaultPrefix: "rlflx",
    create(storeClient, keyPrefix) {
      const flexible = new RateLimiterRinglimit({ storeClient, keyPrefix, points: 9, duration: 3600 });
      return async () => (await flexible.consume("ann")).consumedPoints;
    },
  },
  "@nestjs/throttler": {
    defaultPrefix: "throttler:",
    create(client, prefix) {
      const storage = new RinglimitThrottlerStorage(client, { prefix });
      return async () => (await storage.increment("ann", hourMs, 9, hourMs, "default")).totalHits;
    },
  },
};

for (const [name, { defaultPrefix, create }] of Object.entries(libraries)) {
  test(`${name}: a second limiter needs a prefix, and the default prefix keeps the counts`, async () => {
    const client = limiter.client();
    assert.equal(await create(client)(), 1);
    assert.throws(() => create(client), { code: "invalid", message: /give each limiter its own (prefix|keyPrefix)/ });
    assert.equal(await create(client, "login")(), 1);
    assert.equal(await create(client, defaultPrefix)(), 2);
    assert.equal(await create(limiter.client())(), 3); // another instance
  });
}

test("limiters with different windows need no prefix if the store knows the window at once", () => {
  const storeClient = limiter.client();
  for (const duration of [1, 60]) {
    new RateLimiterRinglimit({ storeClient, points: 9, duration });
    new (ringlimitStore(storeClient))({ timeWindow: duration * 1000, max: 9 });
  }
});

test("@fastify/rate-limit: a second limiter without a route needs a groupId", async () => {
  const app = fastify();
  await app.register(rateLimit, { global: false, store: ringlimitStore(limiter.client(), { prefix: "pages" }) });
  const limit = { max: 1, timeWindow: hourMs };
  app.get("/search", { preHandler: app.rateLimit(limit) }, () => "ok");
  assert.throws(() => app.rateLimit(limit), { code: "invalid", field: "groupId" });
  app.get("/login", { preHandler: app.rateLimit({ ...limit, groupId: "login" }) }, () => "ok");
  const statuses = [];
  for (const url of ["/search", "/login", "/login"]) {
    statuses.push((await app.inject({ url })).statusCode);
  }
  assert.deepEqual(statuses, [200, 200, 429]);
});
