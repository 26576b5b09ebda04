// .ci/nightly-steps/nextjs builds the project, and runs this file.
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import { TestLimiter } from "../../src/testing.js";
import { freePort, Program } from "../support/processes.js";
import { streamingRules, type StreamingServer, testStreaming, untilSettled } from "../support/streaming.js";

let limiter: TestLimiter;
let next: Program;
let server: StreamingServer;

before(async () => {
  const project = process.env.NEXT_PROJECT;
  assert.ok(project, "run this test with .ci/nightly nextjs");
  limiter = await TestLimiter.start({ rules: streamingRules });
  const port = String(await freePort());
  const args = [path.join(project, "node_modules/.bin/next"), "start", project, "-H", "127.0.0.1", "-p", port];
  next = new Program(process.execPath, args, { RINGLIMIT_ADDRESSES: limiter.address, NEXT_TELEMETRY_DISABLED: "1" });
  await next.waitFor("Ready");
  server = { url: `http://127.0.0.1:${port}`, client: limiter.client() };
});

after(async () => {
  await next.stop();
  await limiter.stop();
  console.log(next.output);
});

testStreaming("Next.js", () => server);

test("the redirect() of Next.js, which throws, frees its slot", async () => {
  const init = { headers: { "X-API-Key": "thrown" }, redirect: "manual" } as const;
  assert.equal((await fetch(`${server.url}/api/thrown-redirect`, init)).status, 307);
  await untilSettled(server.client, "thrown", 2000);
});

test("next-route.mjs limits a user in Next.js", async () => {
  assert.equal((await fetch(`${server.url}/api/hello`)).status, 401);
  const response = await fetch(`${server.url}/api/hello`, { headers: { Authorization: "Bearer example" } });
  assert.equal(await response.text(), "Hello\n");
  assert.ok(response.headers.has("RateLimit-Remaining"));
  assert.ok(response.headers.has("Access-Control-Allow-Origin"));
  await untilSettled(server.client, "alice", 2000);
});
