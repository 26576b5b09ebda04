// Tests that the middleware for fetch handlers changes nothing but the limit.
import { once } from "node:events";
import { createReadStream } from "node:fs";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import type { TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type HttpBindings, serve } from "@hono/node-server";
import { RESPONSE_ALREADY_SENT } from "@hono/node-server/utils/response";
import { type Context, Hono, type Next } from "hono";
import { cors } from "hono/cors";
import { ringlimit } from "../src/middleware/fetch.js";
import { bun, type BunServer } from "./support/bun.js";
import { type Framework, largeFile, type Limited, smallFile, testUnchanged } from "./support/unchanged.js";

type Handler = (request: Request, server: BunServer) => Response | Promise<Response>;

function words(): ReadableStream {
  const left = ["one", "two"];
  return new ReadableStream({
    async pull(stream) {
      await sleep(10);
      const word = left.shift();
      if (word) {
        stream.enqueue(Buffer.from(word));
      } else {
        stream.close();
      }
    },
  });
}

const routes: Record<string, Handler> = {
  "/text": () => new Response("Hello"),
  "/bytes": () => new Response(new Uint8Array(5)),
  "/json": () => Response.json({}, { status: 201, statusText: "Made" }),
  "/blob": () => new Response(new Blob(["<p>"], { type: "text/html" })),
  "/cookies": () => new Response("Hello", { headers: [["Set-Cookie", "a=1"], ["Set-Cookie", "b=2"]] }),
  "/204": () => new Response(null, { status: 204 }),
  "/304": () => new Response(null, { status: 304, headers: { ETag: '"1"' } }),
  "/redirect": () => Response.redirect("https://example.com/", 302),
  "/stream": () => new Response(words()),
  "/events": () => new Response(words(), { headers: { "Content-Type": "text/event-stream" } }),
  "/long-text": () => new Response("Hello".repeat(100_000)),
};
const bunRoutes: Record<string, Handler> = {
  "/file": () => new Response(bun?.file(smallFile)),
  "/start-of-file": () => new Response(bun?.file(smallFile).slice(0, 6)),
  "/part-of-file": () => new Response(bun?.file(smallFile).slice(2, 6)),
  "/upgrade": (request, server) => (server.upgrade(request) ? (undefined as never) : Response.error()),
};
// The standard's Response does not accept the following, but those of Hono's server and of Bun do.
const forbiddenBodies: Record<string, Handler> = {
  "/204-with-body": () => new Response("", { status: 204 }),
  "/205-with-body": () => new Response("", { status: 205 }),
  "/304-with-body": () => Response.json({}, { status: 304, headers: { ETag: '"1"' } }),
};
// These work only on Hono's server, and cannot get further headers.
const nodeRoutes: Record<string, Handler> = {
  "/999": () => new Response("Hello", { status: 999 }),
  "/status-text": () => new Response("Hello", { status: 400, statusText: "Not valid ✗" }),
  "/already-sent"(_, server) {
    const { outgoing } = server as unknown as HttpBindings;
    outgoing.write("one");
    setImmediate(() => outgoing.end("two"));
    return RESPONSE_ALREADY_SENT;
  },
};
const allRoutes = { ...routes, ...forbiddenBodies, ...(bun ? bunRoutes : nodeRoutes) };

const handler: Handler = (request, server) => {
  const route = allRoutes[new URL(request.url).pathname];
  return route ? route(request, server) : new Response(bun ? bun.file(largeFile) : Readable.toWeb(createReadStream(largeFile)));
};

async function listen(t: TestContext, fetch: Handler): Promise<number> {
  if (bun) {
    const server = bun.serve({ hostname: "127.0.0.1", port: 0, fetch, websocket: { message: () => undefined } });
    t.after(() => server.stop(true));
    return server.port;
  }
  const server = serve({ fetch: fetch as never, hostname: "127.0.0.1", port: 0 }) as Server;
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

function assignAlways(c: Context, response: Response): void {
  c.res = response;
}

function assignIfChanged(c: Context, response: Response): void {
  if (response !== c.res) {
    c.res = response;
  }
}

/** Adds the middleware and the routes to an application, as the example for Hono does. */
function honoApp(app: Hono, limited: Limited | undefined, assign = assignIfChanged): Hono {
  if (limited) {
    const limitedNext = ringlimit(...limited)(async (_, c: Context, next: Next) => {
      await next();
      return c.res;
    });
    app.use(async (c: Context, next) => {
      assign(c, await limitedNext(c.req.raw, c, next));
    });
  }
  app.get("/own-text", (c) => c.text("Hello"));
  app.get("/own-204", (c) => c.json({}, 204 as never));
  app.get("/own-304", (c) => c.text("", 304 as never));
  app.get("/*", (c) => handler(c.req.raw, c.env as BunServer));
  return app;
}

const withForbiddenBody = [...Object.keys(forbiddenBodies), "/own-204", "/own-304"];
const withoutHeaders = bun ? [] : Object.keys(nodeRoutes);

const frameworks: Framework[] = [
  {
    name: "a fetch handler",
    paths: Object.keys(allRoutes),
    withoutHeaders: ["/upgrade", ...withoutHeaders],
    withForbiddenBody,
    chunksHeldBodies: !bun,
    start: (t, limited) => listen(t, limited ? ringlimit(...limited)(handler) : handler),
  },
  {
    name: "Hono",
    paths: [...Object.keys(routes), "/own-text", ...(bun ? ["/file"] : [])],
    chunksHeldBodies: true,
    start(t, limited) {
      const app = new Hono();
      app.use(cors());
      return listen(t, honoApp(app, limited).fetch);
    },
  },
  // Other middleware, such as cors(), fails on the responses that the standard does not accept. So does Hono itself for HEAD.
  {
    name: "Hono without other middleware",
    paths: ["/own-text", ...withForbiddenBody, ...withoutHeaders],
    withoutHeaders,
    withForbiddenBody,
    failsOnHead: true,
    chunksHeldBodies: true,
    start: (t, limited) => listen(t, honoApp(new Hono(), limited).fetch),
  },
  {
    name: "Hono, if c.res is always assigned",
    paths: ["/own-text", ...withForbiddenBody],
    withForbiddenBody,
    failsOnHead: true,
    chunksHeldBodies: true,
    start: (t, limited) => listen(t, honoApp(new Hono(), limited, assignAlways).fetch),
  },
];

testUnchanged(frameworks);
