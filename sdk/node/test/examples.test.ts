import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { TestLimiter } from "../src/testing.js";
import { dailyRule } from "./support/cluster.js";
import { freePort, Program } from "./support/processes.js";

type Send = (init: RequestInit) => Promise<Response> | Response;

const root = path.join(__dirname, "../..");
const project = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
const origin = "https://app.example.com";

// The examples import the package by its name. Another test rebuilds dist meanwhile, so they use the tests' build.
before(() => {
  cpSync(path.join(root, "examples"), project, { recursive: true });
  const installed = path.join(project, "node_modules/ringlimit");
  mkdirSync(installed, { recursive: true });
  cpSync(path.join(root, "package.json"), path.join(installed, "package.json"));
  symlinkSync(path.join(root, "build/src"), path.join(installed, "dist"));
  for (const library of ["express", "hono", "@hono", "koa", "@koa", "prom-client"]) {
    symlinkSync(path.join(root, "node_modules", library), path.join(project, "node_modules", library));
  }
});

after(() => rmSync(project, { recursive: true }));

async function startLimiter(t: TestContext): Promise<TestLimiter> {
  const limiter = await TestLimiter.start({ rules: { tiers: { default: [dailyRule("daily", 2)] } } });
  t.after(() => limiter.stop());
  return limiter;
}

/** Checks that a page on another origin can read every answer, and that preflights are free. */
async function assertLimits(limiter: TestLimiter, send: Send): Promise<void> {
  const expect = async (status: number, init: RequestInit) => {
    const response = await send(init);
    assert.equal(response.status, status);
    assert.equal(response.headers.get("Access-Control-Allow-Origin"), origin);
    return response;
  };
  const preflight = { method: "OPTIONS", headers: { Origin: origin, "Access-Control-Request-Method": "GET" } };
  const request = { headers: { Origin: origin, Authorization: "Bearer example" } };
  await expect(204, preflight);
  assert.equal(await (await expect(200, request)).text(), "Hello\n");
  await expect(200, request);
  const { headers } = await expect(429, request);
  assert.ok(Number(headers.get("Retry-After")) > 80_000);
  assert.match(headers.get("Access-Control-Expose-Headers") ?? "", /Retry-After/);
  await expect(204, preflight);
  await limiter.stop();
  await expect(503, request);
}

for (const file of ["hono.mjs", "koa.mjs"]) {
  test(`${file} limits each client, and its refusals have CORS headers`, async (t) => {
    const limiter = await startLimiter(t);
    const port = String(await freePort());
    const variables = { PORT: port, RINGLIMIT_ADDRESSES: limiter.address };
    const program = new Program(process.execPath, [path.join(project, file)], variables);
    t.after(() => program.stop());
    await program.waitFor("listening");
    const send: Send = (init) => fetch(`http://127.0.0.1:${port}/`, init);
    const other = await send({ headers: { "X-Forwarded-For": "192.0.2.1" } });
    assert.equal(other.headers.get("RateLimit-Remaining"), "1");
    await assertLimits(limiter, send);
  });
}

// Next.js calls the function that has the method's name, with a standard Request.
test("next-route.mjs limits a user, and its refusals have CORS headers", async (t) => {
  const limiter = await startLimiter(t);
  process.env.RINGLIMIT_ADDRESSES = limiter.address;
  const file = pathToFileURL(path.join(project, "next-route.mjs")).href;
  const route = (await import(file)) as Record<"GET" | "OPTIONS", (request: Request) => Promise<Response>>;
  const send: Send = (init) => route[init.method ? "OPTIONS" : "GET"](new Request("http://localhost/api/hello", init));
  assert.equal((await send({})).status, 401);
  await assertLimits(limiter, send);
});

test("limits.test.mjs passes", async () => {
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const args = ["--test-reporter=tap", "limits.test.mjs"];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: project, env });
  assert.match(stdout, /# pass 2\n# fail 0/);
});

/** Starts a model that rejects a fifth call at once, and returns its URL. Each answer costs 7 tokens. */
async function startModel(t: TestContext): Promise<string> {
  let running = 0;
  const server = createServer((request, response) => {
    request.resume();
    response.statusCode = ++running > 4 ? 429 : 200;
    setTimeout(() => {
      running--;
      response.end(JSON.stringify({ choices: [{ message: { content: "la" } }], usage: { total_tokens: 7 } }));
    }, 700); // the limit on requests would let six calls start meanwhile
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("two processes of model-worker.mjs share the model's limits", async (t) => {
  const limiter = await startLimiter(t);
  const env = { ...process.env, LIMITER_ADDRESSES: limiter.address, MODEL_URL: await startModel(t) };
  const work = (THROUGH_FETCH: string) =>
    promisify(execFile)(process.execPath, ["model-worker.mjs", "a", "b", "c", "d"], { cwd: project, env: { ...env, THROUGH_FETCH } });
  for (const { stdout } of await Promise.all([work(""), work("1")])) {
    assert.equal(stdout, "la\n".repeat(4));
  }
  const limit = { name: "tokens", limit: 90_000, window: "1m" };
  const { remaining } = await limiter.client({ namespace: "assistant" }).peek({ key: "model", limit });
  assert.equal(remaining, 90_000 - 8 * 7);
});

test("docs/workers.md quotes model-worker.mjs", () => {
  const excerpts = [...readFileSync(path.join(root, "../../docs/workers.md"), "utf8").matchAll(/```js\n(.*?)```/gs)];
  assert.ok(excerpts.length > 0);
  for (const [, excerpt = ""] of excerpts) {
    assert.ok(readFileSync(path.join(root, "examples/model-worker.mjs"), "utf8").includes(excerpt), excerpt);
  }
});

test("metrics.mjs exports the time of a failed call, and the manual quotes it", async (t) => {
  const file = path.join(project, "metrics.mjs");
  const quoted = /```js\n(.*?)```/s.exec(readFileSync(path.join(root, "../../docs/monitoring.md"), "utf8"))?.[1];
  assert.ok(quoted);
  for (const paragraph of quoted.split("\n\n")) {
    assert.ok(readFileSync(file, "utf8").includes(paragraph), paragraph);
  }

  const limiter = await startLimiter(t);
  const port = String(await freePort());
  const program = new Program(process.execPath, [file], { PORT: port, RINGLIMIT_ADDRESSES: limiter.address });
  t.after(() => program.stop());
  await program.waitFor("listening");
  const get = (route: string) => fetch(`http://127.0.0.1:${port}${route}`);
  for (const status of [200, 200, 429]) {
    assert.equal((await get("/")).status, status);
  }
  assert.match(await (await get("/metrics")).text(), /^ringlimit_client_last_error_timestamp_seconds 0$/m);
  await limiter.stop();
  assert.equal((await get("/")).status, 200);
  assert.match(await (await get("/metrics")).text(), /^ringlimit_client_last_error_timestamp_seconds \d{10}(\.\d+)?$/m);
});
