import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { RinglimitError } from "../src/index.js";
import { ModelCounter, type ModelLimit, ModelWorker } from "./support/limit-model.js";
import { VirtualTime } from "./support/virtual-time.js";

function times<Item>(count: number, make: () => Item): Item[] {
  return Array.from({ length: count }, make);
}

function perSecond(algorithm: ModelLimit["algorithm"], limit: number): ModelLimit {
  return { algorithm, limit, window_ms: 1000, burst: algorithm === "leaky_bucket" ? limit : undefined };
}

/** Waits again and again, until the signal is aborted. */
async function keepCalling(worker: ModelWorker, signal: AbortSignal): Promise<number> {
  let calls = 0;
  try {
    for (;;) {
      assert.ok((await worker.wait({ signal, maxWaitMs: 600_000 })).allowed);
      calls++;
    }
  } catch (error) {
    assert.equal(error, signal.reason);
    return calls;
  }
}

const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b);

const leastPercents = [["sliding_window", 90], ["fixed_window", 97], ["token_bucket", 97], ["leaky_bucket", 97]] as const;
for (const [algorithm, leastPercent] of leastPercents) {
  for (const isRule of [false, true]) {
    test(`three clients share a ${algorithm} ${isRule ? "rule" : "in code"} fairly, with few requests`, async (t) => {
      const time = new VirtualTime();
      const counter = new ModelCounter(perSecond(algorithm, 100), time);
      const end = new AbortController();
      time.startTimer(() => end.abort(), 30_000);
      const workers = times(3, () => new ModelWorker(counter, { isRule, oneWayMs: 1 }));
      const callsOf = (worker: ModelWorker) => Promise.all(times(1000, () => keepCalling(worker, end.signal))).then(sum);
      const shares = await time.run(Promise.all(workers.map(callsOf)));
      const total = sum(shares);
      const requests = counter.checks + counter.peeks;
      t.diagnostic(`${shares.join(" + ")} calls with ${requests} requests`);
      assert.ok(total >= 30 * leastPercent && total <= 3100);
      assert.ok(requests <= 2 * total);
      assert.ok(Math.min(...shares) >= total / 5);
    });
  }
}

test("a large call among endless small calls is served within two windows", async () => {
  for (const algorithm of ["sliding_window", "fixed_window", "token_bucket"] as const) {
    const time = new VirtualTime();
    const worker = new ModelWorker(new ModelCounter(perSecond(algorithm, 100), time), { oneWayMs: 1 });
    const end = new AbortController();
    const small = Promise.all(times(20, () => keepCalling(worker, end.signal)));
    await time.run(time.sleep(2500));
    assert.ok((await time.run(worker.wait({}, 60))).allowed);
    assert.ok(time.now() <= 4500, `${algorithm}: ${time.now()}`);
    end.abort();
    await time.run(small);
  }
});

test("three clients run 90 jobs of a second on 9 slots within 11.5 seconds", async () => {
  const time = new VirtualTime();
  const counter = new ModelCounter({ algorithm: "concurrency", limit: 9 }, time);
  const runJob = async (worker: ModelWorker) => {
    const { hold } = await worker.reserve();
    assert.ok(hold);
    await time.sleep(1000);
    await hold.settle();
  };
  const workers = times(3, () => new ModelWorker(counter, { oneWayMs: 1 }));
  await time.run(Promise.all(workers.flatMap((worker) => times(30, () => runJob(worker)))));
  assert.ok(time.now() >= 10_000 && time.now() <= 11_500, String(time.now()));
});

test("a waiting line sits out a failure, unless a node refuses the client", async () => {
  for (const [code, served] of [["lost", 10], ["rejected", 2]] as const) {
    const time = new VirtualTime();
    const counter = new ModelCounter(perSecond("sliding_window", 2), time);
    const [worker, idle] = [new ModelWorker(counter), new ModelWorker(counter)];
    const waits = Promise.all(times(10, () => worker.wait()));
    await time.run(time.sleep(1));
    worker.failure = idle.failure = { allowed: false, reason: "unavailable", error: new RinglimitError(code, "it failed") };
    time.startTimer(() => (worker.failure = undefined), 5000);
    assert.equal(await idle.wait(), idle.failure);
    assert.equal((await time.run(waits)).filter(({ allowed }) => allowed).length, served);
  }
});

test("thousands of callers share one listener on their signal, and leave nothing behind", async () => {
  const time = new VirtualTime();
  const counter = new ModelCounter(perSecond("sliding_window", 1), time);
  const worker = new ModelWorker(counter);
  const job = new AbortController();
  const waits = Promise.allSettled(times(5000, () => worker.wait({ signal: job.signal })));
  await time.run(time.sleep(1));
  assert.deepEqual([getEventListeners(job.signal, "abort").length, time.timers], [1, 1]);
  const { checks } = counter;
  job.abort();
  assert.equal((await waits).filter(({ status }) => status === "rejected").length, 4999);
  assert.deepEqual([getEventListeners(job.signal, "abort").length, time.timers, counter.checks], [0, 0, checks]);
});

test("under a rule, callers wait until their time is up, and only the first calls peek", async () => {
  const time = new VirtualTime();
  const counter = new ModelCounter(perSecond("sliding_window", 100), time);
  const worker = new ModelWorker(counter, { isRule: true });
  const decisions = await time.run(Promise.all(times(1000, () => worker.wait({ maxWaitMs: 4900 }))));
  assert.equal(decisions.findIndex(({ allowed }) => !allowed), 500);
  assert.ok(time.now() <= 4900);
  assert.equal(counter.peeks, 32);
});

test("a batch without time to wait passes if the limit has room for it", async () => {
  const time = new VirtualTime();
  const worker = new ModelWorker(new ModelCounter(perSecond("sliding_window", 100), time), { oneWayMs: 1 });
  const decisions = await time.run(Promise.all(times(150, () => worker.wait({ maxWaitMs: 0 }))));
  assert.equal(decisions.filter(({ allowed }) => allowed).length, 100);
});

test("a job that is canceled during its check gives its slot back", async () => {
  const time = new VirtualTime();
  const worker = new ModelWorker(new ModelCounter({ algorithm: "concurrency", limit: 1 }, time), { oneWayMs: 1 });
  const job = new AbortController();
  const canceled = assert.rejects(worker.reserve({ signal: job.signal }), { name: "AbortError" });
  job.abort();
  assert.ok((await time.run(worker.reserve({ maxWaitMs: 20 }))).hold);
  await canceled;
});

test("callers that are giving up do not make the line too long for a caller behind them", async () => {
  for (const areCanceled of [false, true]) {
    const time = new VirtualTime();
    const worker = new ModelWorker(new ModelCounter(perSecond("sliding_window", 10), time));
    const job = new AbortController();
    const options = areCanceled ? { signal: job.signal } : { maxWaitMs: 1500 };
    const batch = Promise.allSettled(times(200, () => worker.wait(options)));
    if (areCanceled) {
      await time.run(time.sleep(1));
      job.abort();
    }
    assert.ok((await time.run(worker.wait({ maxWaitMs: 5000 }))).allowed);
    await batch;
  }
});

test("the denial of a canceled caller drops nobody", async () => {
  const time = new VirtualTime();
  const counter = new ModelCounter({ algorithm: "sliding_window", limit: 100, window_ms: 60_000 }, time);
  const worker = new ModelWorker(counter, { oneWayMs: 10 });
  await time.run(worker.wait({}, 50));
  const job = new AbortController();
  const large = assert.rejects(worker.wait({ signal: job.signal }, 100), { name: "AbortError" });
  await time.run(time.sleep(1000));
  const behind = worker.wait({}, 2);
  job.abort();
  await large;
  assert.ok((await time.run(worker.wait({ maxWaitMs: 1000 }))).allowed);
  assert.ok((await behind).allowed);
});
