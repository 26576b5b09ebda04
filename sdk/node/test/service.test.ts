import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import http from "node:http";
import type { Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { Client } from "../src/index.js";
import { performance } from "../src/real-time.js";
import { freePort } from "./support/processes.js";
import { greetingPath } from "./support/proxy.js";

/** A node behind its sidecar. A dead node's sidecar closes connections, hangs, or answers 503. */
class Pod {
  state: "serves" | "drains" | "drains and closes" | "closes" | "hangs" | "answers 503" = "serves";
  checks = 0;
  greetings = 0;
  greetingMs = 0;

  answer(request: http.IncomingMessage, response: http.ServerResponse): void {
    if (request.method === "POST") {
      this.checks++;
    } else if (request.url === greetingPath) {
      this.greetings++;
    }
    if (this.state === "closes") {
      response.destroy();
    } else if (this.state === "answers 503") {
      response.writeHead(503).end();
    } else if (this.state !== "hangs") {
      if (this.state !== "serves") {
        response.setHeader("Ringlimit-Draining", "1");
      }
      if (this.state === "drains and closes") {
        response.setHeader("Connection", "close");
      }
      const delayMs = request.url === greetingPath ? this.greetingMs : 0;
      setTimeout(() => response.end(JSON.stringify({ verdicts: [{ allowed: true }] })), delayMs);
    }
  }
}

/** Returns a client for one address, which sends each connection to the next pod. */
async function clientOfService(t: TestContext, pods: Pod[], timeoutMs = 60_000): Promise<Client> {
  const routes = new Map<Socket, Pod | undefined>();
  const server = http.createServer((request, response) => routes.get(request.socket)?.answer(request, response));
  server.on("connection", (socket) => routes.set(socket, pods[routes.size % pods.length]));
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return new Client({ addresses: [`127.0.0.1:${port}`], timeoutMs, onError: () => undefined });
}

for (const failure of ["closes", "hangs", "answers 503"] as const) {
  test(`a dead node whose sidecar ${failure} fails only the check in flight`, async (t) => {
    const [dying, live] = [new Pod(), new Pod()];
    const client = await clientOfService(t, [dying, dying, dying, dying, dying, live], 4000);
    assert.ifError((await client.check({ key: "a" })).error);
    dying.state = failure;
    assert.ok((await client.check({ key: "a" })).error?.mayHaveCounted);
    assert.equal(live.checks, 0, "a check that may have been counted was sent again");
    assert.ifError((await client.check({ key: "a" })).error);
    assert.deepEqual([dying.checks, live.checks], [2, 1]);
  });
}

test("a rollout behind one address fails no check", async (t) => {
  const [stopping, live] = [new Pod(), new Pod()];
  const client = await clientOfService(t, [stopping, stopping, stopping, live]); // it is slow to drop the pod
  for (const state of ["serves", "drains", "answers 503"] as const) {
    stopping.state = state;
    assert.ifError((await client.check({ key: "a" })).error);
  }
  assert.deepEqual([stopping.checks, live.checks], [2, 1]);
});

for (const state of ["drains", "drains and closes"] as const) {
  test(`the only node decides checks while it ${state}`, async (t) => {
    const pod = new Pod();
    pod.state = state;
    const client = await clientOfService(t, [pod]);
    assert.ifError((await client.check({ key: "a" })).error);
  });

  test(`the greeting of a node that ${state} leads no check to a dead node`, async (t) => {
    const [stopping, dead] = [new Pod(), new Pod()];
    stopping.state = state;
    dead.state = "answers 503";
    const client = await clientOfService(t, [stopping, dead, new Pod()]);
    assert.ifError((await client.check({ key: "a" })).error);
    assert.equal(dead.checks, 0);
  });
}

test("a connection that is much slower than the last one is still used", async (t) => {
  const [fast, slow] = [new Pod(), new Pod()];
  const client = await clientOfService(t, [fast, ...Array<Pod>(20).fill(slow)], 4000);
  fast.state = "drains"; // so that its connection is not kept
  assert.ifError((await client.check({ key: "a" })).error);
  slow.greetingMs = 800;
  assert.ifError((await client.check({ key: "a" })).error);
  assert.equal(slow.checks, 1);
});

test("a greeting that leaves too little time keeps its connection for the next check", async (t) => {
  const pod = new Pod();
  pod.greetingMs = 1200;
  const client = await clientOfService(t, [pod], 2000);
  assert.equal((await client.check({ key: "a" })).error?.mayHaveCounted, false);
  assert.equal(pod.checks, 0);
  assert.ifError((await client.check({ key: "a" })).error);
});

test("an idle connection is not greeted if that would leave too little time", async (t) => {
  const pod = new Pod();
  pod.greetingMs = 1200;
  const client = await clientOfService(t, [pod], 2000);
  assert.ok((await client.check({ key: "a" })).error);
  const greetings = pod.greetings; // the slow greeting has caused further dials
  const realNow = performance.now.bind(performance);
  t.mock.method(performance, "now", () => realNow() + 10_000);
  assert.ifError((await client.check({ key: "a" })).error);
  assert.deepEqual([pod.greetings, pod.checks], [greetings, 1]);
});

test("an idle connection is greeted again", async (t) => {
  const [first, second] = [new Pod(), new Pod()];
  const client = await clientOfService(t, [first, second]);
  const realNow = performance.now.bind(performance);
  let skippedMs = 0;
  t.mock.method(performance, "now", () => realNow() + skippedMs);
  for (const state of ["serves", "serves", "answers 503"] as const) {
    first.state = state;
    assert.ifError((await client.check({ key: "a" })).error);
    skippedMs += 10_000;
  }
  assert.deepEqual([first.greetings, first.checks, second.checks], [3, 2, 1]);
});

test("a redial tries the next address of a name", async (t) => {
  const [dead, live] = [new Pod(), new Pod()];
  dead.state = "answers 503";
  const port = await freePort();
  const found: dns.LookupAddress[] = [];
  for (const [address, pod] of Object.entries({ "127.0.0.1": dead, "127.0.0.2": live })) {
    const server = http.createServer((request, response) => pod.answer(request, response));
    await once(server.listen(port, address), "listening");
    t.after(() => server.close().closeAllConnections());
    found.push({ address, family: 4 });
  }
  t.mock.method(dns, "lookup", (_host: string, _options: object, done: (error: null, all: object) => void) => {
    setImmediate(done, null, found);
  });
  const client = new Client({ addresses: [`localhost:${port}`], timeoutMs: 60_000, onError: () => undefined });
  assert.ifError((await client.check({ key: "a" })).error);
  assert.equal(live.checks, 1);
});
