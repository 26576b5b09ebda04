import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { Client, type ClientOptions } from "../../src/index.js";
import { type Flags, NodeProcess } from "../../src/node-process.js";
import { get } from "./http.js";
import { eventually, freePort } from "./processes.js";

export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

/** Starts a real node. Its deadline is long enough for a busy machine. */
export function startNode(flags: Flags = {}): NodeProcess {
  const binary = process.env.RINGLIMIT_BIN;
  if (!binary) {
    throw new Error("set RINGLIMIT_BIN to the path of the ringlimit binary");
  }
  const variables = { GOMAXPROCS: "1" }; // saves CPU time
  return new NodeProcess(binary, { deadline: "10s", "shutdown-delay": "1s", ...flags }, variables);
}

/** A member keeps its ports when it restarts. */
type Member = Record<"name" | "http" | "grpc" | "peer" | "gossip" | "admin", string>;

/** Three real nodes. */
export class TestCluster {
  readonly nodes: Member[] = [];
  readonly #processes = new Map<Member, NodeProcess>();
  readonly #directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
  #flags: Flags = {};

  get addresses(): string[] {
    return this.nodes.map((node) => node.http);
  }

  async start(rules: object[], lists: object = {}, flags: Flags = {}): Promise<void> {
    const file = path.join(this.#directory, "rules.json");
    writeFileSync(file, JSON.stringify({ tiers: { default: rules }, ...lists }));
    for (const name of ["a", "b", "c"]) {
      this.nodes.push({
        name,
        http: await freeAddress(),
        grpc: await freeAddress(),
        peer: await freeAddress(),
        gossip: await freeAddress(),
        admin: await freeAddress(),
      });
    }
    this.#flags = { rules: file, expect: this.nodes.length, join: this.nodes.map(({ gossip }) => gossip), ...flags };
    await Promise.all(this.nodes.map((node) => this.#launch(node)));
    await this.#settle();
  }

  /** Stops a node gracefully, and starts it again. */
  async restart(node: Member): Promise<void> {
    await this.#processes.get(node)?.stop("SIGTERM");
    await this.#launch(node);
    await this.#settle();
  }

  client(options: Partial<ClientOptions> = {}): Client {
    return new Client({ addresses: this.addresses, namespace: "none", timeoutMs: 60_000, ...options });
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#processes.values()].map((node) => node.stop()));
    rmSync(this.#directory, { recursive: true });
  }

  async #launch(node: Member): Promise<void> {
    const started = startNode({ ...node, ...this.#flags });
    this.#processes.set(node, started);
    await started.ready;
  }

  async #settle(): Promise<void> {
    for (const { admin } of this.nodes) {
      await eventually("the cluster has settled", () => isSettled(admin, this.nodes.length));
    }
  }
}

/** Reports whether a node sees all members serving, and moves no counters. */
async function isSettled(admin: string, size: number): Promise<boolean> {
  const { members } = JSON.parse((await get(admin, "/v1/members")).body) as { members: { state: string }[] };
  const ring = JSON.parse((await get(admin, "/v1/ring")).body) as { incoming: number; outgoing: number };
  return members.filter(({ state }) => state === "serving").length === size && ring.incoming + ring.outgoing === 0;
}

/** Returns a rule whose window outlasts any test. */
export function dailyRule(name: string, limit: number, fields: object = {}): object {
  return { name, algorithm: "fixed_window", starts: "first_request", limit, window: "24h", ...fields };
}
