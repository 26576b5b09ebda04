import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { test } from "node:test";
import { Identity, type IdentityOptions } from "../src/middleware/identity.js";

const trustedProxies = ["10.0.0.0/8"];

function request(remoteAddress: string, forwardedFor: string): IncomingMessage {
  return { socket: { remoteAddress }, headers: { "x-forwarded-for": forwardedFor } } as unknown as IncomingMessage;
}

function identify(options: IdentityOptions, remoteAddress: string, headers: Record<string, string>) {
  return new Identity(options).identify({ socket: { remoteAddress }, headers }, "");
}

test("private proxies are trusted by default, but their addresses earn no exemption", (t) => {
  t.mock.method(process, "emitWarning", () => undefined);
  const forwarded = { "x-forwarded-for": "192.0.2.1, 198.51.100.7" };
  const cases: [IdentityOptions, string, Record<string, string>, string, boolean][] = [
    [{}, "10.0.0.1", forwarded, "198.51.100.7", true],
    [{ trustedProxies: "" }, "10.0.0.1", forwarded, "198.51.100.7", true],
    [{}, "10.0.0.1", { "x-forwarded-for": "junk, 10.0.0.2" }, "10.0.0.2", true],
    [{}, "10.0.0.1", {}, "10.0.0.1", false],
    [{}, "203.0.113.9", forwarded, "203.0.113.9", false],
    [{ clientIpHeader: "X-Real-IP" }, "10.0.0.1", { "x-real-ip": "198.51.100.7" }, "198.51.100.7", true],
    [{ keyHeader: "X-Real-IP" }, "10.0.0.1", { "x-real-ip": "198.51.100.7" }, "198.51.100.7", true],
    [{ trustedProxies: "private" }, "10.0.0.1", forwarded, "198.51.100.7", false],
    [{ trustedProxies: "none" }, "10.0.0.1", forwarded, "10.0.0.1", false],
    [{ trustedProxies: [] }, "10.0.0.1", forwarded, "10.0.0.1", false],
  ];
  for (const [options, peer, headers, ...want] of cases) {
    const { ip, unverifiedIp } = identify(options, peer, headers);
    assert.deepEqual([ip, unverifiedIp], want, JSON.stringify([options, peer, headers]));
  }
});

test("no header switches off the backstop", (t) => {
  t.mock.method(process, "emitWarning", () => undefined);
  for (const trustedProxies of [undefined, "none", "private"]) {
    for (const peer of ["10.0.0.1", "203.0.113.9"]) {
      for (const name of ["via", "forwarded", "x-forwarded-for", "x-real-ip"]) {
        const { ip, claimed } = identify({ trustedProxies }, peer, { "x-api-key": "k", [name]: "junk" });
        assert.deepEqual([ip, claimed], [peer, true], `${name} with ${String(trustedProxies)}`);
      }
    }
  }
});

test("a header's key is a secret, and is readable unless it is a credential", () => {
  for (const [keyHeader, ...want] of [
    ["X-API-Key", true, false],
    ["authorization", true, false],
    ["Cookie", true, false],
    ["X-Auth-TOKEN", true, false],
    ["Client-Secret", true, false],
    ["X-Auth-User", true, true],
    ["X-Auth-User:plain", false, false],
    ["X-API-Key:plain", false, false],
  ] as const) {
    const headers = { [keyHeader.replace(":plain", "").toLowerCase()]: "k" };
    const { key, secret, readable } = identify({ keyHeader }, "203.0.113.9", headers);
    assert.deepEqual([key, secret, readable], ["k", ...want], keyHeader);
  }
});

test("warns once if clients share a proxy's address, although some proxies are trusted", (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  for (const [peer, forwardedFor, proxy] of [
    ["127.0.0.6", "203.0.113.9", "127.0.0.6"],
    ["::6", "203.0.113.9", "::6"],
    ["192.168.0.1", "203.0.113.9", "192.168.0.1"],
    ["10.0.0.1", "203.0.113.9, 100.64.0.1", "100.64.0.1"],
    ["10.0.0.1", "203.0.113.9", undefined],
    ["10.0.0.1", "junk, 127.0.0.6, 192.168.0.1, 203.0.113.9", undefined],
    ["10.0.0.1", "192.168.0.1", undefined],
    ["192.0.2.1", "203.0.113.9", undefined],
  ] as const) {
    mock.resetCalls();
    const identity = new Identity({ trustedProxies });
    identity.identify(request(peer, forwardedFor), "");
    identity.identify(request(peer, forwardedFor), "");
    const named = mock.calls.map((call) => /add (\S+) to/.exec(String(call.arguments[0]))?.[1]);
    assert.deepEqual(named, proxy ? [proxy] : [], `${peer} for ${forwardedFor}`);
  }
});

test("warns of a public proxy once it is denied", (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  const identity = new Identity({ trustedProxies });
  identity.noteDeniedAddress(request("10.0.0.1", "198.51.100.7, 203.0.113.9"));
  assert.equal(mock.callCount(), 0);
  identity.noteDeniedAddress(request("192.0.2.1", "203.0.113.9"));
  assert.match(String(mock.calls[0]?.arguments[0]), /denied 192\.0\.2\.1/);
});

test("warns of a trusted sidecar that names no client once it is denied", (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  const identity = new Identity({ trustedProxies: ["127.0.0.6"] });
  const bare = { socket: { remoteAddress: "127.0.0.6" }, headers: {} } as unknown as IncomingMessage;
  identity.identify(bare, ""); // may be a health probe
  identity.noteDeniedAddress(request("127.0.0.6", "203.0.113.9"));
  assert.equal(mock.callCount(), 0);
  identity.noteDeniedAddress(bare);
  assert.match(String(mock.calls[0]?.arguments[0]), /clients share one limit.*127\.0\.0\.6/);
});
