// Tests that a flood from one denied client does not reach the nodes.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Client } from "../src/index.js";
import { Denials } from "../src/stores/denials.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { freeAddress, startNode } from "./support/cluster.js";

const windowMs = 3_600_000;
let address = "";
let node: ReturnType<typeof startNode> | undefined;

before(async () => {
  address = await freeAddress();
  const [grpc, admin, peer, gossip] = await Promise.all([freeAddress(), freeAddress(), freeAddress(), freeAddress()]);
  node = startNode({ http: address, grpc, admin, peer, gossip });
  await node.ready;
});
after(() => node?.stop());

/** A limiter that allows two requests. */
interface Limiter {
  allows(): Promise<boolean>;
  reset?(): Promise<unknown>;
}

function express(client: Client, prefix: string, undoesDenials: boolean): Limiter {
  const store = new RinglimitStore({ client, prefix });
  store.init({ windowMs, limit: 2 });
  return {
    async allows() {
      const allowed = (await store.increment("frank")).totalHits <= 2;
      if (!allowed && undoesDenials) {
        await store.decrement("frank");
      }
      return allowed;
    },
    reset: () => store.resetKey("frank"),
  };
}

function fastify(client: Client, prefix: string, continueExceeding: boolean): Limiter {
  const store = new (ringlimitStore(client, { prefix }))({ timeWindow: windowMs, max: 2, continueExceeding });
  const allows = () =>
    new Promise<boolean>((resolve) => store.incr("frank", (_, hits) => resolve(Number(hits?.current) <= 2), windowMs, 2));
  return { allows };
}

function flexible(storeClient: Client, keyPrefix: string, blockDuration: number): Limiter {
  const limiter = new RateLimiterRinglimit({ storeClient, keyPrefix, points: 2, duration: 3600, blockDuration });
  return { allows: () => limiter.consume("frank").then(Boolean, () => false), reset: () => limiter.delete("frank") };
}

function nest(client: Client, prefix: string, blocks: boolean): Limiter {
  const storage = new RinglimitThrottlerStorage(client, { prefix });
  return {
    allows: async () => !(await storage.increment("frank", windowMs, 2, blocks ? windowMs : 0, "default")).isBlocked,
    reset: () => storage.reset("frank"),
  };
}

const limiters: Record<string, (client: Client, prefix: string) => Limiter> = {
  "express-rate-limit": (client, prefix) => express(client, prefix, false),
  "express-rate-limit with skipFailedRequests": (client, prefix) => express(client, prefix, true),
  "@fastify/rate-limit": (client, prefix) => fastify(client, prefix, false),
  "@fastify/rate-limit with continueExceeding": (client, prefix) => fastify(client, prefix, true),
  "rate-limiter-flexible": (client, prefix) => flexible(client, prefix, 0),
  "rate-limiter-flexible with a block": (client, prefix) => flexible(client, prefix, 3600),
  "@nestjs/throttler": (client, prefix) => nest(client, prefix, false),
  "@nestjs/throttler with a block": (client, prefix) => nest(client, prefix, true),
};

for (const [name, create] of Object.entries(limiters)) {
  test(`${name}: a flood makes no calls, and a reset ends it`, async (t) => {
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
    const client = new Client({ addresses: address, namespace: "none", timeoutMs: 60_000 });
    const limiter = create(client, name);
    for (let i = 0; i < 103; i++) {
      assert.equal(await limiter.allows(), i < 2);
    }
    const methods = (["check", "peek", "refund"] as const).map((method) => t.mock.method(client, method));
    const calls = () => methods.reduce((sum, { mock }) => sum + mock.callCount(), 0);
    for (let i = 0; i < 100; i++) {
      assert.equal(await limiter.allows(), false);
    }
    assert.equal(calls(), 0);

    t.mock.timers.tick(250);
    assert.equal(await limiter.allows(), false);
    assert.ok(calls() > 0);
    if (limiter.reset) {
      await limiter.reset();
      assert.equal(await limiter.allows(), true);
    }
  });
}

test("a denial is not repeated for a higher limit, or after its window", (t) => {
  t.mock.timers.enable({ apis: ["Date"] });
  const denials = new Denials();
  for (let i = 0; i < 100; i++) {
    denials.note("frank", { total: 30, leftMs: 100 }, 2);
  }
  assert.equal(denials.repeat("frank", 2)?.leftMs, 100);
  assert.equal(denials.repeat("frank", 30), undefined);
  t.mock.timers.tick(100);
  assert.equal(denials.repeat("frank", 2), undefined);
});

test("every request counts with a limit of 0, because express-slow-down has its own threshold", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  const store = new RinglimitStore({ client: new Client({ addresses: address, namespace: "none", timeoutMs: 60_000 }), prefix: "slow:" });
  store.init({ windowMs, limit: 0 });
  for (let sent = 1; sent <= 120; sent++) {
    assert.equal((await store.increment("frank")).totalHits, sent);
  }
});
