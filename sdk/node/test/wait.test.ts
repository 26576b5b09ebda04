// Tests the client's loop in virtual time, against scripted nodes.
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { Encoder } from "../src/encoder.js";
import { type Decision, RinglimitError, type WaitOptions } from "../src/index.js";
import { Throttle } from "../src/throttle.js";
import type { Caller } from "../src/wait/caller.js";
import { Waiter } from "../src/wait/waiter.js";
import { wishOf } from "../src/wait/wish.js";
import type { WireAnswer } from "../src/wire.js";
import { VirtualTime } from "./support/virtual-time.js";

const limit = { name: "calls", limit: 10, window: "1s" };
const allowed: WireAnswer = { allowed: true };
const again: WireAnswer = { allowed: false, ticket: "t", retry_in_ms: 500 };

type Script = (caller: Caller, time: VirtualTime) => WireAnswer | Promise<WireAnswer>;

function start(script: Script, mayOpen = true) {
  const time = new VirtualTime();
  const requests: { at: number; isOpen: boolean; ticket?: string }[] = [];
  const costs: unknown[] = [];
  const ask = async (caller: Caller, isOpen: boolean) => {
    requests.push({ at: time.now(), isOpen, ticket: caller.ticket });
    caller.isAsking = true;
    return script(caller, time);
  };
  const parts = {
    asker: { mayOpen, ask, close: () => undefined },
    timeoutMs: 1000,
    holdCalls: { renew: () => Promise.resolve(true), settle: (_: string, cost?: number) => Promise.resolve(costs.push(cost)) },
    decideAfter: (error: unknown): Decision => ({ allowed: false, reason: "unavailable", error: error as RinglimitError }),
    report: assert.ifError,
  };
  const waiter = new Waiter(parts, time);
  const wait = (options: WaitOptions = {}, cost?: number) => waiter.wait(wishOf(new Encoder(""), { key: "k", limit, cost }, false), options);
  const timed = (options?: WaitOptions, cost?: number) => wait(options, cost).then((decision) => [decision.allowed, time.now()]);
  return { time, requests, costs, waiter, wait, timed };
}

function inTurn(...answers: WireAnswer[]): Script {
  return () => answers.shift() ?? assert.fail("too many requests");
}

/** A node that allows ten calls in each second. */
function window(): Script {
  const used: number[] = [];
  return ({ leftMs }, time) => {
    const second = Math.floor(time.now() / 1000);
    used[second] = (used[second] ?? 0) + 1;
    const ms = 1000 - (time.now() % 1000);
    const pace = { unit_ms: 100, burst: 10 };
    return used[second] <= 10 ? allowed : { ...again, retry_after_ms: ms, retry_in_ms: ms, final: ms > leftMs, pace };
  };
}

function times<Item>(count: number, make: (i: number) => Item): Item[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

test("a denied caller opens a request with its ticket, and so does the next caller of its line", async () => {
  const { time, requests, wait } = start(inTurn(again, again, allowed, allowed, allowed));
  await time.run(Promise.all(times(3, () => wait())));
  assert.deepEqual(requests, [
    { at: 0, isOpen: false, ticket: undefined },
    { at: 0, isOpen: true, ticket: "t" },
    { at: 500, isOpen: true, ticket: "t" },
    { at: 500, isOpen: true, ticket: undefined },
    { at: 500, isOpen: false, ticket: undefined },
  ]);
});

test("without an open request, a caller asks again when the node says, or when its line frees a slot", async () => {
  const { time, requests, wait } = start(inTurn({ allowed: true, hold: "h" }, again, again, allowed), false);
  const { hold } = await wait();
  time.startTimer(() => void hold?.settle(), 700);
  await time.run(wait());
  assert.deepEqual(requests.map(({ at }) => at), [0, 0, 500, 700]);
});

test("as many callers ask at once as the node says", async () => {
  const { time, timed } = start((_, clock) => clock.sleep(10).then(() => ({ allowed: true, width: 4 })));
  const results = await time.run(Promise.all(times(9, () => timed())));
  assert.deepEqual(results.map(([, at]) => at), [10, 20, 20, 20, 20, 30, 30, 30, 30]);
});

test("a late answer does not widen a line that has been narrowed", async () => {
  const answers = [[10, 2], [30, 32], [10, 1]];
  const { time, timed } = start((_, clock) => {
    const [ms = 100, width = 1] = answers.shift() ?? [];
    return clock.sleep(ms).then(() => ({ allowed: true, width }));
  });
  const results = await time.run(Promise.all(times(5, () => timed())));
  assert.deepEqual(results.map(([, at]) => at), [10, 40, 20, 140, 240]);
});

test("the time for which a node has kept a request open drops nobody", async () => {
  const kept = { ...again, retry_after_ms: 2000, retry_in_ms: 0, pace: { unit_ms: 1, burst: 10 } };
  const { time, timed } = start((_, clock) => (clock.now() < 2000 ? clock.sleep(2000).then(() => kept) : allowed));
  assert.deepEqual(await time.run(Promise.all([timed(), timed({ maxWaitMs: 2500 })])), [[true, 2000], [true, 2000]]);
});

test("only callers without enough time are dropped, and most of them at once", async () => {
  const { time, timed } = start(window());
  const results = await time.run(Promise.all([...times(200, () => timed({ maxWaitMs: 4500 })), timed({ maxWaitMs: 5500 })]));
  assert.deepEqual(results.slice(0, 50), times(50, (i) => [true, Math.floor(i / 10) * 1000]));
  assert.ok(results.slice(50, 60).every(([isAllowed]) => !isAllowed));
  assert.deepEqual(results.slice(60), [...times(140, () => [false, 0]), [true, 5000]]);
});

test("a batch without time to wait passes if the limit has room for it", async () => {
  const script = window();
  const { time, wait } = start((caller, clock) => clock.sleep(1).then(() => script(caller, clock)));
  const decisions = await time.run(Promise.all(times(15, () => wait({ maxWaitMs: 0 }))));
  assert.equal(decisions.filter((decision) => decision.allowed).length, 10);
});

test("a free call, an oversized call and a call with priority do not line up behind other calls", async () => {
  const { time, timed, wait, waiter } = start(({ wish, priority }) => (wish.leastUnits === 1 && !priority ? again : allowed));
  const first = assert.rejects(wait(), { code: "closed" });
  const results = await time.run(Promise.all([timed({}, 0), timed({}, 11), timed({ priority: 1 })]));
  assert.deepEqual(results, times(3, () => [true, 0]));
  waiter.close();
  await first;
  await assert.rejects(wait(), { code: "closed" });
});

test("callers sit out a failure for as long as they have time, unless a node refuses the client", async () => {
  for (const [code, want] of [["unavailable", true], ["lost", true], ["timeout", true], ["rejected", false]] as const) {
    const { time, timed, requests } = start((_, { now }) => (now() < 60_000 ? Promise.reject(new RinglimitError(code, "")) : allowed));
    const [first, hasty, last] = await time.run(Promise.all([timed(), timed({ maxWaitMs: 5000 }), timed({ maxWaitMs: 61_000 })]));
    assert.deepEqual([first[0], hasty, last[0]], [want, [false, want ? 5000 : 0], want]);
    assert.ok(requests.length < 130);
  }
});

test("thousands of callers share one listener on their signal, and leave nothing behind", async () => {
  const { time, wait, requests } = start(() => again);
  const job = new AbortController();
  const waits = Promise.allSettled(times(5000, () => wait({ signal: job.signal })));
  await time.run(time.sleep(1));
  assert.deepEqual([getEventListeners(job.signal, "abort").length, time.timers], [1, 1]);
  job.abort();
  assert.ok((await waits).every(({ status }) => status === "rejected"));
  assert.deepEqual([getEventListeners(job.signal, "abort").length, time.timers, requests.length], [0, 0, 3]);
});

test("a caller that gives up during its request or its delay gives its holds back", async () => {
  for (const abortAt of [5, 30]) {
    const { time, wait, costs } = start((_, clock) => clock.sleep(10).then(() => ({ allowed: true, hold: "h", slots_hold: "s", delay_ms: 40 })));
    const job = new AbortController();
    time.startTimer(() => job.abort(), abortAt);
    await assert.rejects(time.run(wait({ signal: job.signal })), { name: "AbortError" });
    await time.run(time.sleep(100));
    assert.deepEqual(costs, [0, 0]);
  }
});

test("a caller that gives up between two requests withdraws its claims", async () => {
  const timesLeft: number[] = [];
  const { time, wait, requests } = start(({ leftMs }) => (timesLeft.push(leftMs), again), false);
  const job = new AbortController();
  time.startTimer(() => job.abort(), 100);
  await assert.rejects(time.run(wait({ signal: job.signal })), { name: "AbortError" });
  await time.run(time.sleep(5000));
  assert.deepEqual([timesLeft, requests[1]], [[Infinity, 0], { at: 100, isOpen: false, ticket: "t" }]);
});

test("invalid options are refused", async () => {
  const { wait } = start(inTurn());
  await assert.rejects(wait({ maxWaitMs: NaN }), { code: "invalid", field: "maxWaitMs" });
  await assert.rejects(wait({ priority: 0.5 }), { code: "invalid", field: "priority" });
});

for (const perSecond of [100, 2000]) {
  test(`a throttle gets 6,000 calls through nodes that answer ${perSecond} per second, with little waste`, async () => {
    const time = new VirtualTime();
    const throttle = new Throttle(time, 1000);
    let busyUntil = 0;
    let sent = 0;
    const call = async (deadline: number) => {
      sent++;
      busyUntil = Math.max(busyUntil, time.now()) + 1000 / perSecond; // the nodes also work on calls that have timed out
      const answeredAt = busyUntil;
      await time.sleep(Math.min(answeredAt, deadline) - time.now());
      if (answeredAt > deadline) {
        throw new RinglimitError("timeout", "", { overloaded: true });
      }
    };
    const repeat = (): Promise<void> => throttle.run(call).catch(repeat);
    await time.run(Promise.all(times(6000, repeat)));
    assert.ok(sent <= 6600, String(sent));
  });
}
