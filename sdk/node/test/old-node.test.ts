// Tests what happens if a node is older than this package.
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { RateLimiterMemory } from "rate-limiter-flexible";
import { Client, type ClientOptions } from "../src/index.js";
import { ringlimit } from "../src/middleware/express.js";
import { RateLimiterRinglimit } from "../src/stores/rate-limiter-flexible.js";
import { TestLimiter } from "../src/testing.js";
import { readable, unverifiedIp } from "../src/wire.js";
import { serve } from "./support/express.js";
import { startProxy } from "./support/proxy.js";

const upgrade = /upgrade the servers before their clients/;
const limit = { name: "api", limit: 2, window: "1h" };
const proxies = { trustedProxies: "127.0.0.1" };

/** Returns a client whose node refuses the field as unknown, and allows every request without it. */
async function connect(t: TestContext, field: string, options: Partial<ClientOptions> = {}) {
  const allowed = { allowed: true, rule: "api", response: { headers: {} } };
  const bodies: string[] = [];
  const { address } = await startProxy(t, "", async (response) => {
    const body = await text(response.req);
    bodies.push(body);
    const isRefused = body.includes(`"${field}":`);
    const refusal = { status: 400, field, detail: `${field}: unknown field; expected one of: key` };
    if (response.req.url === "/v1/checks") {
      const { checks } = JSON.parse(body) as { checks: unknown[] };
      response.end(JSON.stringify({ verdicts: checks.map(() => (isRefused ? { error: refusal } : allowed)) }));
    } else if (["/v1/acquire", "/v1/pause", "/v1/reserves"].includes(response.req.url ?? "")) {
      response.writeHead(404).end(JSON.stringify({ status: 404 }));
    } else {
      response.writeHead(isRefused ? 400 : 200).end(JSON.stringify(isRefused ? refusal : allowed));
    }
  });
  const errors: Error[] = [];
  const client = new Client({ addresses: address, namespace: "none", timeoutMs: 60_000, onError: (error) => errors.push(error), ...options });
  return { client, errors, bodies };
}

test("every call says to upgrade", async (t) => {
  const { client } = await connect(t, "readable");
  for (const request of [{ key: "ann" }, { key: "ann", limit }]) {
    for (const { allowed, error } of [await client.check(request), await client.peek(request), await client.reserve(request)]) {
      assert.equal(allowed, false);
      assert.match(String(error), upgrade);
    }
    for (const method of ["refund", "reset", "usage"] as const) {
      await assert.rejects(client[method](request), { code: "unavailable", message: upgrade, mayHaveCounted: false });
    }
  }
});

test("a caller does not wait for a node that has no line", async (t) => {
  const { client } = await connect(t, "another");
  const saysToUpgrade = (error: Error) => upgrade.test(String(error.cause));
  await assert.rejects(client.wait({ key: "ann", limit }), saysToUpgrade);
  await assert.rejects(client.group(limit).acquire("ann"), saysToUpgrade);
  await assert.rejects(client.group(limit).pause("ann", 1000), upgrade);
});

test("a request that is allowed without a decision is reported", async (t) => {
  const { client, errors } = await connect(t, "readable", { failOpen: true });
  const options = { storeClient: client, keyPrefix: "api", points: 2, duration: 60 };
  const calls = [
    () => client.check({ key: "ann", limit }),
    () => client.check({ key: "ann", limit: { ...limit, shadow: true } }),
    () => new RateLimiterRinglimit({ ...options, failOpen: true }).consume("ann"),
    () => new RateLimiterRinglimit({ ...options, insuranceLimiter: new RateLimiterMemory(options) }).consume("ann"),
  ];
  for (const call of calls) {
    await call();
    assert.match(String(errors.splice(0)), upgrade);
  }
  assert.equal(client.failedOpen, 2);
});

test("a store throws the error", async (t) => {
  const { client } = await connect(t, "readable");
  await assert.rejects(new RateLimiterRinglimit({ storeClient: client, points: 2, duration: 60 }).consume("ann"), upgrade);
});

test("the middleware does not blame the visitor for a refused preflight", async (t) => {
  const { client, errors } = await connect(t, "readable");
  const app = await serve(t, ringlimit(client, proxies));
  const headers = { Origin: "https://app.test", "Access-Control-Request-Method": "GET" };
  assert.equal((await fetch(`http://${app}/`, { method: "OPTIONS", headers })).status, 503);
  assert.match(String(errors), upgrade);
});

const marksOf = (body: string) => ["secret", "readable", "unverified_ip"].filter((name) => body.includes(`"${name}":true`)).join(" ");

test("the middleware marks a user name and a forwarded address", async (t) => {
  const { client, errors, bodies } = await connect(t, "another");
  const app = await serve(t, ringlimit(client, { keyHeader: "X-Auth-User" }));
  const headers = { "X-Auth-User": "ann", "X-Forwarded-For": "198.51.100.7" };
  assert.equal((await fetch(`http://${app}/`, { headers })).status, 200);
  assert.deepEqual([bodies.map(marksOf), errors], [["secret readable unverified_ip"], []]);
});

test("a refund has the marks of its check", async (t) => {
  const { client, bodies } = await connect(t, "another");
  const { refund } = await client.decideForMiddleware({ key: "ann", ip: "198.51.100.7", secret: true, [readable]: true, [unverifiedIp]: true });
  await refund?.(false);
  assert.deepEqual(bodies.map(marksOf), ["secret readable unverified_ip", "secret readable unverified_ip"]);
});

test("a misspelled field is invalid, and does not fail open", async (t) => {
  const limiter = await TestLimiter.start();
  t.after(() => limiter.stop());
  const misspelled = { ...limit, brust: 1 };
  const check = limiter.client({ failOpen: true }).check({ key: "ann", limit: misspelled });
  await assert.rejects(check, { code: "invalid", field: "limit.brust" });
});
