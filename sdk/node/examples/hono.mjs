// Applies the cluster's rules in Hono on Node.js. To run it: npm install hono @hono/node-server && node hono.mjs
import { serve } from "@hono/node-server";
import { Hono } from "hono";
import { cors } from "hono/cors";
import { Client } from "ringlimit";
import { ringlimit } from "ringlimit/http";

const client = new Client({ addresses: (process.env.RINGLIMIT_ADDRESSES ?? "127.0.0.1:7700").split(",") });
const admit = ringlimit(client, {
  trustedProxies: ["private"], // your load balancer
  lowercasePath: false, // Hono's router respects case
});

const app = new Hono();

// Health probes are answered before the limits.
app.get("/healthz", (c) => c.text("ok\n"));

// CORS comes before the limits. Otherwise a browser would hide a 429 from your page.
app.use(cors({ origin: "https://app.example.com", exposeHeaders: ["Retry-After", "RateLimit-Remaining"] }));

app.use(async (c, next) => {
  // c.env comes from @hono/node-server, so tests must call the server instead of app.request().
  const { headers, status, body, hold } = await admit(c, c.env.incoming, c.env.outgoing);
  if (status !== undefined) {
    return c.body(body, status, headers);
  }
  c.set("ringlimitHold", hold);
  await next();
  for (const [name, value] of Object.entries(headers)) {
    c.header(name, value);
  }
});

app.get("/", (c) => c.text("Hello\n"));

const port = Number(process.env.PORT ?? 3000);
serve({ fetch: app.fetch, hostname: "127.0.0.1", port }, () => console.log("listening"));
