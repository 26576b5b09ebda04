import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { DeniedError } from "../src/index.js";
import { TestLimiter } from "../src/testing.js";
import { dailyRule, TestCluster } from "./support/cluster.js";
import { Program } from "./support/processes.js";

const slots = { name: "slots", algorithm: "concurrency", limit: 2 } as const;
const patience = { maxWaitMs: Infinity };

void describe("waiting for a slot of one node", { concurrency: true }, () => {
  let limiter: TestLimiter;
  before(async () => {
    const rules = [
      { ...slots, route_pattern: "GET /slots" },
      { ...slots, name: "dry", route_pattern: "GET /dry", shadow: true },
      { name: "huge", route_pattern: "GET /huge", algorithm: "token_bucket", limit: 1e9, window: "1s" },
      dailyRule("daily", 100, { route_pattern: "GET /slots" }),
    ];
    limiter = await TestLimiter.start({ rules: { tiers: { default: rules } } });
  });
  after(() => limiter.stop());

  test("all jobs run, and never more than the limit at once", async () => {
    const client = limiter.client();
    for (const request of [{ key: "jobs", limit: slots }, { key: "jobs", route: "GET /slots", cost: 1 }]) {
      const started: number[] = [];
      let running = 0;
      const job = async (i: number) => {
        started.push(i);
        assert.ok(++running <= 2);
        await sleep(20);
        running--;
      };
      const numbers = Array.from({ length: 10 }, (_, i) => i);
      await Promise.all(numbers.map((i) => client.withHold(request, () => job(i), patience)));
      assert.deepEqual(started.toSorted(), numbers);
      assert.equal((await client.peek(request)).inUse, undefined);
    }
  });

  test("a hold is refused at once without maxWaitMs, and otherwise when the time is up", async () => {
    const client = limiter.client();
    const request = { key: "full", limit: slots };
    const holds = [await client.reserve(request), await client.reserve(request, patience)];
    assert.deepEqual(holds.map(({ hold }) => hold?.ttlSeconds), [60, 15]);
    for (const options of [undefined, { maxWaitMs: "" }, { maxWaitMs: "100" }]) {
      assert.equal((await client.reserve(request, options)).reason, "in_use");
      await assert.rejects(client.withHold(request, () => assert.fail("the job runs"), options), DeniedError);
    }
    await assert.rejects(client.reserve(request, { ...patience, signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
    await Promise.all(holds.map(async ({ hold }) => hold?.settle()));
  });

  test("a plain wait for a concurrency limit names withHold, unless the limit is a dry run", async () => {
    const client = limiter.client();
    const refusal = { code: "invalid", message: /"slots".*withHold/ };
    await assert.rejects(client.wait({ key: "plain", limit: slots }), refusal);
    await assert.rejects(client.wait({ key: "plain", route: "GET /slots" }), refusal);
    for (const route of ["GET /dry", "GET /huge", "GET /unlimited"]) {
      await client.wait({ key: "plain", route });
    }
    const dryRun = { key: "plain", limit: { ...slots, shadow: true } };
    const reservations = await Promise.all([1, 2, 3].map(() => client.reserve(dryRun, patience)));
    assert.ok([...reservations, await client.wait(dryRun)].every(({ allowed }) => allowed));
    await Promise.all(reservations.map(async ({ hold }) => hold?.settle()));
  });

  test("a worker keeps its slots beyond their lifetime, and frees them when it is killed", async (t) => {
    const worker = new Program(process.execPath, [path.join(__dirname, "support/worker.js"), limiter.address]);
    t.after(() => worker.stop());
    await worker.waitFor("working");
    const client = limiter.client();
    const request = { key: "killed", limit: slots };
    assert.equal((await client.reserve(request, { maxWaitMs: 4500 })).reason, "in_use");
    await worker.stop("SIGKILL");
    const reservations = await Promise.all([1, 2].map(() => client.reserve(request, { maxWaitMs: 10_000 })));
    assert.ok(reservations.every(({ hold }) => hold));
    await Promise.all(reservations.map(async ({ hold }) => hold?.settle()));
  });
});

test("callers on many keys wait until a node answers", async (t) => {
  const limiter = await TestLimiter.start();
  t.after(() => limiter.stop());
  await limiter.stop();
  const onError = t.mock.fn();
  const client = limiter.client({ onError });
  const limit = { name: "calls", limit: 1, window: "1h" };
  const waits = Promise.all(Array.from({ length: 500 }, (_, key) => client.wait({ key, limit })));
  await assert.rejects(client.wait({ key: "hasty", limit }, { maxWaitMs: 50 }), DeniedError);
  const failingOpen = limiter.client({ failOpen: true, onError });
  assert.equal(await failingOpen.group(slots, limit).withHold("open", 1, () => "done"), "done");
  assert.equal(failingOpen.failedOpen, 1);
  await limiter.reset();
  assert.ok((await waits).every(({ remaining }) => remaining === 0));
});

test("a rolling restart drops no waiting caller", async (t) => {
  const cluster = new TestCluster();
  t.after(() => cluster.stop());
  await cluster.start([dailyRule("daily", 1)]);
  const limit = { name: "calls", limit: 50, window: "500ms" };
  let restarting = true;
  let calls = 0;
  let running = 0;
  let mostRunning = 0;
  const job = async () => {
    mostRunning = Math.max(mostRunning, ++running);
    await sleep(30);
    running--;
  };
  const repeat = async (call: () => Promise<unknown>) => {
    while (restarting) {
      await call();
      calls++;
    }
  };
  const callers = [cluster.client(), cluster.client()].flatMap((client) => [
    ...Array.from({ length: 60 }, () => repeat(() => client.wait({ key: "api", limit }, { maxWaitMs: 120_000 }))),
    ...Array.from({ length: 10 }, () => repeat(() => client.withHold({ key: "api", limit: slots }, job, patience))),
  ]);
  const results = Promise.allSettled(callers);
  try {
    for (const node of cluster.nodes) {
      await cluster.restart(node);
    }
  } finally {
    restarting = false;
  }
  assert.deepEqual((await results).filter(({ status }) => status === "rejected"), []);
  assert.equal(mostRunning, 2);
  t.diagnostic(`${calls} calls`);
});
