import assert from "node:assert/strict";
import { type IncomingMessage, ServerResponse } from "node:http";
import { test } from "node:test";
import { Client } from "../src/client.js";
import { ringlimit } from "../src/middleware/http.js";
import { Identity, type IdentityOptions } from "../src/middleware/identity.js";

const trustedProxies = "private";
const cloudflare = { trustedProxies, clientIpHeader: " CF-Connecting-IP " };
const cloudFront = { trustedProxies, clientIpHeader: "CloudFront-Viewer-Address" };
const twoProxies = { trustedProxies, proxyCount: "2" };
const edge = { "x-forwarded-for": "192.0.2.1" };

type Headers = Record<string, string | string[]>;

function request(remoteAddress: string, headers: Headers): IncomingMessage {
  return { socket: { remoteAddress }, headers } as unknown as IncomingMessage;
}

test("the client's address follows the proxy options", (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  const cases: [IdentityOptions, string, Headers, string][] = [
    [cloudflare, "10.0.0.5", { ...edge, "cf-connecting-ip": "198.51.100.7" }, "198.51.100.7"],
    [cloudflare, "10.0.0.5", { "cf-connecting-ip": " [::FFFF:198.51.100.7]:80 " }, "198.51.100.7"],
    [cloudflare, "10.0.0.5", { "cf-connecting-ip": ["203.0.113.9", "203.0.113.8, 198.51.100.7,"] }, "198.51.100.7"],
    [cloudflare, "10.0.0.5", { ...edge, "cf-connecting-ip": "203.0.113.9, unknown" }, "192.0.2.1"],
    [cloudflare, "10.0.0.5", edge, "192.0.2.1"],
    [cloudflare, "192.0.2.9", { ...edge, "cf-connecting-ip": "198.51.100.7" }, "192.0.2.9"],
    [cloudFront, "10.0.0.5", { "cloudfront-viewer-address": "198.51.100.7:46532" }, "198.51.100.7"],
    [cloudFront, "10.0.0.5", { "cloudfront-viewer-address": "2001:db8::1:443" }, "2001:db8::1"],
    [cloudFront, "10.0.0.5", { "cloudfront-viewer-address": "[2001:db8::1]:443" }, "2001:db8::1"],
    [cloudFront, "10.0.0.5", { "cloudfront-viewer-address": "2001:db8::1" }, "2001:db8::1"],
    [twoProxies, "10.0.0.5", { "x-forwarded-for": ["203.0.113.9, 198.51.100.7:80,,", "192.0.2.1"] }, "198.51.100.7"],
    [twoProxies, "10.0.0.5", edge, "192.0.2.1"],
    [{ trustedProxies: ["Private"] }, "::6", { "x-forwarded-for": "192.0.2.1, 100.64.0.1, fd00::1" }, "192.0.2.1"],
  ];
  for (const [options, peer, headers, want] of cases) {
    const { ip, claimed } = new Identity(options).identify(request(peer, headers), "alice");
    assert.deepEqual({ ip, claimed }, { ip: want, claimed: true }, JSON.stringify(headers));
  }
  assert.equal(mock.callCount(), 0);
});

test("refuses proxy options that cannot work", () => {
  assert.throws(() => new Identity({ ...cloudflare, proxyCount: 1 }), /proxyCount.*combined with clientIpHeader/);
  assert.throws(() => new Identity({ ...cloudflare, trustedProxies: "none" }), /clientIpHeader.*also set trustedProxies/);
  assert.throws(() => new Identity({ trustedProxies: "none, private" }), /both none and a proxy/);
  assert.throws(() => new Identity({ trustedProxies, clientIpHeader: "X-Forwarded-For" }), /list of proxies/);
  assert.throws(() => new Identity({ trustedProxies, clientIpHeader: "a b" }), /not a valid header name/);
  assert.throws(() => new Identity({ trustedProxies, proxyCount: -1 }), /proxyCount/);
});

test("warns if all addresses are trusted, or if a denied request lacks the header", (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  const identity = new Identity({ ...cloudflare, trustedProxies: "0.0.0.0/0" });
  assert.match(String(mock.calls[0]?.arguments[0]), /list only your proxies in trustedProxies/);
  identity.noteDeniedAddress(request("10.0.0.5", { "cf-connecting-ip": "198.51.100.7" }));
  assert.equal(mock.callCount(), 1);
  identity.noteDeniedAddress(request("10.0.0.5", edge));
  assert.match(String(mock.calls[1]?.arguments[0]), /where clientIpHeader expects it/);
});

test("the request function gets the address that limits count by", async (t) => {
  const client = new Client({ addresses: ["127.0.0.1:1"] }); // the request ends before it needs a node
  t.after(() => client.close());
  const admit = ringlimit(client, {
    ...cloudflare,
    request: (_, { ip }) => Promise.reject(new Error(`got ${String(ip)}`)),
  });
  const visit = request("10.0.0.5", { "cf-connecting-ip": "2001:DB8::1" });
  await assert.rejects(admit(undefined, visit, new ServerResponse(visit)), /got 2001:db8::$/);
});
