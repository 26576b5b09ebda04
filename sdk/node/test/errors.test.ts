import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import express from "express";
import fastify from "fastify";
import { Client } from "../src/index.js";
import { get } from "./support/http.js";
import { freePort } from "./support/processes.js";
import { startProxy } from "./support/proxy.js";

async function refusedClient(t: TestContext, status: number): Promise<Client> {
  const node = await startProxy(t, "", (response) => void response.writeHead(status).end(JSON.stringify({ status })));
  return new Client({ addresses: [node.address], namespace: "none", timeoutMs: 60_000 });
}

for (const status of [401, 403, 424]) {
  test(`Fastify answers an uncaught error with 500, and the error keeps status ${status}`, async (t) => {
    const client = await refusedClient(t, status);
    for (const method of ["refund", "reset", "usage"] as const) {
      const call = () => client[method]({ key: "alice" });
      const app = fastify().get("/", call);
      assert.equal((await app.inject("/")).statusCode, 500);
      await assert.rejects(call(), { code: "rejected", nodeStatus: status });
    }
  });

  test(`Express answers a node's uncaught status ${status} with 500`, async (t) => {
    const client = await refusedClient(t, status);
    const app = express().set("env", "test");
    app.get("/refund", () => client.refund({ key: "alice" }));
    const port = await freePort();
    const server = app.listen(port, "127.0.0.1");
    t.after(() => server.close().closeAllConnections());
    await once(server, "listening");
    assert.equal((await get(`127.0.0.1:${port}`, "/refund")).status, 500);
  });
}
