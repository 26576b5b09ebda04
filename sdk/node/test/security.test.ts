import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { Client, type ClientOptions } from "../src/index.js";
import { TestNode } from "./support/cluster.js";
import { eventually } from "./support/processes.js";

const directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
const cert = path.join(directory, "cert.pem");
const key = path.join(directory, "key.pem");
const tokens = path.join(directory, "tokens");
const token = "a-token-that-may-only-check";
let node: TestNode;

function connect(options: Partial<ClientOptions> = {}): Client {
  const tls = { ca: readFileSync(cert) };
  return new Client({ addresses: [node.http], timeoutMs: 60_000, tls, token, onError: () => undefined, ...options });
}

before(async () => {
  const request =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", [...request.split(" "), "-keyout", key, "-out", cert], { stdio: "pipe" });
  writeFileSync(tokens, `${token} check\n`, { mode: 0o600 });
  node = await TestNode.create([`--tls-cert=${cert}`, `--tls-key=${key}`, `--token-file=${tokens}`]);
  await node.start().waitFor(node.http);
  await eventually("the node answers", async () => !(await connect().check({ key: "alice" })).error);
});

after(async () => {
  await node.program?.stop();
  rmSync(directory, { recursive: true });
});

test("a token has only its own permissions", async () => {
  assert.equal((await connect().check({ key: "alice" })).allowed, true);
  await assert.rejects(connect().refund({ key: "alice" }), { code: "rejected", status: 403 });
});

test("an unknown token fails closed", async () => {
  const { allowed, error } = await connect({ token: "a-token-that-is-unknown" }).check({ key: "alice" });
  assert.deepEqual([allowed, error?.status], [false, 401]);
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
