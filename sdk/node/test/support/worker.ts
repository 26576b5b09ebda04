// A worker that takes both slots of a limit, and keeps them until it is killed.
import { Client } from "../../src/index.js";

const client = new Client({ addresses: process.argv.slice(2), namespace: "none", timeoutMs: 60_000 });
const request = { key: "killed", ttlSeconds: 3, limit: { name: "slots", algorithm: "concurrency", limit: 2 } } as const;
const patience = { maxWaitMs: Infinity };

void Promise.all([client.reserve(request, patience), client.reserve(request, patience)]).then(() => {
  console.log("working");
  process.stdin.resume();
});
