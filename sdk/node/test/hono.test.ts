import { once } from "node:events";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "@hono/node-server";
import { getConnInfo } from "@hono/node-server/conninfo";
import { type Context, Hono, type Next } from "hono";
import { stream } from "hono/streaming";
import { holdOf, ringlimit } from "../src/middleware/fetch.js";
import { TestLimiter } from "../src/testing.js";
import { streamingRules, type StreamingServer, testStreaming } from "./support/streaming.js";

let limiter: TestLimiter;
let listener: Server;
let server: StreamingServer;

function answer(c: Context): Response {
  const hold = holdOf(c.req.raw) ?? { cost: 0 };
  const words = Number(c.req.query("words")) || Infinity;
  return stream(c, async (output) => {
    output.onAbort(() => void (hold.cost = 77));
    for (let sent = 1; sent <= words && !output.aborted; sent++) {
      hold.cost = sent;
      await output.write("word ");
      await sleep(20);
    }
  });
}

before(async () => {
  limiter = await TestLimiter.start({ rules: streamingRules });
  const client = limiter.client();
  const limit = ringlimit(client, {
    trustedProxies: ["127.0.0.1"],
    peerAddress: (_, c: Context) => getConnInfo(c).remote.address,
  });
  const limitedNext = limit(async (_, c: Context, next: Next) => {
    await next();
    return c.res;
  });
  const app = new Hono();
  app.use(async (c: Context, next) => {
    c.res = await limitedNext(c.req.raw, c, next);
  });
  app.get("/api/answer", answer);
  app.get("/api/redirect", () => Response.redirect("https://example.com/", 302));
  app.get("/api/fail", () => Promise.reject(new Error("the handler has failed")));
  app.onError((_, c) => c.text("failed", 500));
  listener = serve({ fetch: app.fetch, hostname: "127.0.0.1", port: 0 }) as Server;
  await once(listener, "listening");
  server = { url: `http://127.0.0.1:${(listener.address() as AddressInfo).port}`, client };
});

after(async () => {
  listener.close().closeAllConnections();
  await limiter.stop();
});

testStreaming("Hono", () => server);
