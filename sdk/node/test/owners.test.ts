import assert from "node:assert/strict";
import type { ServerResponse } from "node:http";
import { after, before, test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../src/index.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { HashTable } from "../src/transport/hash-table.js";
import { Owners } from "../src/transport/owners.js";
import { dailyRule, TestCluster } from "./support/cluster.js";
import { eventually } from "./support/processes.js";
import { startProxy } from "./support/proxy.js";

const cluster = new TestCluster();
before(() => cluster.start([dailyRule("daily", 1000)]));
after(() => cluster.stop());

async function forwardedChecks(): Promise<number> {
  let total = 0;
  for (const { admin } of cluster.nodes) {
    const metrics = await (await fetch(`http://${admin}/metrics`)).text();
    for (const [, count] of metrics.matchAll(/^ringlimit_checks_total\{.*source="forwarded".*\} (\d+)$/gm)) {
      total += Number(count);
    }
  }
  return total;
}

/** Checks 40 keys one after the other, and returns how many checks the nodes have forwarded. */
async function checkAll(check: (key: string) => Promise<unknown>): Promise<number> {
  const before = await forwardedChecks();
  for (let i = 0; i < 40; i++) {
    await check(`key-${i}`);
  }
  return (await forwardedChecks()) - before;
}

test("repeated keys go to their owners, from checks, middleware and stores", async () => {
  const client = cluster.client();
  const store = new RinglimitStore({ client });
  store.init({ windowMs: 3_600_000 });
  const check = async (key: string) => {
    await client.check({ key });
    await client.decideForMiddleware({ key: `middleware-${key}` });
    await store.increment(key);
  };
  await checkAll((key) => client.peek({ key: `other-${key}` })); // shows the client each node's number
  assert.ok((await checkAll(check)) > 20);
  assert.equal(await checkAll(check), 0);
});

test("a client that lacks an owner's address still reaches the other owners", async () => {
  const client = cluster.client({ addresses: cluster.addresses.slice(1) });
  const check = async (key: string) => assert.ok((await client.check({ key })).allowed);
  await checkAll(check);
  await checkAll(check);
  const forwarded = await checkAll(check);
  assert.equal(await checkAll(check), forwarded);
});

/** Two fake nodes, of which the second owns every counter. */
class Pair {
  asked: string[] = [];
  decision: object = { allowed: true, source: "owner" };
  fault: ((response: ServerResponse) => void) | undefined;

  /** Returns a client that knows the owner of the keys a and b. */
  async connect(t: TestContext): Promise<Client> {
    const other = await startProxy(t, "", (response) => this.#answer(response, "other", 1, { owner: 2 }));
    const owner = await startProxy(t, "", (response) => this.#answer(response, "owner", 2, {}));
    const client = new Client({ addresses: [other.address, owner.address], timeoutMs: 60_000, onError: () => null });
    await checkEach(client, "abab");
    await checkEach(client, "ab");
    this.asked = [];
    return client;
  }

  timesAsked(name: string): number {
    return this.asked.filter((asked) => asked === name).length;
  }

  #answer(response: ServerResponse, name: string, node: number, hint: object): void {
    this.asked.push(name);
    if (this.fault && name === "owner") {
      this.fault(response);
    } else {
      response.end(JSON.stringify({ verdicts: [{ ...this.decision, ...hint }], node }));
    }
  }
}

async function checkEach(client: Client, keys: string): Promise<boolean> {
  let allowed = true;
  for (const key of keys) {
    allowed = (await client.check({ key })).allowed && allowed;
  }
  return allowed;
}

for (const [name, change] of Object.entries({
  "a denial": { allowed: false },
  "a fallback": { source: "fallback" },
  "a hold": { hold: "h" },
})) {
  test(`after ${name}, the nodes take turns again`, async (t) => {
    const pair = new Pair();
    const client = await pair.connect(t);
    await checkEach(client, "aa");
    pair.decision = { ...pair.decision, ...change };
    await checkEach(client, "aaaaa");
    assert.deepEqual([pair.timesAsked("owner"), pair.timesAsked("other")], [5, 2]);
  });
}

test("an owner that is not ready gets one batch", async (t) => {
  const pair = new Pair();
  const client = await pair.connect(t);
  pair.fault = (response) => response.writeHead(503).end('{"status":503}');
  assert.ok(await checkEach(client, "aabb"));
  assert.equal(pair.timesAsked("owner"), 1);
});

test("an owner that sheds calls gets no more than its turns", async (t) => {
  const pair = new Pair();
  const client = await pair.connect(t);
  pair.fault = (response) => response.writeHead(503, { "Ringlimit-Overloaded": "1" }).end('{"status":503}');
  await checkEach(client, "a");
  pair.fault = undefined;
  pair.asked = [];
  assert.ok(await checkEach(client, "bbbb"));
  assert.equal(pair.timesAsked("owner"), 2);
});

test("an owner that hangs gets one batch", async (t) => {
  const pair = new Pair();
  const client = await pair.connect(t);
  pair.fault = () => undefined;
  void client.check({ key: "a" });
  await eventually("the owner has the check", () => pair.asked.length === 1);
  await sleep(20);
  assert.ok(await checkEach(client, "abab"));
  assert.equal(pair.timesAsked("owner"), 1);
});

test("the table keeps the owners of 100,000 keys", () => {
  const owners = new Owners([]);
  const hashes = Array.from({ length: 100_000 }, (_, i) => owners.hashOf({ key: `user-${i}` }));
  const table = new HashTable();
  hashes.forEach((hash, i) => table.set(hash, (i % 255) + 1));
  const lost = hashes.filter((hash, i) => table.get(hash) !== (i % 255) + 1).length;
  assert.ok(lost < 400, `${lost} entries are lost`);
});
