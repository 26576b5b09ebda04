import { once } from "node:events";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import express, { type RequestHandler } from "express";

/** Starts an application that answers every request that its middleware allows, and returns its address. */
export async function serve(t: TestContext, ...middleware: RequestHandler[]): Promise<string> {
  const app = express().set("env", "test"); // does not log errors
  app.use(middleware);
  app.use((_, response) => void response.end());
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}
