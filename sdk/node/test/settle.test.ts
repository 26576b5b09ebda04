import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { Cluster } from "../src/transport/cluster.js";
import { Endpoint } from "../src/transport/endpoint.js";
import { RinglimitError } from "../src/errors.js";
import { Hold } from "../src/hold.js";
import { dailyRule, TestCluster } from "./support/cluster.js";
import { eventually } from "./support/processes.js";
import { type Behavior, startProxy } from "./support/proxy.js";

const cluster = new TestCluster();

before(() => cluster.start([dailyRule("daily", 100)]));
after(() => cluster.stop());

const paused = new RinglimitError("unavailable", "the holder is paused");
const ended = new RinglimitError("rejected", "the hold has ended", { status: 404 });

const answer503: Behavior = (response) => {
  response.writeHead(503).end(JSON.stringify({ status: 503, detail: "the holder is paused" }));
};

/** Returns a hold whose calls fail with the given errors in turn, and then succeed. Its timers are fake. */
function scriptedHold(t: TestContext, errors: Error[]) {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const costs: unknown[] = [];
  const reported: unknown[] = [];
  const settle = (_id: string, cost: number | undefined) => {
    costs.push(cost);
    const error = errors.shift();
    return error ? Promise.reject(error) : Promise.resolve();
  };
  const calls = { settle, renew: () => Promise.resolve(true) };
  const passSeconds = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      t.mock.timers.tick(1000);
      await new Promise(setImmediate);
    }
  };
  return { hold: new Hold("h", 60, calls, (error) => reported.push(error)), costs, reported, passSeconds };
}

for (const [name, errors, attempts, reported] of [
  ["succeeds", [paused, paused, paused], 4, []],
  ["finds that the hold has ended", [paused, ended], 2, [ended]],
  ["has failed for a minute", Array<Error>(100).fill(paused), 61, [paused]],
] as const) {
  test(`a settle is repeated until it ${name}`, async (t) => {
    const scripted = scriptedHold(t, [...errors]);
    await assert.rejects(scripted.hold.settle(12), paused);
    await scripted.passSeconds(90);
    assert.deepEqual(scripted.costs, Array<number>(attempts).fill(12));
    assert.deepEqual(scripted.reported, reported);
  });
}

test("a settle of a hold that has ended is not repeated", async (t) => {
  const { hold, costs, passSeconds } = scriptedHold(t, [ended]);
  await assert.rejects(hold.settle(12), ended);
  await passSeconds(5);
  assert.deepEqual(costs, [12]);
});

test("a second settle without a cost keeps the cost of the failed settle", async (t) => {
  const { hold, costs, passSeconds } = scriptedHold(t, [paused]);
  await assert.rejects(hold.settle(12), paused);
  await hold.settle();
  await passSeconds(5);
  assert.deepEqual(costs, [12, 12]);
});

test("withHold returns while the holder is paused, and the cost is counted later", async (t) => {
  let isPaused = false;
  const { address } = await startProxy(t, cluster.addresses[0] ?? "", async (response, forward) => {
    if (isPaused) {
      await answer503(response, forward);
    } else {
      response.end(await forward());
    }
  });
  await cluster.client({ addresses: [address] }).withHold({ key: "paused", estimate: 30 }, (hold) => {
    hold.cost = 5;
    isPaused = true;
  });
  isPaused = false;
  const observer = cluster.client();
  await eventually("the cost is counted", async () => (await observer.usage({ key: "paused" })).limits[0]?.used === 5);
});

test("a node that answers a settle with 503 keeps its share of the checks", async (t) => {
  const { address } = await startProxy(t, "", answer503);
  const avoid = t.mock.method(Endpoint.prototype, "avoid");
  const nodes = new Cluster([address], {}, 10_000);
  t.after(() => nodes.close());
  const deadline = nodes.clock.now() + 10_000;
  const call = { path: "/v1/settle", body: "{}", deadline, idempotent: true, tried: [], failures: [] };
  await assert.rejects(nodes.post(call), /the holder is paused/);
  const avoided = avoid.mock.calls.map((avoidance) => (avoidance.this as Endpoint).address);
  assert.ok(!avoided.includes(address)); // an earlier test's client may still be settling its hold
});
