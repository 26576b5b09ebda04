import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { test } from "node:test";
import { Client, type ClientOptions } from "../src/index.js";
import { ringlimit as forExpress } from "../src/middleware/express.js";
import { ringlimit as forFastify } from "../src/middleware/fastify.js";
import { Identity } from "../src/middleware/identity.js";
import { freeAddress } from "./support/cluster.js";
import { startProxy } from "./support/proxy.js";

test("failOpen may be a string", async () => {
  const addresses = await freeAddress();
  const words = { false: false, " False\n": false, 0: false, no: false, "": false, true: true, 1: true, ON: true };
  for (const [failOpen, expected] of Object.entries(words)) {
    const client = new Client({ addresses, failOpen, timeoutMs: "60000", onError: () => undefined });
    assert.equal((await client.check({ key: "alice" })).allowed, expected, failOpen);
  }
});

test("addresses and tls may be strings", async (t) => {
  const node = await startProxy(t, "", (response) => void response.end('{"verdicts":[{"allowed":true}]}'));
  const client = new Client({ addresses: `${await freeAddress()}, ${node.address}`, tls: "false", timeoutMs: 60_000 });
  assert.equal((await client.check({ key: "alice" })).allowed, true);
  client.close();
  assert.throws(() => new Client({ addresses: `http://${node.address}`, tls: "true" }), /is plain text/);
});

test("an option that cannot be converted is refused at once", () => {
  const addresses = ["127.0.0.1:7700"];
  const forClient = { addresses: [7700], timeoutMs: "5s", failOpen: "maybe", onError: "log", tls: "" };
  for (const [field, value] of Object.entries(forClient)) {
    assert.throws(() => new Client({ addresses, [field]: value }), { code: "invalid", field });
  }
  assert.throws(() => new Client({} as ClientOptions), { code: "invalid", field: "addresses" });

  const client = new Client({ addresses });
  const forMiddleware = { keyHeader: "true", addressLimit: "2", ipv6Prefix: "/64", lowercasePath: "x", request: "id" };
  for (const [field, value] of Object.entries(forMiddleware)) {
    assert.throws(() => forExpress(client, { [field]: value }), { code: "invalid", field });
    assert.throws(() => forFastify(client, { [field]: value }), { code: "invalid", field });
  }
});

test("the middleware's options may be strings", () => {
  const headers = { "x-forwarded-for": "2001:db8:1:2::1", false: "alice" };
  const request = { headers, socket: { remoteAddress: "10.0.0.1" } } as unknown as IncomingMessage;
  const options = { keyHeader: "false", trustedProxies: "unix,10.0.0.0/8", addressLimit: "false", ipv6Prefix: "48" };
  const identity = new Identity(options);
  assert.equal(identity.identify(request, "").key, "ip:2001:db8:1::");
  assert.equal(identity.identify(request, "bob").claimed, false);
});
