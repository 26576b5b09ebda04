import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { Client, DeniedError, type Limit } from "../src/index.js";
import { dailyRule, freeAddress, startNode, TestCluster } from "./support/cluster.js";
import { eventually } from "./support/processes.js";
import { type Behavior, relay, startProxy } from "./support/proxy.js";

const cluster = new TestCluster();
let client: Client;

before(async () => {
  await cluster.start([dailyRule("daily", 100), dailyRule("shared", 100, { by: ["account"] })]);
  client = cluster.client();
});
after(() => cluster.stop());

const ignore = () => undefined;
const proxy = (t: TestContext, behavior: Behavior) => startProxy(t, cluster.addresses[0] ?? "", behavior);
const used = async (key: string) => (await client.usage({ key })).limits[0]?.used;

const hangUpAfterForwarding: Behavior = async (response, forward) => {
  await forward();
  response.destroy();
};

test("check, peek, refund, usage and reset share a counter", async () => {
  const key = "älice";
  const first = await client.check({ key, cost: 60 });
  assert.deepEqual([first.allowed, first.rule, first.limit, first.remaining], [true, "daily", 100, 40]);
  assert.ok(first.resetAt instanceof Date);
  const second = await client.check({ key, cost: 60 });
  assert.equal(second.allowed, false);
  assert.ok(second.retryAfterMs);
  assert.equal((await client.peek({ key })).allowed, true);
  assert.equal((await client.refund({ key, cost: 10 })).remaining, 50);
  assert.equal(await used(key), 50);
  assert.deepEqual((await client.reset({ key })).rules, ["daily"]);
  assert.equal(await used(key), 0);
});

test("a caller's limit replaces the rules", async () => {
  const limit: Limit = { name: "login", algorithm: "token_bucket", limit: 1, window: "24h", onFailure: "deny" };
  assert.equal((await client.check({ key: "bob", limit })).allowed, true);
  assert.equal((await client.check({ key: "bob", limit })).allowed, false);
});

test("any number of concurrent checks can ask for an explanation", async () => {
  const decisions = await Promise.all(Array.from({ length: 40 }, () => client.peek({ key: "why", explain: true })));
  for (const { explain } of decisions) {
    assert.deepEqual([explain?.[0]?.name, explain?.[0]?.applies], ["daily", true]);
  }
  assert.equal(await used("why"), 0);
});

test("a cost that is not a finite number does not become the default cost", async () => {
  await assert.rejects(client.check({ key: "nan", cost: NaN }), { code: "invalid", field: "cost" });
  assert.equal((await client.check({ key: "nan", cost: Infinity })).reason, "cost_exceeds_limit");
});

test("concurrent checks share requests, and each gets its own decision", async (t) => {
  const { address, posts } = await proxy(t, relay);
  const batching = cluster.client({ addresses: [address] });
  const costs = Array.from({ length: 1500 }, (_, i) => 1 + (i % 100));
  const decisions = await Promise.all(costs.map((cost, i) => batching.check({ key: `batch-${i}`, cost })));
  assert.deepEqual(
    decisions.map(({ remaining }) => remaining),
    costs.map((cost) => 100 - cost),
  );
  assert.deepEqual(posts, ["/v1/checks", "/v1/checks"]);
});

test("a batch stays within the size that a node accepts", async () => {
  const route = `GET /${"x".repeat(8000)}`;
  const decisions = await Promise.all(Array.from({ length: 600 }, () => client.check({ key: "large", route })));
  assert.equal(decisions.filter(({ allowed }) => allowed).length, 100);
  assert.ok(decisions.every(({ error }) => !error));
});

test("an invalid check neither fails open nor affects its batch", async () => {
  const open = cluster.client({ failOpen: true });
  const routes = ["x".repeat(9000), "x".repeat(5 << 20), "\ud800", "\\\udc00"];
  const requests = [{ key: "" }, ...routes.map((route) => ({ key: "invalid", route }))];
  const refusals = requests.map((request) => assert.rejects(open.check(request), { code: "invalid" }));
  const valid = open.check({ key: "😀", route: "GET /\\ud800😀" });
  await Promise.all(refusals);
  assert.equal((await valid).remaining, 99);
});

test("checks fail over from a node that is down", async () => {
  const failing = cluster.client({ addresses: [await freeAddress(), await freeAddress(), cluster.addresses[0] ?? ""] });
  for (const remaining of [99, 98, 97]) {
    assert.equal((await failing.check({ key: "down" })).remaining, remaining);
  }
});

test("checks fail over from an admin port, and the error gives the address", async () => {
  const admin = cluster.nodes[0]?.admin ?? "";
  const mixed = cluster.client({ addresses: [admin, cluster.addresses[0] ?? ""] });
  for (const remaining of [99, 98, 97]) {
    assert.equal((await mixed.check({ key: "admin" })).remaining, remaining);
  }
  const { error } = await cluster.client({ addresses: [admin], onError: ignore }).check({ key: "admin" });
  assert.match(String(error), new RegExp(`${admin}: .*HTTP port`));
});

test("the error says if a port does not use TLS", async () => {
  const { error } = await cluster.client({ tls: {}, onError: ignore }).check({ key: "plain" });
  assert.match(String(error), /does not use TLS/);
});

test("a node gets checks again once it is ready", async (t) => {
  const withoutRules = await freeAddress();
  const recovering = cluster.client({ addresses: [withoutRules, cluster.addresses[0] ?? ""] });
  // A key's second check could go straight to its owner.
  let checks = 0;
  const ruleOfCheck = async () => (await recovering.peek({ key: `recovering ${checks++}` })).rule;
  assert.deepEqual([await ruleOfCheck(), await ruleOfCheck()], ["daily", "daily"]);
  const node = startNode({ http: withoutRules });
  t.after(() => node.stop());
  await node.ready;
  await eventually("the new node answers", async () => (await ruleOfCheck()) === undefined);
});

for (const [name, status, body] of [
  ["a batch", 503, '{"status":503}'],
  ["a check", 200, '{"verdicts":[{"error":{"status":503}}]}'],
] as const) {
  test(`checks fail over from a node that declines ${name}`, async (t) => {
    const { address, posts } = await proxy(t, (response) => void response.writeHead(status).end(body));
    const failing = cluster.client({ addresses: [address, cluster.addresses[0] ?? ""] });
    // A key's second check would go straight to its owner, and so might pass the proxy by.
    const keys = [`${name} 1`, `${name} 2`];
    for (const remaining of [99, 98]) {
      for (const key of keys) {
        assert.equal((await failing.check({ key })).remaining, remaining);
      }
    }
    assert.ok(posts.length > 0);
  });
}

test("a call that may have been counted is never repeated", async (t) => {
  const { address, posts } = await proxy(t, hangUpAfterForwarding);
  const losing = cluster.client({ addresses: [address, address], onError: ignore });
  const { error } = await losing.check({ key: "lost", cost: 10 });
  assert.deepEqual([error?.code, error?.mayHaveCounted], ["lost", true]);
  await assert.rejects(losing.refund({ key: "lost", cost: 3 }), { code: "lost", mayHaveCounted: true });
  assert.equal(await used("lost"), 7);
  assert.equal((await losing.reserve({ key: "lost" })).error?.code, "lost");
  assert.deepEqual(posts, ["/v1/checks", "/v1/refund", "/v1/reserves"]);
});

test("usage and reset take an account without a key", async () => {
  const attributes = { account: "acme" };
  const usedByAccount = async () => (await client.usage({ attributes })).limits.map((limit) => limit.used);
  await client.check({ key: "first of acme", attributes });
  await client.check({ key: "second of acme", attributes });
  assert.deepEqual(await usedByAccount(), [2]);
  await assert.rejects(client.reset({ key: "", attributes }), /is empty/);
  await client.reset({ attributes });
  assert.deepEqual(await usedByAccount(), [0]);
});

test("an account can be a number", async () => {
  await client.check({ key: "first of 42", attributes: { account: 42 } });
  await client.check({ key: "second of 42", attributes: { account: 42n } });
  assert.equal((await client.usage({ attributes: { account: "42" } })).limits[0]?.used, 2);
  await client.reset({ attributes: { account: 42 } });
  assert.equal((await client.usage({ attributes: { account: 42n } })).limits[0]?.used, 0);
  for (const account of [2 ** 53, NaN, 1.5]) {
    await assert.rejects(client.check({ key: "k", attributes: { account } }), { field: "attributes.account" });
  }
});

for (const missing of [undefined, null]) {
  test(`a key that is ${missing} does not mean the account`, async () => {
    const attributes = { account: `account of ${missing}` };
    const request = { key: missing as unknown as string, attributes };
    const refusal = { code: "invalid", field: "key", message: new RegExp(`key: is ${missing}`) };
    await client.check({ key: "member", attributes });
    await assert.rejects(client.reset(request), refusal);
    await assert.rejects(client.usage(request), refusal);
    assert.equal((await client.usage({ attributes })).limits[0]?.used, 1);
  });
}

test("a proxy's own 503 is not a reason to repeat a check", async (t) => {
  const { address, posts } = await proxy(t, (response) => void response.writeHead(503).end("upstream reset"));
  const { error } = await cluster.client({ addresses: [address, address], onError: ignore }).check({ key: "proxy" });
  assert.equal(error?.mayHaveCounted, true);
  assert.equal(posts.length, 1);
});

test("a call that is safe to repeat fails over after a lost response", async (t) => {
  const { address, posts } = await proxy(t, hangUpAfterForwarding);
  const losing = cluster.client({ addresses: [address, cluster.addresses[0] ?? ""] });
  await losing.usage({ key: "repeat" });
  await losing.usage({ key: "repeat" });
  assert.deepEqual(posts, ["/v1/usage"]);
});

test("a check of a hung node ends at the deadline", async (t) => {
  const { address, posts } = await proxy(t, ignore);
  const decision = await cluster
    .client({ addresses: [address], timeoutMs: 100, onError: ignore })
    .check({ key: "hung" });
  assert.equal(decision.error?.code, "timeout");
  assert.ok(posts.length <= 1);
});

test("the deadline also applies on a connection that is reused", async (t) => {
  let behavior = relay;
  const { address } = await proxy(t, (response, forward) => behavior(response, forward));
  const reusing = cluster.client({ addresses: [address], timeoutMs: 300, onError: ignore });
  await eventually("a check succeeds", async () => !(await reusing.peek({ key: "reused" })).error);
  behavior = ignore;
  assert.equal((await reusing.check({ key: "reused" })).error?.code, "timeout");
});

for (const failOpen of [false, true]) {
  test(`with failOpen: ${String(failOpen)}, a failure decides and is reported`, async () => {
    const errors: Error[] = [];
    const failing = cluster.client({
      addresses: [await freeAddress()],
      failOpen,
      onError: (error) => errors.push(error),
    });
    const { allowed, error } = await failing.check({ key: "nobody" });
    assert.deepEqual([allowed, error?.code, error?.mayHaveCounted], [failOpen, "unavailable", false]);
    assert.deepEqual(errors, [error]);
  });
}

test("close lets running checks finish, and refuses new calls", async () => {
  const closing = cluster.client();
  const running = closing.check({ key: "closing" });
  closing.close();
  assert.equal((await running).remaining, 99);
  await assert.rejects(closing.usage({ key: "closing" }), { code: "closed" });
});

test("invalid options are refused at once", () => {
  const addresses = cluster.addresses;
  for (const options of [
    { addresses: [] },
    { addresses: ["redis://127.0.0.1:1"] },
    { addresses: ["127.0.0.1:1/v1"] },
    { addresses: ["http://127.0.0.1:1"], tls: {} },
    { addresses, token: "line\r\nbreak" },
    { addresses, timeoutMs: 0 },
  ]) {
    assert.throws(() => new Client(options), { code: "invalid" });
  }
});

test("a hold reserves quota until it is settled", async () => {
  const { hold, held } = await client.reserve({ key: "hold", estimate: 30 });
  assert.ok(hold);
  assert.equal(held, 30);
  assert.equal(await hold.renew(), true);
  await hold.settle(12);
  assert.equal(await used("hold"), 12);
  assert.equal(await hold.renew(), false);
});

test("settling an unknown hold is the node's error, not a wrong port", async () => {
  const { hold } = await client.reserve({ key: "unknown-hold" });
  assert.ok(hold);
  Object.assign(hold, { id: hold.id.replace(/\..*/, `.${"A".repeat(26)}`) });
  await assert.rejects(hold.settle(), { code: "rejected", nodeStatus: 404 });
});

test("withHold settles even if the work throws", async () => {
  const failing = client.withHold({ key: "work", estimate: 30 }, (hold) => {
    hold.cost = 5;
    throw new RangeError("the work failed");
  });
  await assert.rejects(failing, RangeError);
  assert.equal(await used("work"), 5);
  await assert.rejects(client.withHold({ key: "work", cost: 100 }, ignore), DeniedError);
});

test("withHold renews the hold while the work runs", async (t) => {
  const { address, posts } = await proxy(t, relay);
  t.mock.timers.enable({ apis: ["setInterval"] });
  await cluster.client({ addresses: [address] }).withHold({ key: "renew", ttlSeconds: 600 }, async () => {
    t.mock.timers.tick(200_000);
    await eventually("the hold is renewed", () => posts.includes("/v1/renew"));
  });
  assert.deepEqual(posts, ["/v1/reserves", "/v1/renew", "/v1/settles"]);
});

test("a hold can be settled after close", async () => {
  const closing = cluster.client();
  await closing.withHold({ key: "closed", estimate: 30 }, (hold) => {
    closing.close();
    hold.cost = 5;
  });
  assert.equal(await used("closed"), 5);
});

test("an invalid cost is an error, but still ends the hold", async () => {
  for (const cost of [NaN, "many", -1]) {
    const key = `invalid-${cost}`;
    const { hold } = await client.reserve({ key, estimate: 30 });
    assert.ok(hold);
    await assert.rejects(hold.settle(cost), { code: "invalid", field: "cost" });
    assert.equal(await hold.renew(), false);
    assert.equal(await used(key), 30);
  }
});

test("an invalid cost does not matter once the hold is settled", async () => {
  const { hold } = await client.reserve({ key: "settled", estimate: 30 });
  assert.ok(hold);
  hold.cost = NaN;
  await hold.settle(5);
  await hold.settle();
  assert.equal(await used("settled"), 5);
});

for (const [cause, status, body] of [
  ["does not know the token", 401, '{"status":401,"detail":"the token is unknown"}'],
  ["is too old", 200, '{"verdicts":[{"error":{"status":400,"detail":"readable: unknown field","field":"readable"}}]}'],
] as const) {
  test(`a check goes to another node if a node ${cause}`, async (t) => {
    const refusing = await startProxy(t, "", (response) => void response.writeHead(status).end(body));
    const client = cluster.client({ addresses: [refusing.address, cluster.addresses[0] ?? ""] });
    for (let i = 0; i < 2; i++) {
      const { error } = await client.peek({ key: `new-${i}`, ip: "192.0.2.1", claimed: true });
      assert.equal(error, undefined);
    }
    assert.ok(refusing.posts.length > 0);
  });
}

test("each customer may have another number", async () => {
  const numbers = Array.from({ length: 1500 }, (_, i) => 1 + i);
  const credits = { name: "credits", algorithm: "fixed_window", window: "month" } as const;
  const checks = numbers.map((limit) => client.check({ key: `customer-${limit}`, limit: { ...credits, limit } }));
  const limits = (await Promise.all(checks)).map((decision) => decision.limit);
  assert.deepEqual(limits, numbers);
});
