import { once } from "node:events";
import http from "node:http";
import type { Socket } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { freePort } from "./processes.js";

/** Ends a response in place of the node. `forward` passes the request to the node, and returns the node's body. */
export type Behavior = (response: http.ServerResponse, forward: () => Promise<string>) => void | Promise<void>;

/** What a client requests on each new connection, before its first call. */
export const greetingPath = "/livez?greeting";

export const relay: Behavior = async (response, forward) => {
  response.end(await forward());
};

/** Starts a proxy in front of a node. The proxy records the path of each POST, and each connection. `probe` answers the probes. */
export async function startProxy(
  t: TestContext,
  node: string,
  behavior: Behavior,
  probe: (response: http.ServerResponse) => void = (response) => void response.writeHead(503).end(),
): Promise<{ address: string; posts: string[]; sockets: Socket[] }> {
  const posts: string[] = [];
  const sockets: Socket[] = [];
  const server = http.createServer((request, response) => {
    const path = request.url ?? "";
    if (path === greetingPath) {
      response.end();
      return;
    }
    if (request.method !== "POST") {
      probe(response);
      return;
    }
    posts.push(path);
    void behavior(response, async () => {
      const body = await text(request);
      const answer = await fetch(`http://${node}${path}`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body,
      });
      return answer.text();
    });
  });
  server.on("connection", (socket) => sockets.push(socket));
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { address: `127.0.0.1:${port}`, posts, sockets };
}
