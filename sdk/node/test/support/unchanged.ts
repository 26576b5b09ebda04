// The law that an allowed request gets the response that it would get without the middleware, plus the rate limit headers.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import net from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client, Limit } from "../../src/index.js";
import type { RequestFields } from "../../src/middleware/http.js";
import { TestLimiter } from "../../src/testing.js";
import { eventually } from "./processes.js";

/** The arguments of a middleware. */
export type Limited = [Client, { request: () => RequestFields; trustedProxies: string; skip?: () => boolean }];

export interface Framework {
  name: string;
  /** Starts a server, with the middleware if there are arguments for it, and returns its port. */
  start(t: TestContext, limited: Limited | undefined): Promise<number>;
  /** The paths to compare. Each server also has /large, which sends `largeBody`. */
  paths: string[];
  /** The paths whose responses cannot have the rate limit headers. */
  withoutHeaders?: string[];
  /** The paths whose status allows no body, but whose handler gives one. The server need not announce its length. */
  withForbiddenBody?: string[];
  /** Whether the framework cannot answer HEAD on these paths, even without the middleware. */
  failsOnHead?: boolean;
  /** Whether a response with a hold may be sent in chunks instead of with its length. */
  chunksHeldBodies?: boolean;
}

interface Seen {
  statusLine: string;
  headers: string[];
  body: string;
  trailers: string;
}

export const largeBody: Buffer = Buffer.alloc(16 << 20, "large"); // more than the buffers of a connection

const directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
export const smallFile: string = path.join(directory, "site.css");
export const largeFile: string = path.join(directory, "large.png");

const rate: Limit = { name: "rate", limit: 1_000_000, window: "1h" };
const slots: Limit = { name: "slots", algorithm: "concurrency", limit: 100 };
const ours = /^(x-)?ratelimit/;
const oursAndLength = /^(x-)?ratelimit|^content-length|^transfer-encoding/;
const variants = [
  ["GET", ""],
  ["HEAD", ""],
  ["GET", "Range: bytes=1-2\r\n"],
] as const;
const upgrade =
  "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

/** Uses a socket, because an HTTP client would hide differences. */
function send(port: number, method: string, target: string, headers: string): net.Socket {
  const socket = net.connect(port, "127.0.0.1");
  const connection = target === "/upgrade" ? upgrade : "Connection: close\r\n";
  socket.write(`${method} ${target} HTTP/1.1\r\nHost: localhost\r\n${connection}${headers}\r\n`);
  return socket;
}

async function receive(socket: net.Socket): Promise<Seen> {
  const chunks: Buffer[] = [];
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    if (chunks[0]?.toString("latin1", 9, 12) === "101") {
      break;
    }
  }
  const text = Buffer.concat(chunks).toString("latin1");
  const headEnd = text.indexOf("\r\n\r\n");
  const [statusLine = "", ...lines] = text.slice(0, headEnd).split("\r\n");
  const named = lines.map((line) => line.replace(/^[^:]+/, (name) => name.toLowerCase()));
  const meaningless = statusLine.includes(" 204 ") ? /^date:|^content-length: 0/ : /^date:/;
  const headers = named.filter((line) => !meaningless.test(line)).sort();
  const rest = text.slice(headEnd + 4);
  const { body, trailers } = headers.includes("transfer-encoding: chunked") ? unchunk(rest) : { body: rest, trailers: "" };
  return { statusLine, headers, body: body.length > 100 ? createHash("sha1").update(body).digest("hex") : body, trailers };
}

function unchunk(text: string): Pick<Seen, "body" | "trailers"> {
  let body = "";
  for (let at = 0; at < text.length; ) {
    const start = text.indexOf("\r\n", at) + 2;
    const size = parseInt(text.slice(at, start), 16);
    if (size === 0) {
      return { body, trailers: text.slice(start).trim() };
    }
    body += text.slice(start, start + size);
    at = start + size + 2;
  }
  return { body: body && `cut off: ${body}`, trailers: "" };
}

function without(pattern: RegExp, seen: Seen): Seen {
  return { ...seen, headers: seen.headers.filter((line) => !pattern.test(line)) };
}

export function testUnchanged(frameworks: Framework[]): void {
  let limiter: TestLimiter;
  let client: Client;
  before(async () => {
    writeFileSync(smallFile, "h1 { color: teal }\n");
    writeFileSync(largeFile, largeBody);
    limiter = await TestLimiter.start();
    client = limiter.client({ timeoutMs: 60_000 });
  });
  after(async () => {
    rmSync(directory, { recursive: true });
    await limiter.stop();
  });

  const limitedBy = (fields: RequestFields): Limited => [client, { request: () => fields, trustedProxies: "none" }];
  const skipped = (): Limited => [client, { request: () => ({}), trustedProxies: "none", skip: () => true }];
  const slotsOf = async (key: string) => (await client.usage({ key, limit: slots })).limits[0]?.used;

  for (const framework of frameworks) {
    const ignoredWithHold = framework.chunksHeldBodies ? oursAndLength : ours;
    const answerable = variants.filter(([method]) => method !== "HEAD" || !framework.failsOnHead);

    for (const limit of [rate, slots, undefined]) {
      const title = limit ? `a limit on ${limit.name} changes only the rate limit headers` : "a skipped request stays as it is";
      test(`${framework.name}: ${title}`, async (t) => {
        const plainPort = await framework.start(t, undefined);
        const limitedPort = await framework.start(t, limit ? limitedBy({ key: framework.name, limit }) : skipped());
        const usuallyIgnored = limit === slots ? ignoredWithHold : ours;
        for (const target of framework.paths) {
          const ignored = framework.withForbiddenBody?.includes(target) ? oursAndLength : usuallyIgnored;
          for (const [method, headers] of target === "/upgrade" ? variants.slice(0, 1) : answerable) {
            const request = `${method} ${target} ${headers}`;
            const plain = await receive(send(plainPort, method, target, headers));
            const limited = await receive(send(limitedPort, method, target, headers));
            assert.doesNotMatch(plain.statusLine, / (404|500) /, request);
            assert.deepEqual({ request, ...without(ignored, limited) }, { request, ...without(ignored, plain) });
            const hasHeaders = limited.headers.some((line) => line.startsWith("ratelimit-policy:"));
            assert.equal(hasHeaders, limit !== undefined && !framework.withoutHeaders?.includes(target), request);
          }
        }
      });
    }

    test(`${framework.name}: a client that pauses for longer than the hold's lifetime keeps its slot and its download`, async (t) => {
      const key = `${framework.name} slow`;
      const plain = await receive(send(await framework.start(t, undefined), "GET", "/large", ""));
      const port = await framework.start(t, limitedBy({ key, limit: slots, ttlSeconds: 2 }));
      const socket = send(port, "GET", "/large", "");
      await once(socket, "readable");
      await sleep(2200);
      assert.equal(await slotsOf(key), 1);
      assert.deepEqual(without(ignoredWithHold, await receive(socket)), without(ignoredWithHold, plain));
      await eventually("the slot is free", async () => (await slotsOf(key)) === 0);
    });
  }
}
