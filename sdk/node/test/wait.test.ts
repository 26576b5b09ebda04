import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Encoder } from "../src/encoder.js";
import { Client, type Decision, DeniedError, RinglimitError, type WaitOptions } from "../src/index.js";
import { TestLimiter } from "../src/testing.js";
import { concurrencyRuleOf } from "../src/wait/pace.js";
import { Waiter } from "../src/wait/waiter.js";
import { ModelCounter, ModelWorker } from "./support/limit-model.js";
import { VirtualTime } from "./support/virtual-time.js";

const allowed = { allowed: true };
const denied = (retryAfterMs: number): Decision => ({ allowed: false, retryAfterMs });

/** Waits in virtual time, with half of the possible jitter. It returns the pauses and the outcome. */
async function play(t: TestContext, decisions: Decision[], options: WaitOptions = {}) {
  const pauses: number[] = [];
  t.mock.method(Math, "random", () => 0.5);
  const time = new VirtualTime();
  const startTimer = (fire: () => void, ms: number) => {
    pauses.push(ms);
    return time.startTimer(fire, ms);
  };
  const waiter = new Waiter(new Encoder(""), assert.ifError, { now: time.now, startTimer });
  const check = () => Promise.resolve(decisions.shift() ?? assert.fail("too many checks"));
  const caller = { request: { key: "alice" }, holds: false, check, peek: () => Promise.resolve(allowed) };
  const outcome = await time.run(waiter.wait(caller, options)).catch((error: unknown) => error);
  t.mock.restoreAll();
  return { pauses, outcome };
}

test("the jitter of a caller that waits alone doubles with each denial, up to 10 seconds", async (t) => {
  const result = await play(t, [...Array<Decision>(9).fill(denied(4000)), allowed]);
  assert.deepEqual(result, { pauses: [4050, 4100, 4200, 4400, 4800, 5600, 7200, 9000, 9000], outcome: allowed });
});

test("a request polls for a slot, and waits for a block to end", async (t) => {
  const inUse = Array<Decision>(5).fill({ allowed: false, reason: "in_use" });
  assert.deepEqual((await play(t, [...inUse, allowed])).pauses, [63, 125, 250, 250, 250]);
  assert.deepEqual((await play(t, [{ ...denied(100), reason: "blocked" }, allowed])).pauses, [105]);
});

test("a pause can be longer than the longest timer", async (t) => {
  assert.deepEqual((await play(t, [denied(2 ** 31), allowed])).pauses, [2 ** 31 - 1, 51]);
});

test("a denial is final if waiting cannot help", async (t) => {
  const reasons = ["cost_exceeds_limit", "missing_dimension", "unavailable", "blocked"] as const;
  for (const decision of [...reasons.map((reason) => ({ allowed: false, reason })), denied(1000)]) {
    const result = await play(t, [decision], { maxWaitMs: 1000 });
    assert.deepEqual(result, { pauses: [], outcome: decision });
  }
});

test("maxWaitMs shortens the jitter, and refuses a late turn", async (t) => {
  assert.deepEqual((await play(t, [denied(960), allowed], { maxWaitMs: 1000 })).pauses, [970]);
  assert.deepEqual((await play(t, [{ allowed: true, delayMs: 700 }], { maxWaitMs: 1000 })).pauses, [700]);
  const { outcome } = await play(t, [{ allowed: true, delayMs: 1001 }], { maxWaitMs: 1000 });
  assert.ok(outcome instanceof RinglimitError && outcome.code === "timeout" && outcome.mayHaveCounted);
  assert.match(String((await play(t, [], { maxWaitMs: NaN })).outcome), /maxWaitMs/);
});

test("a later caller gets the turn of a caller that has given up", async () => {
  const time = new VirtualTime();
  const worker = new ModelWorker(new ModelCounter({ algorithm: "leaky_bucket", limit: 1, window_ms: 1000, burst: 5 }, time));
  await worker.wait();
  const job = new AbortController();
  const canceled = worker.wait({ signal: job.signal });
  job.abort();
  await assert.rejects(canceled);
  const servedAt = () => worker.wait().then(time.now);
  assert.deepEqual(await time.run(Promise.all([servedAt(), servedAt()])), [1000, 2000]);
});

test("75 callers a second with a deadline use all turns of a limit of 50", async () => {
  for (const isRule of [false, true]) {
    const time = new VirtualTime();
    const counter = new ModelCounter({ algorithm: "leaky_bucket", limit: 50, window_ms: 1000, burst: 1000 }, time);
    const worker = new ModelWorker(counter, { isRule, oneWayMs: 10 });
    const passes = Array.from({ length: 750 }, async (_, i) => {
      await time.sleep((i * 1000) / 75);
      return worker.wait({ maxWaitMs: 1000 }).then(({ allowed }) => allowed, () => false);
    });
    const passed = (await time.run(Promise.all(passes))).slice(375).filter(Boolean).length;
    assert.ok(passed >= 248 && passed <= 252, `${passed} of 250 turns were used`);
  }
});

test("a turn that is too late for maxWaitMs is left to other callers", async (t) => {
  const limiter = await TestLimiter.start();
  t.after(() => limiter.stop());
  const client = limiter.client();
  const limit = { name: "paced", algorithm: "leaky_bucket", limit: 1, window: "1h", burst: 5 } as const;
  const request = { key: "alice", limit };
  await client.wait(request, { maxWaitMs: 0 });
  await assert.rejects(client.wait(request, { maxWaitMs: 60_000 }), { code: "timeout", mayHaveCounted: false });
  assert.equal((await client.peek(request)).remaining, 5);
});

test("a long line drops no call", async (t) => {
  const client = new Client({ addresses: "127.0.0.1:7700" });
  t.mock.method(client, "check", () => Promise.resolve(denied(60_000)));
  const waits = Array.from({ length: 900 }, () => assert.rejects(client.wait({ key: "alice" }), { code: "closed" }));
  setImmediate(() => client.close());
  await Promise.all(waits);
});

test("callers get through a real limit, and closing the client ends a wait", async (t) => {
  const limiter = await TestLimiter.start();
  t.after(() => limiter.stop());
  const client = limiter.client();
  t.mock.timers.enable({ apis: ["setTimeout"] }); // the node runs in real time, so the pauses must too
  for (const algorithm of ["sliding_window_log", "leaky_bucket"] as const) {
    const request = { key: "alice", limit: { name: "fast", algorithm, limit: 2, window: "50ms" } };
    const decisions = await Promise.all(Array.from({ length: 6 }, () => client.wait(request)));
    assert.ok(decisions.every((decision) => decision.allowed && !decision.delayMs));
  }
  const request = { key: "alice", limit: { name: "slow", algorithm: "token_bucket", limit: 1, window: "1h" } } as const;
  await client.wait(request);
  await assert.rejects(client.wait(request, { maxWaitMs: 60_000 }), DeniedError);
  const closed = assert.rejects(client.wait(request), { code: "closed" });
  await client.peek(request);
  client.close();
  await closed;
});

test("an answer from a lease is not taken for a concurrency rule", () => {
  const untouched = (limit: number): Decision => ({ allowed: true, source: "owner", rule: "r", limit, remaining: limit });
  assert.equal(concurrencyRuleOf(untouched(399)), "r");
  assert.equal(concurrencyRuleOf(untouched(400)), undefined);
});
