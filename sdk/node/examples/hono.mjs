// Applies the cluster's rules in Hono on Node.js. To run it: npm install hono @hono/node-server && node hono.mjs
import { serve } from "@hono/node-server";
import { getConnInfo } from "@hono/node-server/conninfo";
import { Hono } from "hono";
import { cors } from "hono/cors";
import { Client } from "ringlimit";
import { holdOf, ringlimit } from "ringlimit/fetch";

const client = new Client({ addresses: (process.env.RINGLIMIT_ADDRESSES ?? "127.0.0.1:7700").split(",") });
const limit = ringlimit(client, {
  peerAddress: (request, c) => (c.env ? getConnInfo(c).remote.address : "127.0.0.1"), // app.request() has no c.env
});
const limitedNext = limit(async (request, c, next) => {
  c.set("ringlimitHold", holdOf(request)); // for handlers that report a cost
  await next();
  return c.res;
});

const app = new Hono();

// Health probes are answered before the limits.
app.get("/healthz", (c) => c.text("ok\n"));

// CORS comes before the limits. Otherwise a browser would hide a 429 from your page.
app.use(cors({ origin: "https://app.example.com", exposeHeaders: ["Retry-After", "RateLimit-Remaining"] }));

app.use(async (c, next) => {
  const response = await limitedNext(c.req.raw, c, next);
  if (response !== c.res) {
    c.res = response; // Hono copies it, which fails for a status such as 999
  }
});

app.get("/", (c) => c.text("Hello\n"));

const port = Number(process.env.PORT ?? 3000);
serve({ fetch: app.fetch, hostname: "127.0.0.1", port }, () => console.log("listening"));
