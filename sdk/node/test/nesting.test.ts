import assert from "node:assert/strict";
import { once } from "node:events";
import http, { type IncomingMessage, type ServerResponse } from "node:http";
import { after, before, test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import express from "express";
import fastify from "fastify";
import { Client, type Limit } from "../src/index.js";
import { ringlimit as forExpress } from "../src/middleware/express.js";
import { ringlimit as forFastify } from "../src/middleware/fastify.js";
import { ringlimit as forHttp, type MiddlewareOptions, type RequestFields } from "../src/middleware/http.js";
import { Encoder } from "../src/encoder.js";
import { Refunds } from "../src/refunds.js";
import { TestLimiter } from "../src/testing.js";
import { Turns } from "../src/turns.js";
import { dailyRule } from "./support/cluster.js";
import { get } from "./support/http.js";
import { eventually, freePort } from "./support/processes.js";
import { type Behavior, relay, startProxy } from "./support/proxy.js";

type Layer = [Client, MiddlewareOptions<unknown>];
type Handler = (request: IncomingMessage, response: ServerResponse) => void;

const frameworks: Record<string, (layers: Layer[]) => Handler | Promise<Handler>> = {
  Express(layers) {
    const app = express().set("env", "test");
    app.use(layers.map((layer) => forExpress(...layer)));
    return app.use((_, response) => response.send("ok"));
  },
  async Fastify(layers) {
    const app = fastify();
    layers.forEach((layer, i) => {
      if (i === 0) {
        app.addHook("onRequest", forFastify(...layer));
      } else {
        app.addHook("preHandler", forFastify(...layer));
      }
    });
    await app.get("/*", () => "ok").ready();
    return (request, response) => app.routing(request, response);
  },
  // As in the recipe for Koa.
  "headers before the handler": (layers) => onion(layers, "before"),
  "headers after the handler": (layers) => onion(layers, "after"),
};

function onion(layers: Layer[], order: "before" | "after"): Handler {
  const admits = layers.map((layer) => forHttp(...layer));
  async function run(depth: number, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const admission = await admits[depth]?.(undefined, request, response);
    if (!admission) {
      return;
    }
    const { headers, status } = admission;
    const setHeaders = () => response.setHeaders(new Map(Object.entries(headers)));
    if (status !== undefined) {
      setHeaders().statusCode = status;
    } else if (order === "before") {
      setHeaders();
      await run(depth + 1, request, response);
    } else {
      await run(depth + 1, request, response);
      setHeaders();
    }
  }
  return (request, response) => void run(0, request, response).then(() => response.end());
}

const rules = [
  dailyRule("daily", 100, { always: true }),
  dailyRule("trial", 5, { route_pattern: "/mixed", shadow: true }),
  dailyRule("tokens", 1000, { route_pattern: "/mixed", estimate: 30 }),
  dailyRule("address", 100, { route_pattern: "/mixed", by: ["ip"] }),
  dailyRule("closed", 0, { route_pattern: "/closed", by: ["ip"] }),
  { name: "slots", route_pattern: "/mixed", algorithm: "concurrency", limit: 100 },
];

let limiter: TestLimiter;
let client: Client;
before(async () => {
  limiter = await TestLimiter.start({ rules: { tiers: { default: rules } } });
  client = limiter.client({ timeoutMs: 60_000 });
});
after(() => limiter.stop());

const quota = (name: string, limit: number): Limit => ({
  name,
  algorithm: "fixed_window",
  starts: "first_request",
  limit,
  window: "24h",
});
const outer = quota("outer", 100);
const middle = quota("middle", 50);
const never = quota("never", 0);

function layer(fields: RequestFields, through = client): Layer {
  return [through, { request: () => fields, trustedProxies: ["127.0.0.1"] }];
}

async function used(key: string, limit: Limit): Promise<number | undefined> {
  return (await client.usage({ key, limit })).limits[0]?.used;
}

/** A denial waits only briefly for its refunds. */
function untilUsed(key: string, limit: Limit, units: number): Promise<void> {
  return eventually(`${limit.name} has ${units} units used`, async () => (await used(key, limit)) === units);
}

let visitors = 0;

async function start(t: TestContext, framework: string, layers: Layer[]) {
  const server = http.createServer(await frameworks[framework]?.(layers));
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const ip = `192.0.2.${++visitors}`;
  return { ip, visit: (path = "/") => get(`127.0.0.1:${port}`, path, { "x-forwarded-for": ip }) };
}

for (const name of Object.keys(frameworks)) {
  test(`${name}: a denial refunds each outer limit on its key once`, async (t) => {
    const key = `${name} once`;
    const { visit } = await start(t, name, [
      layer({ key, limit: outer, cost: 3, tier: "unknown" }),
      layer({ key: `${key} organization`, limit: outer }),
      layer({ key, limit: middle }),
      layer({ key, limit: quota("inner", 2) }),
    ]);
    for (const status of [200, 200, 429, 429, 429]) {
      assert.equal((await visit()).status, status);
    }
    await untilUsed(key, outer, 6);
    await untilUsed(key, middle, 2);
    assert.equal(await used(`${key} organization`, outer), 5);
    assert.equal(await used(key, outer), 6);
  });

  test(`${name}: a denial releases the holds on every key`, async (t) => {
    const key = `${name} holds`;
    const tokens = { ...quota("tokens", 1000), estimate: 30 };
    const { visit } = await start(t, name, [
      layer({ key: `${key} organization`, limit: tokens }),
      layer({ key, limit: tokens }),
      layer({ key, limit: quota("inner", 1) }),
    ]);
    assert.deepEqual([(await visit()).status, (await visit()).status], [200, 429]);
    for (const holder of [key, `${key} organization`]) {
      await eventually("only the served request is charged", async () => {
        const [usage] = (await client.usage({ key: holder, limit: tokens })).limits;
        return usage?.used === 30 && !usage.inUse;
      });
    }
  });

  test(`${name}: a response has the headers of the denial, or else lists all limits`, async (t) => {
    const key = `${name} headers`;
    const limits = [outer, quota("strict", 9), middle];
    const allowing = await start(
      t,
      name,
      limits.map((limit) => layer({ key, limit })),
    );
    const allowed = (await allowing.visit()).headers;
    assert.deepEqual([allowed["ratelimit-remaining"], allowed["x-ratelimit-limit"]], ["8", "9"]);
    assert.equal(allowed["ratelimit-policy"], '"outer";q=100;w=86400, "strict";q=9;w=86400, "middle";q=50;w=86400');
    assert.match(String(allowed.ratelimit), /^"outer";a=99;[^,]+, "strict";a=8;[^,]+, "middle";a=49;[^,]+$/);

    const denying = await start(t, name, [layer({ key, limit: outer }), layer({ key, limit: never })]);
    const denied = (await denying.visit()).headers;
    assert.deepEqual([denied["ratelimit-limit"], denied["ratelimit-reset"]], ["0", undefined]);

    const down = limiter.client({ onError: () => undefined });
    down.close();
    const failing = await start(t, name, [layer({ key, limit: outer }), layer({ key }, down)]);
    const { status, headers } = await failing.visit();
    assert.deepEqual([status, Object.keys(headers).filter((header) => header.includes("ratelimit"))], [503, []]);
    await untilUsed(key, outer, 1);
  });
}

test("the headers list a name once, and leave out dry runs and a middleware that sends no headers", async (t) => {
  const key = "listed";
  const odd = 'a, "b";r=1';
  const { visit } = await start(t, "Express", [
    layer({ key, limit: quota(odd, 20) }),
    [client, { request: () => ({ key, limit: middle }), headers: false, trustedProxies: "127.0.0.1" }],
    layer({ key, limit: { ...never, shadow: true } }),
    layer({ key, limit: outer }),
    layer({ key: `${key} team`, limit: quota(odd, 10) }),
    layer({ key: `${key} organization`, limit: quota(odd, 30) }),
  ]);
  const { headers } = await visit();
  assert.equal(headers["ratelimit-policy"], `${JSON.stringify(odd)};q=10;w=86400, "outer";q=100;w=86400`);
  assert.deepEqual(String(headers.ratelimit).match(/;a=\d+/g), [";a=9", ";a=99"]);
});

test("a limit per address keeps counting, even if the user is anonymous", async (t) => {
  for (const key of ["alice", undefined]) {
    const layers = [layer({ limit: outer }), layer({ key, limit: middle }), layer({ key, limit: never })];
    const { ip, visit } = await start(t, "Express", layers);
    assert.equal((await visit()).status, 429);
    await untilUsed(key ?? `ip:${ip}`, middle, 0);
    assert.equal(await used(`ip:${ip}`, outer), 1);
  }
});

test("failed logins stay counted", async (t) => {
  const options = { trustedProxies: ["127.0.0.1"] };
  const closedAddress = layer({ key: undefined, route: "GET /closed" });
  let visits = 0;
  const omitsKey: Layer = [client, { ...options, request: () => ({ ...(visits === 0 && { key: "ann" }), limit: never }) }];
  for (const inner of [layer({ key: undefined, limit: never }), closedAddress, omitsKey]) {
    const { ip, visit } = await start(t, "Express", [[client, options], layer({ limit: outer }), inner]);
    for (visits = 0; visits < 2; visits++) {
      assert.equal((await visit()).status, 429);
    }
    assert.equal(await used(`ip:${ip}`, outer), 2);
    assert.equal((await client.peek({ key: `ip:${ip}` })).remaining, 98);
  }
});

test("a limit per address is refunded if another limit per address denies", async (t) => {
  const { ip, visit } = await start(t, "Express", [layer({ limit: outer }), layer({ limit: never })]);
  assert.equal((await visit()).status, 429);
  await untilUsed(`ip:${ip}`, outer, 0);
});

test("a rule by address keeps counting for an anonymous user, unless a limit per address denies", async (t) => {
  for (const [inner, remaining] of [
    [{ key: undefined, limit: never }, 99],
    [{ limit: never }, 100],
  ] as const) {
    const { ip, visit } = await start(t, "Express", [layer({ key: undefined }), layer(inner)]);
    assert.equal((await visit("/mixed")).status, 429);
    await eventually("the refund arrives", async () => {
      const { limits = [] } = await client.peek({ key: `ip:${ip}`, ip, route: "GET /mixed" });
      const left = new Map(limits.map((limit) => [limit.rule, limit.remaining]));
      return left.get("daily") === 100 && left.get("address") === remaining;
    });
  }
});

test("a refund leaves out shadow denials, held limits and rules by address", async (t) => {
  const key = "mixed";
  const { ip, visit } = await start(t, "Express", [layer({ key }), layer({ key, limit: never })]);
  const request = { key, ip, route: "GET /mixed" };
  await client.check({ ...request, cost: 5 });
  assert.equal((await visit("/mixed")).status, 429);
  const expected = { daily: 95, trial: 0, tokens: 995, address: 94, slots: 100 };
  await eventually("only the daily quota is refunded", async () => {
    const { limits = [] } = await client.peek(request);
    return isDeepStrictEqual(Object.fromEntries(limits.map(({ rule, remaining }) => [rule, remaining])), expected);
  });
});

test("a request that has failed open is not refunded", async (t) => {
  const errors: Error[] = [];
  const down = limiter.client({ failOpen: true, onError: (error) => errors.push(error) });
  down.close(); // its checks fail, but it would still send refunds
  const key = "failed open";
  await client.check({ key, limit: outer });
  const { visit } = await start(t, "Express", [layer({ key, limit: outer }, down), layer({ key, limit: never })]);
  assert.equal((await visit()).status, 429);
  assert.deepEqual([await used(key, outer), errors.length], [1, 1]);
});

/** Returns a client whose calls pass through a proxy. `refund` answers the refunds. */
async function throughProxy(t: TestContext, refund: Behavior, others: string[] = []) {
  const behavior: Behavior = (response, forward) => {
    return (response.req.url === "/v1/refund" ? refund : relay)(response, forward);
  };
  const { address, posts } = await startProxy(t, limiter.address, behavior);
  const errors: Error[] = [];
  const onError = (error: Error) => errors.push(error);
  const options = { addresses: [address, ...others], namespace: "none", timeoutMs: 600_000, onError };
  return { proxied: new Client(options), posts, errors };
}

test("a request that has been served is not refunded", async (t) => {
  const key = "served";
  const [first, second] = [forHttp(...layer({ key, limit: outer })), forHttp(...layer({ key, limit: never }))];
  const server = http.createServer();
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const answer = get(`127.0.0.1:${port}`, "/", {});
  const [request, response] = (await once(server, "request")) as Parameters<Handler>;
  await first(undefined, request, response);
  response.flushHeaders();
  assert.equal((await second(undefined, request, response)).status, 429);
  response.end();
  assert.deepEqual([(await answer).status, await used(key, outer)], [200, 1]);
});

test("a limit whose window has ended is not refunded", async (t) => {
  const { proxied, posts } = await throughProxy(t, relay);
  const key = "late";
  const slow: Layer = [client, { request: () => sleep(1100, { key, limit: never }), trustedProxies: ["127.0.0.1"] }];
  const { visit } = await start(t, "Express", [layer({ key, limit: { ...outer, window: "1s" } }, proxied), slow]);
  assert.equal((await visit()).status, 429);
  assert.deepEqual(posts, ["/v1/checks"]);
});

test("a refund is dropped if its window ends while it waits for its turn", async () => {
  const refunds = new Refunds(new Encoder(""), new Turns(performance, 60_000));
  const decision = { allowed: true, delay_ms: 0, rule: "outer", per_address: [], nodeTime: 0 };
  const resetAt = (ms: number) => ({ ...decision, reset_at: new Date(ms).toISOString() });
  const slow = Array.from({ length: 8 }, () => refunds.prepare({ key: "slow" }, resetAt(1e9), () => sleep(200))(false));
  const posts: string[] = [];
  await refunds.prepare({ key: "late" }, resetAt(100), (body) => Promise.resolve(posts.push(body)))(false);
  await Promise.all(slow);
  assert.deepEqual(posts, []);
});

test("a lost refund is reported, and is not repeated", async (t) => {
  const { proxied, posts, errors } = await throughProxy(t, (response) => void response.destroy());
  const key = "lost";
  const { visit } = await start(t, "Express", [layer({ key, limit: outer }, proxied), layer({ key, limit: never })]);
  assert.equal((await visit()).status, 429);
  await eventually("the failure is reported", () => errors.length === 1);
  assert.deepEqual(posts, ["/v1/checks", "/v1/refund"]);
});

test("hanging refunds hold up no denial, and use few connections", async (t) => {
  const gate = new EventTarget();
  const opened = once(gate, "open");
  const { proxied, posts, errors } = await throughProxy(t, (response, forward) => {
    return opened.then(() => relay(response, forward));
  });
  const key = "burst";
  const { visit } = await start(t, "Express", [layer({ key, limit: outer }, proxied), layer({ key, limit: never })]);
  const answers = await Promise.all(Array.from({ length: 30 }, () => visit()));
  assert.deepEqual(new Set(answers.map(({ status }) => status)), new Set([429]));
  assert.ok(posts.filter((path) => path === "/v1/refund").length <= 8);
  gate.dispatchEvent(new Event("open"));
  await untilUsed(key, outer, 0);
  assert.deepEqual(errors, []);
});

test("a refund goes to the node that has allowed the request", async (t) => {
  const other = await startProxy(t, limiter.address, relay);
  const { proxied, posts } = await throughProxy(t, relay, [other.address]);
  const key = "same node";
  const { visit } = await start(t, "Express", [layer({ key, limit: outer }, proxied), layer({ key, limit: never })]);
  for (let i = 0; i < 4; i++) {
    await visit();
    await untilUsed(key, outer, 0);
  }
  for (const paths of [posts, other.posts]) {
    assert.match(paths.join(""), /^(\/v1\/checks\/v1\/refund)*$/);
  }
});
