// Tests that a lookup shows the limit of each store's library, and agrees with the next request.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import fastifyRateLimit, { type RateLimitOptions } from "@fastify/rate-limit";
import { Reflector } from "@nestjs/core";
import { ExecutionContextHost } from "@nestjs/core/helpers/execution-context-host.js";
import { ThrottlerException, ThrottlerGuard, type ThrottlerOptions } from "@nestjs/throttler";
import { type Request, request, type Response, response } from "express";
import { ipKeyGenerator, type Options, rateLimit, type Store } from "express-rate-limit";
import Fastify from "fastify";
import { RateLimiterRes } from "rate-limiter-flexible";
import type { Client } from "../src/index.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit, type RateLimiterRinglimitOptions } from "../src/stores/rate-limiter-flexible.js";
import { TestCluster } from "./support/cluster.js";

const limit = 3;
const hour = 3_600_000;

/** Creates a limiter, and returns a function that reports whether a request from the address is allowed. */
type Create = (client: Client, ip: string) => (() => Promise<boolean>) | Promise<() => Promise<boolean>>;

function express(options: Partial<Options>, adapt = (store: RinglimitStore): Store => store): Create {
  return (client, ip) => {
    const store = adapt(new RinglimitStore({ client, prefix: `${ip}:` }));
    return () =>
      new Promise((resolve, reject) => {
        const handler = () => resolve(false);
        const limiter = rateLimit({ windowMs: hour, legacyHeaders: false, validate: false, store, handler, ...options });
        const next = (error?: unknown) => (error instanceof Error ? reject(error) : resolve(true));
        void limiter(Object.create(request, { ip: { value: ip } }) as Request, Object.create(response) as Response, next);
      });
  };
}

/** Version 6 has no option `limit`. */
function asInVersion6(store: RinglimitStore): Store {
  const init = store.init.bind(store);
  return Object.assign(store, { init: ({ windowMs }: Options) => init({ windowMs, max: limit }) });
}

function fastify(options: RateLimitOptions, route?: RateLimitOptions): Create {
  return async (client, remoteAddress) => {
    const app = Fastify();
    const store = ringlimitStore(client, { prefix: `${remoteAddress}:` });
    await app.register(fastifyRateLimit, { timeWindow: hour, max: limit, store, ...options });
    app.get("/", { config: { rateLimit: route } }, () => "ok");
    return async () => {
      const { statusCode } = await app.inject({ url: "/", remoteAddress });
      assert.ok([200, 403, 429].includes(statusCode), `the status is ${statusCode}`);
      return statusCode === 200;
    };
  };
}

function flexible(options: Partial<RateLimiterRinglimitOptions>): Create {
  return (storeClient, ip) => {
    const limiter = new RateLimiterRinglimit({ storeClient, points: limit, duration: 3600, ...options });
    return () => allowedUnless(RateLimiterRes, limiter.consume(ipKeyGenerator(ip)));
  };
}

/** Shares one count among all routes. */
class OneKeyGuard extends ThrottlerGuard {
  protected override generateKey(_context: object, tracker: string): string {
    return `all-${tracker}`;
  }
}

function nest(throttler: Partial<ThrottlerOptions>, ipv6SubnetPrefix?: number, Guard = ThrottlerGuard): Create {
  return async (client, ip) => {
    const storage = new RinglimitThrottlerStorage(client);
    const throttlers = [{ ttl: hour, limit, ...throttler }];
    const generateKey = Guard === OneKeyGuard ? storage.generateKey : undefined; // must not replace the guard's keys
    const guard = new Guard({ throttlers, ipv6SubnetPrefix, generateKey }, storage, new Reflector());
    await guard.onModuleInit();
    let requests = 0;
    return () => {
      const name = Guard === OneKeyGuard ? `route${requests++}` : "route";
      const handler = Object.defineProperty(() => undefined, "name", { value: name });
      const context = new ExecutionContextHost([{ ip, headers: {} }, { header: () => undefined }], Object, handler);
      return allowedUnless(ThrottlerException, guard.canActivate(context));
    };
  };
}

async function allowedUnless(denial: new () => object, decision: Promise<unknown>): Promise<boolean> {
  try {
    await decision;
    return true;
  } catch (error) {
    if (error instanceof denial) {
      return false;
    }
    throw error;
  }
}

const limiters: Record<string, Create> = {
  "express-rate-limit": express({ limit }),
  "express-rate-limit with a limit from the environment": express({ limit: String(limit) as never }),
  "express-rate-limit with ipv6Subnet 32": express({ limit, ipv6Subnet: 32 }),
  "express-rate-limit without ipv6Subnet": express({ limit, ipv6Subnet: false }),
  "express-rate-limit 6": express({ limit }, asInVersion6),
  "@fastify/rate-limit": fastify({}),
  "@fastify/rate-limit with functions": fastify({ max: () => limit, timeWindow: () => hour }),
  "@fastify/rate-limit with continueExceeding": fastify({ continueExceeding: true }),
  "@fastify/rate-limit with ban": fastify({ ban: 1 }),
  "@fastify/rate-limit with ipv6Subnet 48": fastify({ ipv6Subnet: 48 }),
  "@fastify/rate-limit with a route's group": fastify({ max: 100 }, { max: limit, groupId: "orders" }),
  "rate-limiter-flexible": flexible({}),
  "rate-limiter-flexible with a block": flexible({ blockDuration: 7200 }),
  "rate-limiter-flexible with shareCounters": flexible({ shareCounters: true, blockDuration: 60 }),
  "rate-limiter-flexible without an end": flexible({ duration: 0 }),
  "@nestjs/throttler": nest({}),
  "@nestjs/throttler without a block": nest({ blockDuration: 0 }),
  "@nestjs/throttler with a short block": nest({ blockDuration: hour / 2 }),
  "@nestjs/throttler with ipv6SubnetPrefix 120": nest({}, 120),
  "@nestjs/throttler with a throttler's own keys": nest({ generateKey: (_context, tracker) => btoa(tracker) }),
  "@nestjs/throttler with a custom guard": nest({}, undefined, OneKeyGuard),
};

interface Lookup {
  subject: object;
  state: string;
  limits: { name: string; limit: number; remaining: number }[];
}

async function ask(admin: string, method: string, path: string, body: object): Promise<unknown> {
  const headers = { "Content-Type": "application/json" };
  const reply = await fetch(`http://${admin}${path}`, { method, headers, body: JSON.stringify(body) });
  const answer: unknown = await reply.json();
  assert.ok(reply.ok, JSON.stringify(answer));
  return answer;
}

/** Sends requests until two are denied, resets the visitor, and bans it. A lookup must predict each decision. */
async function assertLookupsAgree(admin: string, ip: string, isAllowed: () => Promise<boolean>): Promise<void> {
  const lookUp = async () => (await ask(admin, "POST", "/v1/lookup", { search: ip })) as Lookup;
  assert.equal(await isAllowed(), true);
  for (let sent = 1; sent <= limit + 1; sent++) {
    const found = await lookUp();
    const counts = found.limits.filter(({ name }) => !/ (block|penalty)$/.test(name));
    const blocks = found.limits.filter((shown) => !counts.includes(shown));
    const message = `after ${sent} requests: ${JSON.stringify(found)}`;
    assert.equal(found.state, sent < limit ? "allowed" : "denied", message);
    assert.ok(counts.every((shown) => shown.limit === limit) && blocks.every((shown) => shown.limit === 1), message);
    if (blocks.length === 0) {
      const remaining = counts.map((shown) => shown.remaining);
      assert.deepEqual(remaining, [Math.max(limit - sent, 0)], message);
    }
    assert.equal(await isAllowed(), sent < limit, message);
  }

  await ask(admin, "POST", "/v1/lookup/reset", { subject: (await lookUp()).subject });
  assert.equal(await isAllowed(), true);
  assert.equal((await lookUp()).state, "allowed");

  await ask(admin, "PUT", `/v1/blocked/ip=${ip}`, {});
  assert.equal((await lookUp()).state, "denied");
  assert.equal(await isAllowed(), false);
}

const cluster = new TestCluster();
before(() => cluster.start([]));
after(() => cluster.stop());

for (const [number, [name, create]] of Object.entries(limiters).entries()) {
  for (const ip of [`198.51.100.${number + 1}`, `3fff:${number + 1}:1:105::7`]) {
    test(`${name}: ${ip}`, async (t) => {
      const client = cluster.client({ namespace: `limiter${number}` });
      t.after(() => client.close());
      await assertLookupsAgree(cluster.nodes[0]?.admin ?? "", ip, await create(client, ip));
    });
  }
}
