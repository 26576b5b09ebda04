import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Client, type Decision, DeniedError, RinglimitError, type WaitOptions } from "../src/index.js";
import { TestLimiter } from "../src/testing.js";
import { Waiter } from "../src/wait.js";

const allowed = { allowed: true };
const denied = (retryAfterMs: number): Decision => ({ allowed: false, retryAfterMs });

/** Waits in virtual time, with half of the possible jitter. It returns the pauses and the outcome. */
async function play(t: TestContext, decisions: Decision[], options: WaitOptions = {}) {
  const pauses: number[] = [];
  t.mock.method(Math, "random", () => 0.5);
  const startTimer = (wake: () => void, ms: number): undefined => {
    pauses.push(ms);
    queueMicrotask(wake);
  };
  const waiter = new Waiter(undefined, () => pauses.reduce((sum, ms) => sum + ms, 0), startTimer);
  const check = () => Promise.resolve(decisions.shift() ?? assert.fail("too many checks"));
  const peek = () => Promise.resolve(allowed);
  const outcome = await waiter.wait({ check, peek }, options).catch((error: unknown) => error);
  t.mock.restoreAll();
  return { pauses, outcome };
}

test("the jitter doubles with each denial, up to 10 seconds", async (t) => {
  const result = await play(t, [denied(4000), denied(4000), denied(4000), allowed]);
  assert.deepEqual(result, { pauses: [6000, 8000, 9000], outcome: allowed });
});

test("a request polls for a slot, and waits for a block to end", async (t) => {
  const inUse = Array<Decision>(5).fill({ allowed: false, reason: "in_use" });
  assert.deepEqual((await play(t, [...inUse, allowed])).pauses, [150, 300, 600, 1200, 1500]);
  assert.deepEqual((await play(t, [{ ...denied(100), reason: "blocked" }, allowed])).pauses, [150]);
});

test("a pause can be longer than the longest timer", async (t) => {
  assert.deepEqual((await play(t, [denied(2 ** 31), allowed])).pauses, [2 ** 31 - 1, 5001]);
});

test("a denial is thrown at once if waiting cannot help", async (t) => {
  const reasons = ["cost_exceeds_limit", "missing_dimension", "unavailable", "blocked"] as const;
  for (const decision of [...reasons.map((reason) => ({ allowed: false, reason })), denied(1000)]) {
    const result = await play(t, [decision], { maxWaitMs: 1000 });
    assert.deepEqual(result, { pauses: [], outcome: new DeniedError(decision) });
  }
});

test("maxWaitMs shortens the jitter, and refuses a late turn", async (t) => {
  assert.deepEqual((await play(t, [denied(800), allowed], { maxWaitMs: 1000 })).pauses, [850]);
  assert.deepEqual((await play(t, [{ allowed: true, delayMs: 700 }], { maxWaitMs: 1000 })).pauses, [700]);
  const { outcome } = await play(t, [{ allowed: true, delayMs: 1001 }], { maxWaitMs: 1000 });
  assert.ok(outcome instanceof RinglimitError && outcome.code === "timeout" && outcome.mayHaveCounted);
  assert.match(String((await play(t, [], { maxWaitMs: NaN })).outcome), /maxWaitMs/);
});

test("a later caller gets the turn of a caller that has given up", async () => {
  const pauses: number[] = [];
  const waiter = new Waiter(
    undefined,
    () => 0,
    (wake, ms): undefined => {
      pauses.push(ms);
      queueMicrotask(wake);
    },
  );
  let delayMs = 1000;
  const peek = () => Promise.resolve<Decision>({ allowed: true, source: "owner", delayMs });
  const check = () => peek().finally(() => (delayMs += 1000));
  const checker = { check, peek, name: () => "mailer" };
  const job = new AbortController();
  const canceled = waiter.wait(checker, { signal: job.signal });
  job.abort();
  await assert.rejects(canceled);
  await waiter.wait(checker, {});
  await waiter.wait(checker, {});
  assert.deepEqual(pauses, [1000, 2000]);
});

test("75 callers a second with a deadline use all turns of a limit of 50", async () => {
  const roundTripMs = 20;
  let nextTurn = 0;
  let passed = 0;
  for (let i = 0; i < 750; i++) {
    const arrival = (i * 1000) / 75;
    let now = arrival;
    const ask = (turnMs: number) => {
      const delayMs = Math.max(nextTurn - arrival, 0);
      nextTurn = arrival + delayMs + turnMs;
      now += roundTripMs;
      return Promise.resolve({ allowed: true, delayMs });
    };
    const startTimer = (wake: () => void): undefined => {
      queueMicrotask(wake);
    };
    const waiter = new Waiter(undefined, () => now, startTimer);
    const checker = { check: () => ask(20), peek: () => ask(0) };
    const decision = await waiter.wait(checker, { maxWaitMs: 1000 }).catch(() => undefined);
    passed += decision && i >= 375 ? 1 : 0;
  }
  assert.ok(passed >= 248 && passed <= 252, `${passed} of 250 turns were used`);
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

test("at most 256 retries wait at once, and a wait that ends gives its retry back", async () => {
  const waiter = new Waiter(undefined, () => 0);
  for (let round = 0; round < 2; round++) {
    const controllers = Array.from({ length: 300 }, () => new AbortController());
    const check = () => Promise.resolve(denied(60_000));
    const waits = controllers.map(({ signal }) =>
      waiter.wait({ check, peek: check }, { signal }).catch((error: unknown) => error),
    );
    await new Promise(setImmediate);
    controllers.forEach((controller) => controller.abort("aborted"));
    assert.equal((await Promise.all(waits)).filter((outcome) => outcome === "aborted").length, 256);
  }
});

test("retryReserve lets more calls wait at once", async (t) => {
  const addresses = "127.0.0.1:7700";
  for (const retryReserve of ["1000", Infinity]) {
    const client = new Client({ addresses, retryReserve });
    t.mock.method(client, "check", () => Promise.resolve(denied(60_000)));
    const waits = Array.from({ length: 900 }, () => assert.rejects(client.wait({ key: "alice" }), { code: "closed" }));
    setImmediate(() => client.close());
    await Promise.all(waits);
  }
  for (const retryReserve of [0, -1, NaN, "many"]) {
    assert.throws(() => new Client({ addresses, retryReserve }), { code: "invalid", field: "retryReserve" });
  }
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
