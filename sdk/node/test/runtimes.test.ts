import assert from "node:assert/strict";
import { once } from "node:events";
import { IncomingMessage, ServerResponse } from "node:http";
import net from "node:net";
import { Writable } from "node:stream";
import { after, before, test } from "node:test";
import express, { type Express } from "express";
import fastify from "fastify";
import { ringlimit as forExpress } from "../src/middleware/express.js";
import { ringlimit as forFastify } from "../src/middleware/fastify.js";
import { dailyRule, TestCluster } from "./support/cluster.js";
import { eventually } from "./support/processes.js";

const cluster = new TestCluster();
before(() =>
  cluster.start([
    dailyRule("one", 1, { route_pattern: "/one" }),
    { name: "slots", route_pattern: "/slots", algorithm: "concurrency", limit: 1 },
    { name: "queue", route_pattern: "/queue", algorithm: "leaky_bucket", limit: 5, window: "1s", burst: 5 },
  ]),
);
after(() => cluster.stop());

/** Calls an application as a serverless adapter does: no rawHeaders, a socket without events, and no "close". */
async function invoke(app: Express, url: string, key: string) {
  const socket = { remoteAddress: "192.0.2.1" } as never;
  const request = Object.assign(new IncomingMessage(socket), { method: "GET", url, headers: { "x-api-key": key } });
  const response = new ServerResponse(request);
  response.assignSocket(new Writable({ write: (_bytes, _encoding, done) => done() }) as never);
  const finished = once(response, "finish");
  app(request, response);
  await finished;
  return response.statusCode;
}

function expressApp(options = {}): Express {
  const app = express().set("env", "test");
  app.use(forExpress(cluster.client(), options));
  return app.use((_, response) => response.send("ok"));
}

async function slotIsFree(key: string): Promise<boolean> {
  return (await cluster.client().peek({ key, route: "GET /slots", secret: true })).allowed;
}

test("behind a serverless adapter, the key's header identifies the client", async () => {
  const app = expressApp();
  const statuses = [];
  for (const key of ["alice", "alice", "bob"]) {
    statuses.push(await invoke(app, "/one", key));
  }
  assert.deepEqual(statuses, [200, 429, 200]);
});

test("behind a serverless adapter, a hold ends with its response", async () => {
  assert.equal(await invoke(expressApp(), "/slots", "adapter"), 200);
  await eventually("the slot is free", () => slotIsFree("adapter"));
});

test("with Fastify's inject, a hold ends with its response", async () => {
  const app = fastify().addHook("onRequest", forFastify(cluster.client()));
  app.get("/slots", async () => ({ free: await slotIsFree("inject") }));
  const response = await app.inject({ url: "/slots", headers: { "x-api-key": "inject" } });
  assert.deepEqual(response.json(), { free: false });
  await eventually("the slot is free", () => slotIsFree("inject"));
});

test("an invalid limit of the application is a server error", async () => {
  const app = expressApp({ request: () => ({ limit: { name: "login", algorithm: "unknown", limit: 1 } }) });
  assert.equal(await invoke(app, "/", "alice"), 500);
});

test("checks and delays work under fake timers", { timeout: 60_000 }, async (t) => {
  const client = cluster.client();
  const request = { key: "fake", route: "GET /queue" };
  t.mock.timers.enable();
  assert.equal((await client.check(request)).allowed, true);

  // Jest also replaces process.nextTick, but not for the modules of Node.js itself.
  const nextTick = t.mock.method(process, "nextTick", () => undefined);
  Object.assign(Reflect.get(process, "nextTick"), { clock: {} });
  const checking = client.check(request);
  nextTick.mock.restore();
  assert.equal((await checking).allowed, true);
  assert.equal(await client.withHold(request, () => "done"), "done");
});

const { connect } = net;
const connectors = {
  "ignores onread": ({ host, port }: net.TcpNetConnectOpts) => connect({ host, port }),
  "passes its own buffer to onread, as Bun 1.3 does": ({ host, port, onread }: net.TcpNetConnectOpts) =>
    connect({ host, port, onread: onread && { ...onread, buffer: Buffer.alloc(1024) } }),
};

for (const [behavior, connector] of Object.entries(connectors)) {
  test(`the client works in a runtime that ${behavior}`, async (t) => {
    t.mock.method(net, "connect", connector);
    const { allowed, error } = await cluster.client().check({ key: behavior, route: "GET /one" });
    assert.deepEqual([allowed, error], [true, undefined]);
  });
}
