// Tests an application's answers to a used-up limit and to an outage. To run it: node --test limits.test.mjs
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, beforeEach, test } from "node:test";
import express from "express";
import { ringlimit } from "ringlimit/express";
import { TestLimiter } from "ringlimit/testing";

const rule = { name: "api", algorithm: "sliding_window_log", limit: 1, window: "1h" };
const limiter = await TestLimiter.start({ rules: { tiers: { default: [rule] } } });

const app = express();
app.use(ringlimit(limiter.client()));
app.get("/", (request, response) => response.send("Hello\n"));
const server = app.listen(0, "127.0.0.1").unref();
await once(server, "listening");
const url = `http://127.0.0.1:${server.address().port}/`;

beforeEach(() => limiter.reset());
after(() => limiter.stop());

test("a request gets 503 while the cluster is down", async () => {
  await limiter.stop();
  assert.equal((await fetch(url)).status, 503);
});

test("the second request gets 429", async () => {
  assert.equal((await fetch(url)).status, 200);
  assert.equal((await fetch(url)).status, 429);
});
