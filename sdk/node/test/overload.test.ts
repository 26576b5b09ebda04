import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import type { ServerResponse } from "node:http";
import path from "node:path";
import { json } from "node:stream/consumers";
import { after, before, test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { promisify } from "node:util";
import fastifyRateLimit from "@fastify/rate-limit";
import fastify from "fastify";
import { RateLimiterMemory } from "rate-limiter-flexible";
import { Client, type Decision } from "../src/index.js";
import { ringlimit } from "../src/middleware/fastify.js";
import type { NodeProcess } from "../src/node-process.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../src/stores/fastify-rate-limit.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { freeAddress, startNode } from "./support/cluster.js";
import { eventually } from "./support/processes.js";
import { type Behavior, relay, startProxy } from "./support/proxy.js";

const dayMs = 86_400_000;
let node: NodeProcess;
let nodeAddress: string;

before(async () => {
  node = startNode();
  nodeAddress = await node.ready;
});
after(() => node.stop());

const ignore = () => undefined;
const passProbe = (response: ServerResponse) => void response.end();
const marked = { "Ringlimit-Overloaded": "1" };

function answer(status: number, body: object, headers = {}): Behavior {
  return (response) => void response.writeHead(status, headers).end(JSON.stringify(body));
}

const shed = answer(503, { status: 503 }, marked);

function failingOpen(addresses: string[], timeoutMs = 60_000): Client {
  return new Client({ addresses, namespace: "none", timeoutMs, failOpen: true, onError: ignore });
}

async function clientOf(t: TestContext, behavior: Behavior): Promise<Client> {
  const { address } = await startProxy(t, nodeAddress, behavior);
  return failingOpen([address]);
}

function assertOverloaded({ allowed, error }: Decision): void {
  assert.deepEqual([allowed, error?.overloaded], [false, true], String(error));
}

/** Starts more batches than may run at once, so that some checks expire in the queue. */
async function fillQueue(client: Client): Promise<Decision[]> {
  const checks = [];
  for (let i = 0; i < 50; i++) {
    checks.push(client.check({ key: "queued" }));
    await nextTurn();
  }
  return Promise.all(checks);
}

for (const [name, behavior] of Object.entries({
  "a shed batch": shed,
  "a shed check": answer(200, { verdicts: [{ error: { status: 503 } }] }, marked),
  "a shed check without the header": answer(200, { verdicts: [{ error: { status: 503, overloaded: true } }] }),
})) {
  test(`${name} fails over, but not open`, async (t) => {
    const { address, posts } = await startProxy(t, "", behavior);
    const withDeadNode = failingOpen([address, await freeAddress()]);
    const withIdleNode = failingOpen([address, nodeAddress]);
    for (let i = 0; i < 3; i++) {
      assertOverloaded(await withDeadNode.check({ key: "shed" }));
      assert.equal((await withIdleNode.check({ key: "shed" })).error, undefined);
    }
    assert.equal(withDeadNode.failedOpen, 0);
    assert.ok(posts.length >= 5, "the busy node was avoided");
  });
}

test("a node that is unavailable for another reason fails open", async (t) => {
  const client = await clientOf(t, answer(503, { status: 503, detail: "the node is joining" }));
  assert.equal((await client.check({ key: "joining" })).allowed, true);
  assert.equal(client.failedOpen, 1);
});

test("nothing fails open if a slow node passes its probe, although another node is dead", async (t) => {
  const { address } = await startProxy(t, "", ignore, passProbe);
  const client = failingOpen([address, await freeAddress()], 300);
  assertOverloaded(await client.reserve({ key: "slow" }));
  assertOverloaded(await client.check({ key: "slow" }));
  (await fillQueue(client)).forEach(assertOverloaded);
});

test("a call that a slow node drives to a hung node is no outage", async (t) => {
  const slow = await startProxy(t, "", ignore, passProbe);
  const hung = await startProxy(t, "", ignore);
  const client = failingOpen([hung.address, slow.address], 300); // the first call goes to the second address
  await assert.rejects(client.usage({ key: "driven" }), { overloaded: true });
  assert.equal(hung.posts.length, 1);
});

test("every check of a frozen node fails open, including the first and the queued ones", async (t) => {
  const client = failingOpen([nodeAddress], 300);
  node.signal("SIGSTOP");
  t.after(() => node.signal("SIGCONT"));
  const decisions = await fillQueue(client);
  assert.ok(decisions.every(({ allowed }) => allowed));
  assert.ok(client.failedOpen > 0);
});

test("a short pause does not let a flood pass", async (t) => {
  const { address } = await startProxy(t, "", ignore, ignore);
  const client = failingOpen([address], 100);
  let now = performance.now();
  t.mock.method(performance, "now", () => ++now); // a busy machine must not turn the pause into 2 seconds of silence
  const decisions = await Promise.all(Array.from({ length: 200 }, () => client.check({ key: "crowd" })));
  decisions.forEach(assertOverloaded);
});

test("a node that has answered a probe late is overloaded, not down", async (t) => {
  const probes: ServerResponse[] = [];
  const { address } = await startProxy(t, "", ignore, (response) => void probes.push(response));
  const client = failingOpen([address], 100);
  await eventually("a check fails open", async () => (await client.check({ key: "late" })).allowed);
  await eventually("a check is denied", async () => {
    probes.splice(0).forEach(passProbe);
    return !(await client.check({ key: "late" })).allowed;
  });
});

test("a call that runs out of nodes waits for the probe", async (t) => {
  const { address } = await startProxy(t, "", ignore, ignore);
  const client = failingOpen([await freeAddress(), address], 300);
  await assert.rejects(client.usage({ key: "early" }), { overloaded: false });
});

test("an event loop that is blocked before and after sending fails no check", async (t) => {
  const { address } = await startProxy(t, "", answer(200, { verdicts: [{ allowed: false }] }), passProbe);
  const check = failingOpen([address], 100).check({ key: "blocked" });
  for (let turn = 0; turn < 4; turn++) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120);
    await nextTurn();
  }
  const { allowed, error } = await check;
  assert.deepEqual([allowed, error], [false, undefined]);
});

for (const host of ["127.0.0.1", "localhost"]) {
  test(`a process without descriptors does not fail open for ${host}`, async () => {
    const script = path.join(__dirname, "support/exhausted.js");
    const command = [process.execPath, script, nodeAddress.replace("127.0.0.1", host)];
    const { stdout } = await promisify(execFile)("sh", ["-c", 'ulimit -n 64 && exec "$@"', "sh", ...command]);
    assert.deepEqual(JSON.parse(stdout), { allowed: false, overloaded: true });
  });
}

test("the middleware answers overload with 503", async (t) => {
  const app = fastify().addHook("onRequest", ringlimit(await clientOf(t, shed)));
  const { statusCode, headers } = await app.inject("/");
  assert.deepEqual([statusCode, headers["retry-after"], headers["ringlimit-overloaded"]], [503, "1", "1"]);
});

/** Returns a function that reports whether a limit of 1 allows a key, if the library passes requests after errors. */
type Library = (client: Client) => Promise<(key: string) => Promise<boolean>>;

function expressLibrary(limit: unknown, failOpen = false): Library {
  return (client) => {
    const store = new RinglimitStore({ client, failOpen });
    store.init({ windowMs: dayMs, limit, passOnStoreError: !failOpen });
    return Promise.resolve(async (key) => {
      const hits = await store.increment(key).catch(ignore);
      return hits ? hits.totalHits <= 1 : !failOpen;
    });
  };
}

function fastifyLibrary(continueExceeding: boolean, failOpen = false): Library {
  return async (client) => {
    const app = fastify();
    await app.register(fastifyRateLimit, {
      store: ringlimitStore(client, { failOpen }),
      max: 1,
      timeWindow: dayMs,
      skipOnError: !failOpen,
      continueExceeding,
      keyGenerator: ({ headers }) => String(headers.key),
    });
    app.get("/", () => "ok");
    return async (key) => (await app.inject({ url: "/", headers: { key } })).statusCode === 200;
  };
}

function flexibleLibrary(client: Client): ReturnType<Library> {
  const options = { points: 1, duration: 86_400 };
  const insuranceLimiter = new RateLimiterMemory(options);
  const limiter = new RateLimiterRinglimit({ ...options, storeClient: client, insuranceLimiter });
  return Promise.resolve(async (key) => (await limiter.consume(key).catch(ignore)) !== undefined);
}

function flexibleLibraryPerRequest(storeClient: Client): ReturnType<Library> {
  const options = { points: 1, duration: 86_400 };
  const insuranceLimiter = new RateLimiterMemory(options);
  return Promise.resolve(async (key) => {
    const limiter = new RateLimiterRinglimit({ ...options, storeClient, insuranceLimiter, shareCounters: true });
    return (await limiter.consume(key).catch(ignore)) !== undefined;
  });
}

function flexibleLibraryFailingOpen(storeClient: Client): ReturnType<Library> {
  const limiter = new RateLimiterRinglimit({ points: 1, duration: 86_400, storeClient, failOpen: true });
  return Promise.resolve(async (key) => (await limiter.consume(key).catch(ignore)) !== undefined);
}

/** Reads before it consumes, as the library's recipe for logins does. */
function flexibleLibraryForLogins(storeClient: Client): ReturnType<Library> {
  const limiter = new RateLimiterRinglimit({ points: 1, duration: 86_400, storeClient, failOpen: true });
  async function allows(key: string): Promise<boolean> {
    const result = await limiter.get(key);
    if (result?.remainingPoints === 0) {
      return false;
    }
    await limiter.consume(key);
    return true;
  }
  return Promise.resolve((key) => allows(key).catch(() => false));
}

function nestLibrary(version: 5 | 6): Library {
  return (client) => {
    const storage = new RinglimitThrottlerStorage(client, { failOpen: true });
    return Promise.resolve(async (key) => {
      if (version === 5) {
        return (await storage.increment(key, dayMs)).totalHits <= 1;
      }
      return !(await storage.increment(key, dayMs, 1, dayMs, "default")).isBlocked;
    });
  };
}

/** Answers a batch as a node does if no owner answers in time. */
const lateOwner: Behavior = async (response) => {
  const { checks } = (await json(response.req)) as { checks: unknown[] };
  response.end(JSON.stringify({ verdicts: checks.map(() => ({ allowed: false, reason: "unavailable" })) }));
};

for (const [name, library] of Object.entries({
  "express-rate-limit": expressLibrary(1),
  "express-rate-limit with a limit function": expressLibrary(() => 1),
  "@fastify/rate-limit": fastifyLibrary(false),
  "@fastify/rate-limit with continueExceeding": fastifyLibrary(true),
  "rate-limiter-flexible with an insurance limiter": flexibleLibrary,
  "rate-limiter-flexible with a limiter for each request": flexibleLibraryPerRequest,
  "express-rate-limit with failOpen": expressLibrary(1, true),
  "@fastify/rate-limit with failOpen": fastifyLibrary(false, true),
  "@fastify/rate-limit with failOpen and continueExceeding": fastifyLibrary(true, true),
  "rate-limiter-flexible with failOpen": flexibleLibraryFailingOpen,
  "rate-limiter-flexible's get with failOpen": flexibleLibraryForLogins,
  "@nestjs/throttler 5 with failOpen": nestLibrary(5),
  "@nestjs/throttler 6 with failOpen": nestLibrary(6),
})) {
  test(`${name} denies during overload`, async (t) => {
    const allows = await library(await clientOf(t, shed));
    assert.equal(await allows(name), false);
  });

  test(`${name} keeps a key denied while its owner is late, but not while the cluster is down`, async (t) => {
    let behavior = relay;
    const allows = await library(await clientOf(t, (response, forward) => behavior(response, forward)));
    assert.equal(await allows(name), true);
    behavior = lateOwner;
    assert.deepEqual([await allows(name), await allows("other")], [false, true]);
    behavior = (response) => void response.destroy();
    assert.equal(await allows(name), true);
  });
}

test("taking back a request that was never counted earns no quota", async (t) => {
  let behavior = relay;
  const store = new RinglimitStore({ client: await clientOf(t, (response, forward) => behavior(response, forward)) });
  store.init({ windowMs: dayMs, limit: 1, passOnStoreError: true });
  await store.increment("undo");
  for (behavior of [shed, answer(200, { verdicts: [{ allowed: false, reason: "unavailable" }] }), relay]) {
    await store.increment("undo");
    behavior = relay;
    await store.decrement("undo"); // as skipFailedRequests does
    assert.equal((await store.get("undo"))?.totalHits, 1);
  }
});

test("taking back a request that has failed open earns no quota", async (t) => {
  let behavior = relay;
  const client = await clientOf(t, (response, forward) => behavior(response, forward));
  const store = new RinglimitStore({ client, failOpen: true });
  store.init({ windowMs: dayMs, limit: 5 });
  await store.increment("open");
  behavior = lateOwner;
  await store.increment("open");
  behavior = relay;
  await store.decrement("open");
  assert.equal((await store.get("open"))?.totalHits, 1);
});

test("failedOpen counts each request that a store allows, and no failure that a store throws", async () => {
  const client = failingOpen([await freeAddress()]);
  await assert.rejects(new RinglimitThrottlerStorage(client).increment("down", dayMs, 1, dayMs), { code: "unavailable" });
  assert.equal(client.failedOpen, 0);
  await new RinglimitThrottlerStorage(client, { prefix: "open:", failOpen: "true" }).increment("down", dayMs, 1, dayMs);
  assert.equal(client.failedOpen, 1);
});

test("a failed reset is thrown, or with failOpen reported", async () => {
  for (const failOpen of [false, true]) {
    const errors: Error[] = [];
    const client = new Client({ addresses: [await freeAddress()], namespace: "none", onError: (error) => errors.push(error) });
    const store = new RinglimitStore({ client, failOpen });
    store.init({ windowMs: dayMs });
    const resets = [
      () => store.resetKey("alice"),
      () => new RinglimitThrottlerStorage(client, { failOpen }).reset("alice"),
      () => new RateLimiterRinglimit({ points: 1, duration: 1, storeClient: client, failOpen }).delete("alice"),
    ];
    for (const reset of resets) {
      errors.length = 0;
      if (failOpen) {
        await reset();
        assert.notEqual(errors.length, 0);
      } else {
        await assert.rejects(reset(), { code: "unavailable" });
      }
    }
  }
});

test("an invalid call of a store does not fail open", async (t) => {
  const storage = new RinglimitThrottlerStorage(await clientOf(t, answer(400, { status: 400 })), { failOpen: true });
  await assert.rejects(storage.increment("invalid", dayMs, 1, dayMs), { code: "invalid" });
});

test("rate-limiter-flexible denies during overload, and does not use its insurance limiter", async (t) => {
  const options = { points: 2, duration: 60 };
  const storeClient = await clientOf(t, shed);
  for (const insuranceLimiter of [undefined, new RateLimiterMemory(options)]) {
    const limiter = new RateLimiterRinglimit({ ...options, storeClient, keyPrefix: "api", insuranceLimiter, blockDuration: 600 });
    await assert.rejects(limiter.consume("alice"), { remainingPoints: 0, msBeforeNext: 1000 });
    await assert.rejects(limiter.get("alice"), { overloaded: true });
  }
});

test("limiters with different points agree on a shared count while its owner is late", async (t) => {
  let behavior = relay;
  const storeClient = await clientOf(t, (response, forward) => behavior(response, forward));
  function limiterWith(points: number): RateLimiterRinglimit {
    const options = { points, duration: 3600, keyPrefix: "plans" };
    const insuranceLimiter = new RateLimiterMemory(options);
    return new RateLimiterRinglimit({ ...options, storeClient, insuranceLimiter, shareCounters: true });
  }
  const small = limiterWith(1);
  const large = limiterWith(10);
  for (const key of ["deleted", "rewarded", "used twice"]) {
    await small.consume(key);
  }
  await large.delete("deleted");
  await large.reward("rewarded");
  await large.consume("used twice");
  await large.consume("used up", 10);
  await large.block("blocked by large", 600);
  await assert.rejects(small.consume("blocked by large"));
  await small.block("blocked by small", 600);
  await small.set("set to two", 2, 7200);
  await small.block("unblocked", 600);
  await large.set("unblocked", 0, 600);

  behavior = lateOwner;
  await assert.doesNotReject(small.consume("deleted"));
  await assert.doesNotReject(small.consume("rewarded"));
  await assert.doesNotReject(large.consume("used twice"));
  await assert.rejects(small.consume("used twice"), { consumedPoints: 3 });
  await assert.rejects(small.consume("used up"), { consumedPoints: 11 });
  await assert.rejects(small.consume("set to two"), { consumedPoints: 3 });
  await assert.doesNotReject(large.consume("set to two"));
  for (const key of ["blocked by large", "blocked by small"]) {
    await assert.rejects(large.consume(key), { remainingPoints: 0 }, key);
  }
  await assert.doesNotReject(small.consume("unblocked"));
});
