import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { Client, type ClientOptions } from "../src/index.js";
import type { NodeProcess } from "../src/node-process.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { startNode } from "./support/cluster.js";

const directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
const { cert, key } = createCertificate("node");
const application = createCertificate("application");
const tokens = path.join(directory, "tokens");
const token = "a-token-that-may-only-check";
let node: NodeProcess;
let address: string;

function connect(options: Partial<ClientOptions> = {}): Client {
  const tls = { ca: readFileSync(cert) };
  return new Client({ addresses: [address], namespace: "none", timeoutMs: 60_000, tls, token, onError: () => undefined, ...options });
}

/** Creates a self-signed certificate and its key, and returns their paths. */
function createCertificate(name: string): { cert: string; key: string } {
  const files = { cert: path.join(directory, `${name}.pem`), key: path.join(directory, `${name}.key`) };
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name}`.split(" ");
  request.push("-addext", "subjectAltName=IP:127.0.0.1", "-keyout", files.key, "-out", files.cert);
  execFileSync("openssl", request, { stdio: "pipe" });
  return files;
}

function connectWith(files: { cert: string; key: string }): Client {
  const tls = { ca: readFileSync(cert), cert: readFileSync(files.cert), key: readFileSync(files.key) };
  return connect({ tls, token: undefined });
}

before(async () => {
  writeFileSync(tokens, `${token} check\n`, { mode: 0o600 });
  node = startNode({ "tls-cert": cert, "tls-key": key, "client-ca": application.cert, "token-file": tokens });
  address = await node.ready;
});

after(async () => {
  await node.stop();
  rmSync(directory, { recursive: true });
});

test("a token has only its own permissions", async () => {
  assert.equal((await connect().check({ key: "alice" })).allowed, true);
  await assert.rejects(connect().refund({ key: "alice" }), { code: "rejected", nodeStatus: 403 });
});

test("the store for NestJS counts and blocks with a token that may only check", async () => {
  const storage = new RinglimitThrottlerStorage(connect({ onError: assert.ifError }));
  const blocked = [];
  for (let i = 0; i < 3; i++) {
    blocked.push((await storage.increment("alice", 3_600_000, 1, 3_600_000)).isBlocked);
  }
  assert.deepEqual(blocked, [false, true, true]);
});

test("an unknown token fails closed", async () => {
  const { allowed, error } = await connect({ token: "a-token-that-is-unknown" }).check({ key: "alice" });
  assert.deepEqual([allowed, error?.nodeStatus], [false, 401]);
});

test("nothing is sent to a node with an untrusted certificate", async () => {
  const { error } = await connect({ tls: {} }).check({ key: "alice" });
  assert.deepEqual([error?.code, error?.mayHaveCounted], ["unavailable", false]);
  assert.match(error?.message ?? "", /certificate/);
});

test("a plain-text client of a TLS port fails closed", async () => {
  const { allowed, error } = await connect({ tls: undefined }).check({ key: "alice" });
  assert.equal(allowed, false);
  assert.ok(error);
});

test("a client certificate grants all permissions", async () => {
  const client = connectWith(application);
  assert.equal((await client.check({ key: "alice" })).allowed, true);
  assert.equal((await client.refund({ key: "alice" })).allowed, true);
});

test("an unknown client certificate fails closed", async () => {
  const { allowed, error } = await connectWith(createCertificate("stranger")).check({ key: "alice" });
  assert.equal(allowed, false);
  assert.ok(error);
});
