import assert from "node:assert/strict";
import { test } from "node:test";
import { networkOf, parseAddress, TrustedProxies } from "../src/middleware/address.js";

test("every spelling of an address gives the same network", () => {
  for (const [text, prefix, network] of [
    ["192.0.2.1:80", 64, "192.0.2.1"],
    ["::ffff:192.0.2.1", 64, "192.0.2.1"],
    ["::FFFF:c000:201", 64, "192.0.2.1"],
    ["2001:0DB8:0:1::5", 64, "2001:db8:0:1::"],
    ["[2001:db8:0:1ff::5]:80", 56, "2001:db8:0:100::"],
    ["fe80::1%eth0", 128, "fe80::1"],
    ["::1.2.3.4", 64, "::"],
  ] as const) {
    assert.equal(networkOf(parseAddress(text) ?? "", prefix), network, text);
  }
});

test("an invalid proxy is refused", () => {
  for (const entry of ["localhost", "10.0.0.0/33", "10.0.0.0/", "", "10.0.0.1/8", "2001:db8::1/32"]) {
    assert.throws(() => new TrustedProxies([entry]), { code: "invalid" });
  }
});

test("an IPv6 network contains no IPv4 address", () => {
  assert.equal(new TrustedProxies(["::/0"]).has("192.0.2.1"), false);
});
