import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { Client, type ClientOptions } from "./client.js";
import { asError } from "./errors.js";

export interface TestLimiterOptions {
  /** The path of a rule file, or its content as an object. Stores need no rules. */
  rules?: string | object;
  /** The `ringlimit` program. The default is `$RINGLIMIT_BIN`, or else `ringlimit` on the PATH. */
  binary?: string;
}

const anyPort = "127.0.0.1:0";

/** A private node for tests. It listens on free loopback ports, and never keeps the process alive. */
export class TestLimiter {
  readonly #binary: string;
  readonly #rules: TestLimiterOptions["rules"];
  #address = anyPort;
  #child: ChildProcess | undefined;

  private constructor({ rules, binary }: TestLimiterOptions) {
    this.#binary = binary ?? (process.env.RINGLIMIT_BIN || "ringlimit");
    this.#rules = rules;
  }

  /** Starts a node, and waits until it decides checks. */
  static async start(options: TestLimiterOptions = {}): Promise<TestLimiter> {
    const limiter = new TestLimiter(options);
    await limiter.#start();
    return limiter;
  }

  /** The node's HTTP address, for an application that creates its own client. */
  get address(): string {
    return this.#address;
  }

  /** Returns a client whose timeout is long enough for a busy test machine. */
  client(options: Partial<ClientOptions> = {}): Client {
    return new Client({ timeoutMs: 10_000, ...options, addresses: [this.#address] });
  }

  /** Forgets all usage by starting a new node at the same address. It also works after `stop`. */
  async reset(): Promise<void> {
    await this.stop();
    await this.#start();
  }

  /** Ends the node. Its clients then see a cluster that is down. */
  async stop(): Promise<void> {
    const child = this.#child;
    if (child?.kill("SIGKILL")) {
      child.ref();
      await once(child, "exit");
    }
  }

  async #start(): Promise<void> {
    const directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
    try {
      const child = spawnNode(this.#binary, [`--http=${this.#address}`, ...ruleFlags(this.#rules, directory)]);
      this.#child = child;
      this.#address = await addressOf(child);
      child.unref();
      for (const pipe of [child.stdout, child.stderr]) {
        (pipe as Partial<Socket>).unref?.(); // in Bun, a pipe has this method without being a Socket
      }
    } catch (error) {
      await this.stop();
      throw new Error(`cannot start ${this.#binary}: ${explain(asError(error))}`, { cause: error });
    } finally {
      rmSync(directory, { recursive: true }); // a node keeps its rules if the file disappears
    }
  }
}

function ruleFlags(rules: TestLimiterOptions["rules"], directory: string): string[] {
  if (typeof rules === "object") {
    const file = path.join(directory, "rules.json");
    writeFileSync(file, JSON.stringify(rules));
    return [`--rules=${file}`];
  }
  return rules === undefined ? [] : [`--rules=${rules}`];
}

/** Starts a node that ends with this process at the latest. */
function spawnNode(binary: string, flags: string[]) {
  // Settings in the environment could make the node join a real cluster.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("RINGLIMIT_")));
  const ports = ["grpc", "peer", "gossip", "admin"].map((name) => `--${name}=${anyPort}`);
  const args = ["serve", "--name=test", "--output=json", "--deadline=5s", ...ports, ...flags];
  const child = spawn(binary, args, { env, stdio: ["ignore", "pipe", "pipe"] });
  const kill = () => child.kill("SIGKILL");
  process.once("exit", kill);
  child.once("close", () => process.off("exit", kill));
  killIfOrphaned(child);
  return child;
}

/**
 * Test runners end their workers with a signal, so that no exit handler runs. A shell then sees its input close, and
 * ends the node. Windows has no such shell, but ends a process's children itself.
 */
function killIfOrphaned(child: ChildProcess): void {
  if (child.pid === undefined) {
    return;
  }
  const watcher = spawn("/bin/sh", ["-c", `read line; kill -9 ${child.pid}`], { stdio: ["pipe", "ignore", "ignore"] });
  watcher.on("error", () => undefined); // without a shell, the exit handler must do
  watcher.unref();
  child.once("exit", () => watcher.kill("SIGKILL"));
}

/** Reads the line that a node prints when it is ready. */
function addressOf(child: ReturnType<typeof spawnNode>): Promise<string> {
  return new Promise<string>((resolve, reject) => {
    let lastLine = "it exited without a message";
    createInterface(child.stderr).on("line", (line) => (lastLine = line));
    createInterface(child.stdout).once("line", resolve);
    child.on("error", reject);
    child.once("close", () => reject(new Error(lastLine)));
  }).then((line) => {
    const { http, error } = JSON.parse(line) as { http?: string; error?: string };
    if (http === undefined) {
      throw new Error(error ?? line);
    }
    return http;
  });
}

function explain(error: NodeJS.ErrnoException): string {
  if (error.code === "ENOENT") {
    return "the program was not found; put it on the PATH, or set RINGLIMIT_BIN";
  }
  return error.message;
}
