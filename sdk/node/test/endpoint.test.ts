import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAddress } from "../src/transport/endpoint.js";

test("an address without a port gets the nodes' default port, unless it is a URL", () => {
  for (const [address, origin] of [
    ["ringlimit", "http://ringlimit:7700"],
    ["[::1]", "http://[::1]:7700"],
    ["ringlimit:80", "http://ringlimit"],
    ["[::1]:7710", "http://[::1]:7710"],
    ["https://ringlimit", "https://ringlimit"],
  ] as const) {
    assert.equal(parseAddress(address, false).origin, origin);
  }
});
