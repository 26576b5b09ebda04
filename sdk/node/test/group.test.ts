import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net, { type AddressInfo } from "node:net";
import { after, before, test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, DeniedError, type FetchOptions, type Limit, withCost } from "../src/index.js";
import { TestLimiter } from "../src/testing.js";
import { eventually } from "./support/processes.js";

const slots = { name: "slots", limit: 2, algorithm: "concurrency" } as const;
const tokens = { name: "tokens", limit: 20_000, window: "1h", estimate: 1000 };
const requests = { name: "requests", limit: 100, window: "1h" };

let limiter: TestLimiter;
let client: Client;

before(async () => {
  limiter = await TestLimiter.start();
  client = limiter.client({ onError: assert.ifError });
});
after(() => limiter.stop());

async function used(key: string, limit: Limit): Promise<number> {
  return limit.limit - ((await client.peek({ key, limit })).remaining ?? 0);
}

function usedBecomes(key: string, limit: Limit, want: number): Promise<void> {
  return eventually(`${want} of ${limit.name} are used`, async () => (await used(key, limit)) === want);
}

async function listen(t: TestContext, server: net.Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  server.on("connection", (socket: net.Socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns a relay to the node, which counts its connections. */
async function startRelay(t: TestContext) {
  const counts = { opened: 0, closed: 0 };
  const server = net.createServer((socket) => {
    counts.opened++;
    const node = net.connect(Number(limiter.address.split(":")[1]), "127.0.0.1");
    socket.on("close", () => counts.closed++);
    socket.on("error", () => node.destroy()).pipe(node).on("error", () => socket.destroy()).pipe(socket);
  });
  return { counts, relayed: new Client({ addresses: await listen(t, server), namespace: "none", timeoutMs: 60_000 }) };
}

/** Starts a provider, and returns a function that calls it through a group. The key is the provider's host. */
async function startProvider(t: TestContext, answer: (response: http.ServerResponse) => void, options: FetchOptions = {}) {
  const key = await listen(t, http.createServer((_, response) => answer(response)));
  const limited = client.group(slots, tokens, requests).fetch(options);
  return { key, call: (init?: RequestInit) => limited(`http://${key}/`, init) };
}

test("a group takes all of its limits or none, and only the limit with an estimate counts the cost", async () => {
  const group = client.group(slots, tokens, requests);
  const usage = () => Promise.all([slots, tokens, requests].map((limit) => used("all", limit)));
  const hold = await group.acquire("all", 15_000);
  await assert.rejects(group.acquire("all", 6000, { maxWaitMs: 0 }), DeniedError);
  await assert.rejects(group.acquire("all", 20_001), DeniedError);
  assert.deepEqual(await usage(), [1, 15_000, 1]);
  const next = group.withHold("all", 6000, (own) => (own.cost = 50));
  await hold.settle(700);
  await next;
  assert.deepEqual(await usage(), [0, 750, 2]);
});

test("a running call does not keep its turn in a leaky bucket", async () => {
  const group = client.group({ name: "paced", algorithm: "leaky_bucket", limit: 100, window: "1s", burst: 1 });
  await Promise.all([1, 2, 3, 4].map(() => group.acquire("paced", undefined, { maxWaitMs: 30_000 })));
});

test("a pause holds back the calls of another client", async () => {
  await client.group(slots, tokens).pause("paused", 60_000);
  await assert.rejects(limiter.client().group(slots, tokens).acquire("paused", 1, { maxWaitMs: 30_000 }), DeniedError);
  await assert.rejects(client.group(slots).pause("paused", 3_600_001), { code: "invalid", field: "ms" });
  assert.throws(() => client.group(), { code: "invalid" });
});

test("a limit's own namespace replaces both the client's and the variable's", async (t) => {
  process.env.RINGLIMIT_NAMESPACE = "staging";
  t.after(() => delete process.env.RINGLIMIT_NAMESPACE);
  const request = { key: "shared", limit: { ...requests, namespace: "provider" } };
  assert.equal((await limiter.client().wait(request)).rule, "provider:requests");
  assert.equal((await client.check(request)).remaining, 98);
  assert.deepEqual((await client.reset({ ...request, rule: "requests" })).rules, ["provider:requests"]);
  await assert.rejects(client.check({ key: "shared", limit: { ...requests, namespace: "a:b" } }), { field: "limit.namespace" });
});

test("thousands of holds are taken, renewed and settled over a few connections", async (t) => {
  for (const options of [{}, { maxWaitMs: Infinity }]) {
    const { counts, relayed } = await startRelay(t);
    const reservations = await Promise.all(Array.from({ length: 2000 }, (_, i) => relayed.reserve({ key: i, limit: slots }, options)));
    const holds = reservations.map(({ hold }) => hold ?? assert.fail("no hold"));
    await holds[0]?.settle();
    const renewed = await Promise.all(holds.map((hold) => hold.renew()));
    assert.deepEqual(renewed, holds.map((_, i) => i > 0));
    await Promise.all(holds.map((hold) => hold.settle()));
    assert.ok(counts.opened <= 12, `${counts.opened} connections`);
  }
});

test("at most 32 requests are open, and a caller that gives up closes its request", async (t) => {
  const { counts, relayed } = await startRelay(t);
  const keys = Array.from({ length: 50 }, (_, i) => `open-${i}`);
  const group = relayed.group({ ...slots, limit: 1 });
  const holds = await Promise.all(keys.map((key) => group.acquire(key)));
  const job = new AbortController();
  const waits = keys.map((key) => assert.rejects(group.acquire(key, 1, { signal: job.signal }), { name: "AbortError" }));
  await eventually("the requests are open", () => counts.opened > 32);
  await sleep(100);
  job.abort();
  await Promise.all(waits);
  await eventually("open requests are closed", () => counts.closed > 0);
  assert.ok(counts.opened <= 40, `${counts.opened} connections`);
  await Promise.all(holds.map((hold) => hold.settle()));
});

test("fetch frees the slot at the end of the body, at a read error, at a cancel, and for a body that nobody reads", async (t) => {
  let open: http.ServerResponse | undefined;
  const { key, call } = await startProvider(t, (response) => (open = response).write("la"));
  const endings = [
    async (response: Response) => {
      open?.end("st");
      assert.equal(await response.text(), "last");
    },
    (response: Response) => {
      open?.destroy();
      return assert.rejects(response.text());
    },
    (response: Response) => response.body?.cancel(),
    () => open?.end(),
  ];
  for (const end of endings) {
    const response = await call();
    assert.deepEqual([response.url, await used(key, slots)], [`http://${key}/`, 1]);
    await end(response);
    await usedBecomes(key, slots, 0);
  }
  assert.equal(await used(key, tokens), 4000);
});

test("a cost that is reported after the body replaces the estimate, which stays held until then", async (t) => {
  const { key, call } = await startProvider(t, (response) => response.end("{}"), { maxWaitMs: 1000 });
  const ask = (cost?: number) =>
    withCost(async (spent) => {
      const usedBefore = await used(key, tokens);
      await (await call()).json();
      await usedBecomes(key, slots, 0);
      assert.equal(await used(key, tokens), usedBefore + 1000);
      spent(cost);
    });
  for (const cost of [10, undefined, 9000, 9990]) {
    await ask(cost);
  }
  assert.equal(await used(key, tokens), 20_000);
  await assert.rejects(ask(), DeniedError);
});

test("the last report during a body counts, even if the body outlasts withCost", async (t) => {
  const { key, call } = await startProvider(t, (response) => response.end("la"));
  const [response, spent] = await withCost(async (report) => [await call(), report] as const);
  await usedBecomes(key, slots, 0);
  spent(5);
  spent(7);
  await response.text();
  await usedBecomes(key, tokens, 7);
});

test("each attempt counts, a 429 costs no tokens, and Retry-After pauses the group", async (t) => {
  const statuses = [429, 500, 200, 503];
  const { key, call } = await startProvider(t, (response) => {
    const status = statuses.shift() ?? 0;
    response.writeHead(status, status === 429 ? {} : { "Retry-After": "60" }).end("{}");
  });
  await withCost(async (spent) => {
    while (!(await call()).ok);
    spent(30);
  });
  await usedBecomes(key, slots, 0);
  assert.equal((await call()).status, 503);
  await assert.rejects(limiter.client().group(slots, tokens).acquire(key, 1, { maxWaitMs: 30_000 }), DeniedError);
  assert.equal(await used(key, requests), 4);
});

test("a request that fails frees its slot, and keeps its estimate", async (t) => {
  const { key, call } = await startProvider(t, (response) => response.destroy());
  await assert.rejects(withCost(() => call()), TypeError);
  await assert.rejects(call({ signal: AbortSignal.abort() }), { name: "AbortError" });
  await usedBecomes(key, slots, 0);
  assert.equal(await used(key, tokens), 1000);
});
