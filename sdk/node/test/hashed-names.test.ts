import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { Client } from "../src/index.js";
import { ringlimit } from "../src/middleware/express.js";
import { startNode } from "./support/cluster.js";
import { serve } from "./support/express.js";

test("a user name counts under its keyed hash", async (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
  t.after(() => {
    rmSync(directory, { recursive: true });
  });
  const config = path.join(directory, "config.yaml");
  const secretFile = path.join(directory, "secret");
  writeFileSync(config, "names: hashed");
  writeFileSync(secretFile, "0123456789abcdef".repeat(2));
  const node = startNode({ config, "secret-file": secretFile });
  t.after(() => node.stop());
  const address = await node.ready;

  const client = new Client({ addresses: address, namespace: "none", timeoutMs: 60_000 });
  const limit = { name: "api", limit: 1, window: "48h", starts: "first_request" } as const;
  assert.equal((await client.check({ key: "ann", secret: true, limit })).allowed, true);
  const app = await serve(t, ringlimit(client, { keyHeader: "X-Auth-User", request: () => ({ limit }) }));
  assert.equal((await fetch(`http://${app}/`, { headers: { "X-Auth-User": "ann" } })).status, 429);
});
