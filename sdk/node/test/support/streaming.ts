// Tests for a server that uses ringlimit/fetch. It has these routes under /api:
//   answer?words=N  streams N words, or words without end for 0. Each word costs 1, and a canceled answer costs 77.
//   redirect        returns Response.redirect().
//   fail            throws.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Client } from "../../src/index.js";
import { dailyRule } from "./cluster.js";
import { eventually } from "./processes.js";

export const streamingRules = {
  tiers: {
    default: [
      { name: "slots", algorithm: "concurrency", limit: 2 },
      dailyRule("tokens", 100_000, { estimate: 2000 }),
    ],
  },
};

export interface StreamingServer {
  url: string;
  client: Client;
}

/** Returns the slots that a client has in use, and the tokens that it has used. */
export async function usageOf(client: Client, key: string): Promise<{ slots: number; tokens: number }> {
  const { limits } = await client.usage({ key, secret: true });
  const used = (name: string) => limits.find(({ rule }) => rule === name)?.used ?? 0;
  return { slots: used("slots"), tokens: used("tokens") };
}

export function untilSettled(client: Client, key: string, tokens: number): Promise<void> {
  return eventually(`${key} has no slot, and has used ${tokens} tokens`, async () => {
    const usage = await usageOf(client, key);
    return usage.slots === 0 && usage.tokens === tokens;
  });
}

export function testStreaming(name: string, server: () => StreamingServer): void {
  const send = (key: string, path: string, init: RequestInit = {}) =>
    fetch(`${server().url}/api/${path}`, { headers: { "X-API-Key": key }, redirect: "manual", ...init });

  test(`in ${name}, a streamed answer arrives whole, and counts its real cost`, async () => {
    const response = await send("whole", "answer?words=5");
    assert.ok(response.headers.has("RateLimit-Remaining"));
    assert.equal(await response.text(), "word ".repeat(5));
    await untilSettled(server().client, "whole", 5);
  });

  test(`in ${name}, answers keep their slots until their clients hang up`, async () => {
    const hangUp = new AbortController();
    const responses = [];
    for (let i = 0; i < 6; i++) {
      const response = await send("parallel", "answer?words=0", { signal: hangUp.signal });
      await response.body?.getReader().read();
      responses.push(response);
    }
    assert.deepEqual(
      responses.map(({ status }) => status),
      [200, 200, 429, 429, 429, 429],
    );
    hangUp.abort();
    await untilSettled(server().client, "parallel", 2 * 77);
  });

  test(`in ${name}, a HEAD request cancels its answer`, async () => {
    assert.equal((await send("head", "answer?words=0", { method: "HEAD" })).status, 200);
    await untilSettled(server().client, "head", 77);
  });

  test(`in ${name}, a redirect has the rate limit headers, and frees its slot`, async () => {
    const { status, headers } = await send("redirect", "redirect");
    assert.deepEqual([status, headers.get("Location")], [302, "https://example.com/"]);
    assert.ok(headers.has("RateLimit-Remaining"));
    await untilSettled(server().client, "redirect", 2000);
  });

  test(`in ${name}, a handler that throws frees its slot`, async () => {
    assert.equal((await send("fail", "fail")).status, 500);
    await untilSettled(server().client, "fail", 2000);
  });

  test(`in ${name}, a client without a key is counted by the address that its proxy has added`, async () => {
    const headers = { "X-Forwarded-For": "192.0.2.1, 203.0.113.7" };
    await (await send("", "answer?words=3", { headers })).text();
    await eventually("the address has used 3 tokens", async () => {
      const { limits } = await server().client.usage({ key: "ip:203.0.113.7" });
      return limits.some(({ rule, used }) => rule === "tokens" && used === 3);
    });
  });
}
