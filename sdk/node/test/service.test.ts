import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import type { Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { Client } from "../src/index.js";
import { freePort } from "./support/processes.js";

/** A node behind its sidecar. A dead node's sidecar closes connections, hangs, or answers 503. */
class Pod {
  state: "serves" | "drains" | "closes" | "hangs" | "answers 503" = "serves";
  checks = 0;

  answer(request: http.IncomingMessage, response: http.ServerResponse): void {
    if (request.method === "POST") {
      this.checks++;
    }
    if (this.state === "closes") {
      response.destroy();
    } else if (this.state === "answers 503") {
      response.writeHead(503).end();
    } else if (this.state !== "hangs") {
      response.writeHead(200, this.state === "drains" ? { "Ringlimit-Draining": "1" } : {});
      response.end(JSON.stringify({ verdicts: [{ allowed: true }] }));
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

test("the only node decides checks while it drains", async (t) => {
  const pod = new Pod();
  pod.state = "drains";
  const client = await clientOfService(t, [pod]);
  assert.ifError((await client.check({ key: "a" })).error);
});
