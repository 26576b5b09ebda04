import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Client, type Limit, type RinglimitError } from "../src/index.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { TestLimiter } from "../src/testing.js";
import { Turns } from "../src/turns.js";
import { relay, startProxy } from "./support/proxy.js";

const limit: Limit = { name: "burst", algorithm: "fixed_window", starts: "first_request", limit: 10_000, window: "24h" };

let limiter: TestLimiter;
before(async () => (limiter = await TestLimiter.start()));
after(() => limiter.stop());

function clientOf(address: string, timeoutMs = 600_000): Client {
  return new Client({ addresses: [address], namespace: "none", timeoutMs });
}

function times<Result>(length: number, call: (i: number) => Result): Result[] {
  return Array.from({ length }, (_, i) => call(i));
}

function storeOf(client: Client): RinglimitStore {
  const store = new RinglimitStore({ client, prefix: "burst:" });
  store.init({ windowMs: 86_400_000 });
  return store;
}

for (const [name, call] of Object.entries<(client: Client, key: string) => Promise<unknown>>({
  refund: (client, key) => client.refund({ key, limit }),
  reset: (client, key) => client.reset({ key, limit }),
  usage: (client, key) => client.usage({ key, limit }),
  quota: (client, key) => client.quota({ key, limit }),
  pause: (client, key) => client.group(limit).pause(key, 1),
  "check with explain": (client, key) => client.check({ key, limit, explain: true }),
  "peek with explain": (client, key) => client.peek({ key, limit, explain: true }),
  "a store's decrement": (client, key) => storeOf(client).decrement(key),
  "a store's resetKey": (client, key) => storeOf(client).resetKey(key),
})) {
  test(`${name} sends a burst over 8 connections`, async (t) => {
    const { address, posts, sockets } = await startProxy(t, limiter.address, relay);
    const client = clientOf(address);
    await Promise.all(times(40, (i) => call(client, `${name} ${i}`)));
    assert.deepEqual([posts.length, sockets.length], [40, 8]);
  });
}

test("each of 5,000 refunds is counted once", async () => {
  const client = limiter.client();
  const request = { key: "once", limit };
  await client.check({ ...request, cost: 6000 });
  await Promise.all(times(5000, () => client.refund(request)));
  assert.equal((await client.quota(request)).used, 1000);
});

test("waiting refunds delay no other kind of call, and survive close", async (t) => {
  const gate = new EventTarget();
  const opened = once(gate, "open");
  const { address } = await startProxy(t, limiter.address, (response, forward) => {
    return response.req.url === "/v1/refund" ? opened.then(() => relay(response, forward)) : relay(response, forward);
  });
  const client = clientOf(address);
  const request = { key: "behind", limit };
  const refunds = times(20, () => client.refund(request));
  await client.check({ ...request, cost: 29 });
  await client.check({ ...request, explain: true });
  assert.equal((await client.quota(request)).used, 30);
  client.close();
  gate.dispatchEvent(new Event("open"));
  await Promise.all(refunds);
  assert.equal((await limiter.client().quota(request)).used, 10);
});

test("the calls that wait for a hung node fail as in any outage, without being sent", async (t) => {
  const ignore = () => undefined;
  const { address, posts } = await startProxy(t, "", ignore, ignore);
  const client = clientOf(address, 1000);
  const errors = await Promise.all(times(100, () => client.refund({ key: "hung" }).catch((error: unknown) => error)));
  const unsent = (errors as RinglimitError[]).filter(({ mayHaveCounted }) => !mayHaveCounted);
  assert.equal(unsent.length, 100 - posts.length);
  assert.ok(posts.length <= 40, `${posts.length} calls were sent`);
  assert.ok(unsent.every(({ overloaded }) => !overloaded));
});

test("a middleware's refund gets a whole timeout after the refunds ahead of it have hung", async (t) => {
  let refunds = 0;
  const { address } = await startProxy(t, limiter.address, (response, forward) => {
    const hangs = response.req.url === "/v1/refund" && ++refunds <= 8;
    return hangs ? undefined : sleep(200).then(() => relay(response, forward));
  });
  const client = clientOf(address, 2000);
  const request = { key: "after a hang", limit };
  const decisions = await Promise.all(times(12, () => client.decideForMiddleware(request)));
  const outcomes = await Promise.allSettled(decisions.map(async ({ refund }) => refund?.(false)));
  assert.equal(outcomes.filter(({ status }) => status === "rejected").length, 8);
  assert.equal((await limiter.client().quota(request)).used, 8);
});

/** Runs 9 calls with a timeout of 100, of which the first 8 end at the given time. It returns the last call's deadline. */
async function deadlineAfter(time: number, outcome: () => Promise<void>): Promise<number> {
  let now = 0;
  const turns = new Turns({ now: () => now }, 100);
  const ahead = Promise.allSettled(times(8, () => turns.run(() => nextTurn().then(outcome))));
  const last = turns.run((deadline) => Promise.resolve(deadline));
  now = time;
  const [deadline] = await Promise.all([last, ahead]);
  return deadline;
}

test("only a success starts the timeout of a waiting call again", async () => {
  assert.equal(await deadlineAfter(1000, () => Promise.resolve()), 1100);
  assert.equal(await deadlineAfter(1000, () => Promise.reject(new Error("failed"))), 100);
});

test("a call that has waited for more than 10 timeouts is dropped as overload", async () => {
  const dropped = { code: "timeout", overloaded: true, mayHaveCounted: false };
  await assert.rejects(deadlineAfter(1001, () => Promise.resolve()), dropped);
});
