// Tests that the middleware for Node's HTTP server changes nothing but the limit.
import { once } from "node:events";
import { createReadStream } from "node:fs";
import http, { type RequestListener, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import type { TestContext } from "node:test";
import express from "express";
import fastify from "fastify";
import { ringlimit as forExpress } from "../src/middleware/express.js";
import { ringlimit as forFastify } from "../src/middleware/fastify.js";
import { ringlimit as forHttp } from "../src/middleware/http.js";
import { type Framework, largeBody, smallFile, testUnchanged } from "./support/unchanged.js";

const rawRoutes: Record<string, (response: ServerResponse) => unknown> = {
  "/untyped": (response) => response.end("Hello"),
  "/204": (response) => response.writeHead(204).end(),
  "/304": (response) => response.writeHead(304, "Still Good", { ETag: '"1"' }).end(),
  "/204-with-body": (response) => response.writeHead(204).end("{}"),
  "/999": (response) => response.writeHead(999).end("Hello"),
  "/cookies": (response) => response.writeHead(200, ["Set-Cookie", "a=1", "Set-Cookie", "b=2"]).end(),
  "/piped": (response) => createReadStream(smallFile).pipe(response),
  "/trailers"(response) {
    response.write("Hello");
    response.addTrailers({ Checksum: "1" });
    response.end();
  },
  "/upgrade": (response) => response.socket?.end("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n\r\n"),
  "/large": (response) => response.end(largeBody),
};
const rawPaths = Object.keys(rawRoutes).filter((path) => path !== "/large");

async function listen(t: TestContext, listener: RequestListener): Promise<number> {
  const server = http.createServer(listener);
  // This is how the WebSocket plugins pass an upgrade through a framework's middleware.
  server.on("upgrade", (request) => {
    const response = new ServerResponse(request);
    response.assignSocket(request.socket);
    listener(request, response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

const frameworks: Framework[] = [
  {
    name: "node:http",
    paths: rawPaths,
    withoutHeaders: ["/upgrade"],
    start(t, limited) {
      const admit = limited && forHttp(...limited);
      const serve = async (...[request, response]: Parameters<RequestListener>) => {
        const admission = await admit?.(undefined, request, response);
        for (const [name, value] of Object.entries(admission?.headers ?? {})) {
          response.setHeader(name, value);
        }
        rawRoutes[request.url ?? ""]?.(response);
      };
      return listen(t, (request, response) => void serve(request, response));
    },
  },
  {
    name: "Express",
    paths: [...rawPaths, "/text", "/json", "/file", "/redirect"],
    withoutHeaders: ["/upgrade"],
    start(t, limited) {
      const app = express().disable("x-powered-by");
      if (limited) {
        app.use(forExpress(...limited));
      }
      app.get("/text", (_, response) => response.send("Hello"));
      app.get("/json", (_, response) => response.status(201).json({}));
      app.get("/file", (_, response) => response.sendFile(smallFile));
      app.get("/redirect", (_, response) => response.redirect("/text"));
      app.use((request, response) => void rawRoutes[request.url]?.(response));
      return listen(t, app);
    },
  },
  {
    name: "Fastify",
    paths: [...rawPaths, "/text", "/json", "/empty", "/stream", "/own-trailers"],
    withoutHeaders: ["/upgrade"],
    async start(t, limited) {
      const app = fastify();
      if (limited) {
        app.addHook("onRequest", forFastify(...limited));
      }
      app.get("/text", () => "Hello");
      app.get("/json", () => ({}));
      app.get("/empty", (_, reply) => reply.code(204).send());
      app.get("/stream", () => Readable.from(["one", "two"]));
      app.get("/own-trailers", (_, reply) => reply.trailer("Checksum", () => Promise.resolve("1")).send("Hello"));
      app.get("/*", (request, reply) => void rawRoutes[request.url]?.(reply.hijack().raw));
      await app.ready();
      return listen(t, (request, response) => app.routing(request, response));
    },
  },
];

testUnchanged(frameworks);
