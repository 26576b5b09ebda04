import assert from "node:assert/strict";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { dailyRule, TestCluster } from "./support/cluster.js";
import { get } from "./support/http.js";
import { freePort, Program } from "./support/processes.js";

const limit = 20; // also in support/application.ts

async function startApplication(t: TestContext, cluster: TestCluster): Promise<{ address: string; program: Program }> {
  const port = await freePort();
  const program = new Program(process.execPath, [
    path.join(__dirname, "support/application.js"),
    String(port),
    ...cluster.addresses,
  ]);
  t.after(() => program.stop());
  await program.waitFor("listening");
  return { address: `127.0.0.1:${port}`, program };
}

test("a rolling restart fails no request and allows nothing extra", async (t) => {
  const cluster = new TestCluster();
  t.after(() => cluster.stop());
  await cluster.start([dailyRule("daily", limit)]);
  const applications = await Promise.all([startApplication(t, cluster), startApplication(t, cluster)]);

  const tallies = new Map<string, { sent: number; allowed: number }>();
  const failures: string[] = [];
  async function send(address: string, route: string, key: string): Promise<void> {
    const tally = tallies.get(route + key) ?? { sent: 0, allowed: 0 };
    tallies.set(route + key, tally);
    tally.sent++;
    const { status, body } = await get(address, route, { "x-api-key": key });
    if (status === 200) {
      tally.allowed++;
    } else if (status !== 429) {
      failures.push(`${route}: ${String(status)} ${body}`);
    }
  }

  // Eight keys are in use at a time and new keys keep coming, so each restart meets counters that are partly used.
  let restarting = true;
  async function load(address: string, route: string, sequence: { next: number }): Promise<void> {
    while (restarting) {
      const n = sequence.next++;
      await send(address, route, `key-${Math.floor(n / (1.5 * limit)) + (n % 8)}`);
    }
  }
  const loads = ["/middleware", "/store"].flatMap((route) => {
    const sequence = { next: 0 };
    return [...applications, ...applications].map(({ address }) => load(address, route, sequence));
  });
  try {
    for (const node of cluster.nodes) {
      await cluster.restart(node);
    }
  } finally {
    restarting = false;
    await Promise.all(loads);
  }

  // The earliest counters have been through every restart.
  for (const route of ["/middleware", "/store"]) {
    for (let i = 0; i < 30; i++) {
      await send(applications[0].address, route, `key-${i}`);
    }
  }

  assert.deepEqual(failures, []);
  assert.deepEqual(
    [...tallies].filter(([, { sent, allowed }]) => allowed !== Math.min(sent, limit)),
    [],
  );
  assert.ok(
    [...tallies.values()].some(({ sent }) => sent > limit),
    "no key reached its limit",
  );
  for (const { program } of applications) {
    assert.equal(program.output, "listening\n");
  }
  t.diagnostic(`${[...tallies.values()].reduce((sum, { sent }) => sum + sent, 0)} requests`);
});
