// Applies the cluster's rules in Koa. To run it: npm install koa @koa/cors && node koa.mjs
import cors from "@koa/cors";
import Koa from "koa";
import { Client } from "ringlimit";
import { ringlimit } from "ringlimit/http";

const client = new Client({ addresses: (process.env.RINGLIMIT_ADDRESSES ?? "127.0.0.1:7700").split(",") });
const admit = ringlimit(client);

const app = new Koa();

// Health probes are answered before the limits.
app.use(async (ctx, next) => {
  if (ctx.path === "/healthz") {
    ctx.body = "ok\n";
    return;
  }
  await next();
});

// CORS comes before the limits. Otherwise a browser would hide a 429 from your page.
app.use(cors({ origin: "https://app.example.com", exposeHeaders: ["Retry-After", "RateLimit-Remaining"] }));

// Add this before anything that rewrites the path, such as koa-mount.
app.use(async (ctx, next) => {
  const { headers, status, body, hold } = await admit(ctx, ctx.req, ctx.res);
  ctx.set(headers);
  if (status !== undefined) {
    ctx.status = status;
    ctx.body = body;
    return;
  }
  ctx.state.ringlimitHold = hold;
  await next();
});

app.use((ctx) => {
  ctx.body = "Hello\n";
});

app.listen(Number(process.env.PORT ?? 3000), "127.0.0.1", () => console.log("listening"));
