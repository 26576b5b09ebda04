// Tests that a ban of a store's client keeps out that client, and nobody with a similar name.
import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import fastifyRateLimit from "@fastify/rate-limit";
import type { ExecutionContext } from "@nestjs/common";
import { Reflector } from "@nestjs/core";
import { ExecutionContextHost } from "@nestjs/core/helpers/execution-context-host.js";
import { Throttle, ThrottlerException, ThrottlerGuard, type ThrottlerRequest } from "@nestjs/throttler";
import type { Request } from "express";
import { rateLimit } from "express-rate-limit";
import { slowDown } from "express-slow-down";
import Fastify, { type FastifyRequest } from "fastify";
import { RateLimiterRes } from "rate-limiter-flexible";
import type { Client } from "../src/index.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { TestCluster } from "./support/cluster.js";
import { serve } from "./support/express.js";

const hour = 3_600_000;
const limit = 100;

// Each banned name has a neighbor, which a store would take for it if it cut the name at a separator.
const neighbors = {
  "https://example.com/a//b": "https:",
  "ab/cd+ef//gh==": "ab/cd+ef",
  "ann:default@example.com": "ann",
  "bob-orders": "bob-",
  "carl\u00a0": "carl",
};

type IsAllowed = (name: string) => Promise<boolean>;
type Create = (client: Client, t: TestContext) => IsAllowed | Promise<IsAllowed>;

function express(middleware: typeof rateLimit | typeof slowDown, options: object): Create {
  return async (client, t) => {
    const keyGenerator = (request: Request) => request.query.name as string;
    const store = new RinglimitStore({ client });
    const address = await serve(t, middleware({ windowMs: hour, keyGenerator, store, ...options }));
    return async (name) => {
      const { status } = await fetch(`http://${address}/?name=${encodeURIComponent(name)}`);
      assert.ok(status === 200 || status === 429, `the status is ${status}`);
      return status === 200;
    };
  };
}

function fastify(url: string): Create {
  return async (client) => {
    const app = Fastify();
    const keyGenerator = (request: FastifyRequest) => (request.query as { name: string }).name;
    await app.register(fastifyRateLimit, { global: false, max: limit, keyGenerator, store: ringlimitStore(client) });
    const group = { groupId: "orders" };
    app.get("/route", { config: { rateLimit: group } }, () => "ok");
    app.get("/hook", { preHandler: app.rateLimit(group) }, () => "ok");
    return async (name) => (await app.inject({ url, query: { name } })).statusCode === 200;
  };
}

function nameOf(context: ExecutionContext): string {
  return context.switchToHttp().getRequest<{ name: string }>().name;
}

/** Gives the library's method a user instead of the tracker. */
class UserGuard extends ThrottlerGuard {
  protected override generateKey(context: ExecutionContext, _tracker: string, throttlerName: string): string {
    return super.generateKey(context, nameOf(context), throttlerName);
  }
}

/** Waits between making the key and calling the storage. */
class WaitingGuard extends ThrottlerGuard {
  protected override async handleRequest({ context, generateKey, ttl }: ThrottlerRequest): Promise<boolean> {
    const key = generateKey(context, nameOf(context), "default");
    await new Promise(setImmediate);
    return !(await this.storageService.increment(key, ttl, limit, 0, "default")).isBlocked;
  }
}

function nest(options: object, Guard = ThrottlerGuard, routeOptions = {}): Create {
  return async (client) => {
    const storage = new RinglimitThrottlerStorage(client);
    const guard = new Guard({ throttlers: [{ ttl: hour, limit }], ...options }, storage, new Reflector());
    await guard.onModuleInit();
    class Shop {}
    Throttle({ default: routeOptions })(Shop);
    return (name) => {
      const request = { name, ip: "198.51.100.1", headers: {} };
      const context = new ExecutionContextHost([request, { header: () => undefined }], Shop, nameOf);
      return guard.canActivate(context).catch((error: unknown) => denied(error, ThrottlerException));
    };
  };
}

function denied(error: unknown, kind: new () => object): false {
  assert.ok(error instanceof kind, String(error));
  return false;
}

const getTracker = (request: { name: string }) => request.name;

const limiters: Record<string, Create> = {
  "express-rate-limit": express(rateLimit, { limit }),
  "express-slow-down": express(slowDown, { delayAfter: limit, maxDelayMs: 1 }),
  "@fastify/rate-limit with a route's group": fastify("/route"),
  "@fastify/rate-limit with a hook's group": fastify("/hook"),
  "rate-limiter-flexible": (storeClient) => {
    const limiter = new RateLimiterRinglimit({ storeClient, points: limit, duration: 3600 });
    return (name) => limiter.consume(name).then(Boolean, (error: unknown) => denied(error, RateLimiterRes));
  },
  "@nestjs/throttler with a tracker": nest({ getTracker }),
  "@nestjs/throttler with keys that ignore the tracker": nest({ generateKey: nameOf }),
  "@nestjs/throttler with a route's own keys": nest({ getTracker }, ThrottlerGuard, {
    generateKey: (_context: object, tracker: string) => `orders-${tracker}`,
  }),
  "@nestjs/throttler with a guard that counts users": nest({}, UserGuard),
  "@nestjs/throttler with a guard that waits": nest({}, WaitingGuard),
};

const cluster = new TestCluster();
before(() => cluster.start([], { blocked: Object.keys(neighbors).map((client) => ({ client })) }));
after(() => cluster.stop());

for (const [number, [name, create]] of Object.entries(limiters).entries()) {
  test(name, async (t) => {
    const client = cluster.client({ namespace: `limiter${number}` });
    t.after(() => client.close());
    const isAllowed = await create(client, t);
    for (const [banned, neighbor] of Object.entries(neighbors)) {
      assert.deepEqual(await Promise.all([isAllowed(banned), isAllowed(neighbor)]), [false, true], banned);
    }
  });
}
