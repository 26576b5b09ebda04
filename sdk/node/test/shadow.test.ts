// Tests limits in shadow mode.
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import type { RequestHandler } from "express";
import Fastify from "fastify";
import { Client, type Hold, type Limit } from "../src/index.js";
import { ringlimit } from "../src/middleware/express.js";
import { ringlimit as fastifyHook } from "../src/middleware/fastify.js";
import type { NodeProcess } from "../src/node-process.js";
import { freeAddress, startNode } from "./support/cluster.js";
import { serve } from "./support/express.js";
import { get } from "./support/http.js";
import { eventually } from "./support/processes.js";
import { startProxy } from "./support/proxy.js";

const enforced = { name: "api", limit: 2, window: "24h" };
const shadow = { ...enforced, shadow: true };
const proxies = { trustedProxies: "127.0.0.1" };

/** Limits that deny or delay a client's third request at the latest. */
const strictLimits: Limit[] = [
  shadow,
  { ...shadow, name: "closed", limit: 0 },
  { ...shadow, name: "queue", algorithm: "leaky_bucket", burst: 1 },
  { name: "slots", algorithm: "concurrency", limit: 1, shadow: true },
];

const directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
const rules = path.join(directory, "rules.json");
writeFileSync(rules, JSON.stringify({ tiers: { default: [] }, blocked: [{ client: "mallory" }, { route: "/closed" }] }));
after(() => rmSync(directory, { recursive: true }));

async function usedOf(client: Client, key: string, limit: Limit): Promise<number | undefined> {
  return (await client.usage({ key, limit })).limits[0]?.used;
}

function limitHeaders(headers: object): string[] {
  return Object.keys(headers).filter((name) => /ratelimit|retry-after/i.test(name));
}

let node: NodeProcess;
let address: string;
// An error would hide a failure behind an allowed request.
const newClient = () => new Client({ addresses: address, namespace: "none", timeoutMs: 60_000, onError: assert.ifError });

before(async () => {
  node = startNode({ rules });
  address = await node.ready;
});
after(() => node.stop());

test("a shadow limit reports its decision, and enforcement starts at zero", async () => {
  const client = newClient();
  const request = { key: "ann", limit: shadow };
  const decisions = [await client.check(request), await client.check(request), await client.check(request)];
  const outcomes = decisions.map(({ allowed, rule, limits }) => [allowed, rule, limits?.[0]?.allowed, limits?.[0]?.shadow]);
  assert.deepEqual(outcomes, [
    [true, undefined, true, true],
    [true, undefined, true, true],
    [true, undefined, false, true],
  ]);
  assert.equal((await client.check({ key: "ann", limit: { ...enforced, shadow: false } })).remaining, 1);
});

test("no call denies or delays a request", async () => {
  for (const limit of strictLimits) {
    const request = { key: "bob", cost: 1, limit };
    for (let i = 0; i < 3; i++) {
      const decisions = [
        await newClient().reserve(request),
        await newClient().check(request),
        await newClient().check({ ...request, explain: true }),
        await newClient().peek(request),
        await newClient().wait(request, { maxWaitMs: 1 }),
      ];
      for (const { allowed, delayMs, retryAfterMs, reason } of decisions) {
        assert.deepEqual([allowed, delayMs, retryAfterMs, reason], [true, undefined, undefined, undefined], limit.name);
      }
      assert.equal(await newClient().withHold(request, () => "done"), "done");
    }
  }
});

test("enforced limits in the same batch still deny", async () => {
  const client = newClient();
  const limits = [shadow, enforced, shadow, enforced];
  const decisions = await Promise.all(limits.map((limit) => client.check({ key: "cat", cost: 3, limit })));
  assert.deepEqual(decisions.map(({ allowed }) => allowed), [true, false, true, false]);
});

test("holds, refunds, lookups and resets find the counter", async () => {
  const request = { key: "dan", limit: { ...shadow, limit: 10 } };
  const used = () => usedOf(newClient(), request.key, request.limit);
  await newClient().withHold({ ...request, estimate: 8 }, (hold) => (hold.cost = 5));
  assert.equal(await used(), 5);
  await newClient().refund({ ...request, cost: 2 });
  assert.equal(await used(), 3);
  await newClient().reset(request);
  assert.equal(await used(), 0);
});

test("a ban still denies", async (t) => {
  const request = { key: "mallory", limit: shadow };
  assert.equal((await newClient().check(request)).reason, "blocked");
  assert.equal((await newClient().reserve(request)).allowed, false);
  const app = await serve(t, ringlimit(newClient(), { ...proxies, request: () => request }));
  assert.equal((await get(app, "/")).status, 429);
});

test("the error of an invalid request goes to onError, and only a ban denies the request", async (t) => {
  const errors: string[] = [];
  const client = new Client({ addresses: address, namespace: "none", timeoutMs: 60_000, onError: ({ message }) => errors.push(message) });
  const badNumber = await serve(t, ringlimit(client, { ...proxies, request: () => ({ limit: { ...shadow, limit: NaN } }) }));
  const badKey = await serve(t, ringlimit(client, { ...proxies, keyHeader: "X-API-Key", request: () => ({ limit: shadow }) }));
  const headers = { "X-API-Key": "ip:a" };
  assert.deepEqual([(await get(badNumber, "/")).status, (await get(badKey, "/", headers)).status], [200, 200]);
  assert.match(errors.join("\n"), /^limit.limit: is NaN.*\nX-API-Key: must not begin with "ip:".*$/i);
  assert.equal((await get(badKey, "/closed", headers)).status, 429);
});

test("the middleware allows every request, and sets no headers", async (t) => {
  for (const limit of strictLimits) {
    const options = { ...proxies, request: () => ({ key: "eve", limit }) };
    const app = await serve(t, ringlimit(newClient(), options));
    const fastify = Fastify().addHook("onRequest", fastifyHook(newClient(), options)).get("/", () => "ok");
    for (let i = 0; i < 3; i++) {
      const { status, headers } = await get(app, "/");
      assert.deepEqual([status, limitHeaders(headers)], [200, []], limit.name);
      const reply = await fastify.inject("/");
      assert.deepEqual([reply.statusCode, limitHeaders(reply.headers)], [200, []], limit.name);
    }
  }
});

test("a shadow limit counts as it would if it were enforced around another limit", async (t) => {
  const client = newClient();
  const outer = { ...shadow, name: "outer", limit: 10 };
  const middleware = [outer, enforced].map((limit) => {
    return ringlimit(client, { ...proxies, request: () => ({ key: "fay", limit }) });
  });
  const app = await serve(t, ...middleware);
  assert.equal((await get(app, "/")).headers["ratelimit-limit"], "2");
  assert.deepEqual([(await get(app, "/")).status, (await get(app, "/")).status], [200, 429]);
  await eventually("the denial is refunded", async () => (await usedOf(client, "fay", outer)) === 2);
});

test("an inner shadow limit does not take the cost that is meant for an outer hold", async (t) => {
  // The node may stop before the shadow limit's hold is settled.
  const client = new Client({ addresses: address, namespace: "none", timeoutMs: 60_000, onError: () => undefined });
  const tokens = { ...enforced, name: "tokens", limit: 100, estimate: 50 };
  const limits: Limit[] = [tokens, { name: "slots", algorithm: "concurrency", limit: 1, shadow: true }];
  const middleware = limits.map((limit) => ringlimit(client, { ...proxies, request: () => ({ key: "gus", limit }) }));
  const reportCost: RequestHandler = (_, response, next) => {
    (response.locals.ringlimitHold as Hold).cost = 7;
    next();
  };
  await get(await serve(t, ...middleware, reportCost), "/");
  await eventually("the cost is counted", async () => (await usedOf(client, "gus", tokens)) === 7);
});

test("a shadow limit allows a request that no node decides, without failOpen", async (t) => {
  const problems = [{ status: 503, overloaded: true }, { status: 401 }, { status: 400 }];
  const failing = problems.map((problem) => {
    return startProxy(t, "", (response) => void response.writeHead(problem.status).end(JSON.stringify(problem)));
  });
  const addresses = [await freeAddress(), ...(await Promise.all(failing)).map(({ address }) => address)];
  for (const address of addresses) {
    const errors: Error[] = [];
    const client = new Client({ addresses: address, namespace: "none", timeoutMs: 60_000, onError: (error) => errors.push(error) });
    const request = { key: "ann", limit: { ...shadow, onFailure: "deny" } } as const;
    for (const decision of [await client.check(request), await client.reserve(request), await client.wait(request)]) {
      assert.ok(decision.allowed && decision.error);
    }
    assert.equal(await client.withHold(request, () => "done"), "done");
    const app = await serve(t, ringlimit(client, { ...proxies, request: () => request }));
    assert.equal((await get(app, "/")).status, 200);
    assert.deepEqual([errors.length, client.failedOpen], [5, 0]);
    assert.equal((await client.check({ key: "ann", limit: enforced }).catch(() => undefined))?.allowed ?? false, false);
  }
});

test("a request without a key or an address is allowed", async (t) => {
  const client = new Client({ addresses: await freeAddress(), namespace: "none", onError: () => undefined });
  const dropAddress: RequestHandler = (request, _, next) => {
    Object.defineProperties(request.socket, { remoteAddress: { value: undefined }, localAddress: { value: undefined } });
    next();
  };
  const app = await serve(t, dropAddress, ringlimit(client, { ...proxies, request: () => ({ limit: shadow }) }));
  assert.equal((await get(app, "/")).status, 200);
});
