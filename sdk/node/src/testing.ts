import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { Client, type ClientOptions } from "./client.js";
import { asError } from "./errors.js";
import { noNamespace } from "./namespace.js";
import { anyPort, NodeProcess } from "./node-process.js";

export interface TestLimiterOptions {
  /** The path of a rule file, or its content as an object. Stores need no rules. */
  rules?: string | object;
  /** The `ringlimit` program. The default is `$RINGLIMIT_BIN`, or else `ringlimit` on the PATH. */
  binary?: string;
}

/** A private node for tests. It listens on free loopback ports, and never keeps the process alive. */
export class TestLimiter {
  readonly #binary: string;
  readonly #rules: TestLimiterOptions["rules"];
  #address = anyPort;
  #node: NodeProcess | undefined;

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

  /** Returns a client whose timeout is long enough for a busy test machine. It needs no namespace. */
  client(options: Partial<ClientOptions> = {}): Client {
    return new Client({ timeoutMs: 10_000, namespace: noNamespace, ...options, addresses: [this.#address] });
  }

  /** Forgets all usage by starting a new node at the same address. It also works after `stop`. */
  async reset(): Promise<void> {
    await this.stop();
    await this.#start();
  }

  /** Ends the node. Its clients then see a cluster that is down. */
  async stop(): Promise<void> {
    await this.#node?.stop();
  }

  async #start(): Promise<void> {
    const directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
    try {
      this.#node = new NodeProcess(this.#binary, { http: this.#address, rules: ruleFile(this.#rules, directory) });
      this.#address = await this.#node.ready;
    } catch (error) {
      await this.stop();
      throw new Error(`cannot start ${this.#binary}: ${explain(asError(error))}`, { cause: error });
    } finally {
      rmSync(directory, { recursive: true }); // a node keeps its rules if the file disappears
    }
  }
}

function ruleFile(rules: TestLimiterOptions["rules"], directory: string): string | undefined {
  if (typeof rules !== "object") {
    return rules;
  }
  const file = path.join(directory, "rules.json");
  writeFileSync(file, JSON.stringify(rules));
  return file;
}

function explain(error: NodeJS.ErrnoException): string {
  if (error.code === "ENOENT") {
    return "the program was not found; put it on the PATH, or set RINGLIMIT_BIN";
  }
  return error.message;
}
