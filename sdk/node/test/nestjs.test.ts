import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Reflector } from "@nestjs/core";
import { ExecutionContextHost } from "@nestjs/core/helpers/execution-context-host.js";
import { ThrottlerException, ThrottlerGuard, type ThrottlerOptions } from "@nestjs/throttler";
import { type Client, RinglimitError } from "../src/index.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { TestLimiter } from "../src/testing.js";
import { eventually } from "./support/processes.js";

const hour = 3_600_000;
let limiter: TestLimiter;

before(async () => {
  limiter = await TestLimiter.start();
});

after(() => limiter.stop());

/** Passes one request through the library's guard, as a new worker would. */
async function send(ip: string, throttlers: ThrottlerOptions[], client: Client = limiter.client()) {
  const guard = new ThrottlerGuard({ throttlers }, new RinglimitThrottlerStorage(client), new Reflector());
  await guard.onModuleInit();
  const headers: Record<string, number> = {};
  const response = { header: (name: string, value: number) => (headers[name] = value) };
  const context = new ExecutionContextHost([{ ip, headers: {} }, response], Object, send);
  const allowed = await guard.canActivate(context).catch((error: unknown) => {
    if (error instanceof ThrottlerException) {
      return false;
    }
    throw error;
  });
  client.close();
  return { allowed, headers };
}

function assertAbout(seconds: number | undefined, ms: number): void {
  assert.ok(seconds !== undefined && seconds <= ms / 1000 && seconds > ms / 1000 - 120, `${seconds} s is not ${ms} ms`);
}

test("concurrent workers allow exactly the limit, and do not lengthen the block", async () => {
  const throttlers = [{ ttl: hour, limit: 10, blockDuration: 5 * hour }];
  const answers = await Promise.all(Array.from({ length: 40 }, () => send("concurrent", throttlers)));
  const denials = answers.filter(({ allowed }) => !allowed);
  assert.equal(denials.length, 30);
  for (const { headers } of denials) {
    assertAbout(headers["Retry-After"], 5 * hour);
  }
});

test("concurrent requests get nothing extra while a short block clears the count", async () => {
  const work = async () => {
    const storage = new RinglimitThrottlerStorage(limiter.client());
    let allowed = 0;
    for (let i = 0; i < 5; i++) {
      allowed += (await storage.increment("clearing", 5 * hour, 10, hour)).isBlocked ? 0 : 1;
    }
    return allowed;
  };
  const counts = await Promise.all(Array.from({ length: 8 }, work));
  assert.ok(counts.reduce((sum, count) => sum + count) <= 10, String(counts));
});

test("requests that lose the race for the last place do not count", async () => {
  const storage = new RinglimitThrottlerStorage(limiter.client());
  const records = await Promise.all(Array.from({ length: 300 }, () => storage.increment("race", hour, 3, 0)));
  assert.equal(records.filter(({ isBlocked }) => !isBlocked).length, 3);
  assert.equal((await storage.increment("race", hour, 4, 0)).totalHits, 4);
});

test("every user may have another limit and ttl", async () => {
  const storage = new RinglimitThrottlerStorage(limiter.client());
  const calls = Array.from({ length: 1100 }, (_, i) => storage.increment(`user-${i}`, hour + 1000 * i, 1 + i, 0));
  assert.ok((await Promise.all(calls)).every(({ totalHits }) => totalHits === 1));
});

test("a block outlasts its window, and ends", async () => {
  const long = [{ ttl: 20, limit: 1, blockDuration: hour }];
  await eventually("the client is blocked", async () => {
    const answers = await Promise.all([send("long", long), send("long", long)]);
    return answers.some(({ allowed }) => !allowed);
  });
  const storage = new RinglimitThrottlerStorage(limiter.client());
  await new Promise((resolve) => setTimeout(resolve, 40));
  assert.equal((await send("long", long)).allowed, false);

  assert.equal((await storage.increment("short", hour, 0, 20)).isBlocked, true);
  await eventually("the block ends", async () => !(await storage.increment("short", hour, 1e6, 20)).isBlocked);
});

test("each throttler counts on its own, even with the same key and window", async () => {
  const shared = { ttl: hour, generateKey: () => "shared" };
  const throttlers = [
    { name: "wide", limit: 5, ...shared },
    { name: "narrow", limit: 1, ...shared },
  ];
  const first = await send("several", throttlers);
  assert.deepEqual([first.allowed, first.headers["X-RateLimit-Remaining-narrow"]], [true, 0]);
  const second = await send("several", throttlers);
  assert.deepEqual([second.allowed, second.headers["X-RateLimit-Remaining-wide"]], [false, 3]);
  assertAbout(second.headers["Retry-After-narrow"], hour);
});

test("without a block, a denial lasts until the window ends", async () => {
  const throttlers = [{ ttl: hour, limit: 1, blockDuration: 0 }];
  assert.equal((await send("unblocked", throttlers)).allowed, true);
  assertAbout((await send("unblocked", throttlers)).headers["Retry-After"], hour);
});

test("a ttl that changes with each call keeps one count", async () => {
  const storage = new RinglimitThrottlerStorage(limiter.client());
  const calls = Array.from({ length: 1100 }, (_, i) => storage.increment("midnight", hour - i, 3, hour - i));
  assert.equal((await Promise.all(calls)).filter(({ isBlocked }) => !isBlocked).length, 3);
});

test("the store accepts the arguments of version 5", async () => {
  const storage = new RinglimitThrottlerStorage(limiter.client());
  await storage.increment("five", hour);
  const { totalHits, timeToExpire } = await storage.increment("five", hour);
  assert.equal(totalHits, 2);
  assertAbout(timeToExpire, hour);
});

test("options may be strings, and a missing one is an error instead of no limit", async () => {
  const storage = new RinglimitThrottlerStorage(limiter.client());
  const increment = (options: object) => {
    const { ttl, limit, blockDuration } = { ttl: hour, limit: 1, blockDuration: hour, ...options };
    return storage.increment("options", ttl, limit, blockDuration, "default");
  };
  const strings = { ttl: String(hour), limit: "1", blockDuration: "0" };
  assert.equal((await increment(strings)).isBlocked, false);
  assert.equal((await increment(strings)).isBlocked, true);
  for (const field of ["ttl", "limit"]) {
    for (const value of [undefined, null, "", NaN, "many"]) {
      await assert.rejects(increment({ [field]: value }), { code: "invalid", field });
    }
  }
  await assert.rejects(increment({ blockDuration: NaN }), { code: "invalid", field: "blockDuration" });
});

test("the store refuses anything but a client at start-up", () => {
  assert.throws(() => new RinglimitThrottlerStorage({ client: limiter.client() } as never), { field: "client" });
});

test("the store refuses a version that gives ttl in seconds", (t) => {
  const file = require.resolve("../src/stores/nestjs-throttler.js");
  const library = require.cache[require.resolve("@nestjs/throttler")] ?? assert.fail();
  const current: unknown = library.exports;
  t.after(() => (library.exports = current));
  library.exports = { ThrottlerGuard };
  Reflect.deleteProperty(require.cache, file);
  const store = module.require(file) as { RinglimitThrottlerStorage: typeof RinglimitThrottlerStorage };
  assert.throws(() => new store.RinglimitThrottlerStorage(limiter.client()), /5 or later/);
});

test("a failure is thrown despite the client's failOpen, and overload is a short denial", async (t) => {
  const throttlers = [{ ttl: hour, limit: 1 }];
  const closed = limiter.client({ failOpen: true, onError: () => undefined });
  closed.close();
  await assert.rejects(send("failed", throttlers, closed), { code: "closed" });

  const overloaded = limiter.client();
  const error = new RinglimitError("unavailable", "shed", { overloaded: true });
  t.mock.method(overloaded, "peek", () => Promise.resolve({ allowed: false, reason: "unavailable", error }));
  assert.deepEqual(await send("shed", throttlers, overloaded), { allowed: false, headers: { "Retry-After": 1 } });
});
