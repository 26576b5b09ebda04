import { type ChildProcess, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const givenOut = new Set<number>();

/** Returns a free port below Linux's ephemeral range, so that no outgoing connection takes it during a restart. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = randomInt(30001, 32768);
    if (!givenOut.has(port) && (await isFree(port))) {
      givenOut.add(port);
      return port;
    }
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = net.createServer();
    server.on("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}

export async function eventually(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  for (let attempt = 0; attempt < 2000; attempt++) {
    if (await condition()) {
      return;
    }
    await sleep(25);
  }
  throw new Error(`gave up waiting until ${what}`);
}

/** A child process that ends with the test's process at the latest. */
export class Program {
  output = "";
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(command: string, args: string[], variables: NodeJS.ProcessEnv = {}) {
    const child = spawn(command, args, { env: { ...process.env, ...variables } });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (bytes: Buffer) => (this.output += bytes.toString()));
    }
    const kill = () => child.kill("SIGKILL");
    process.once("exit", kill);
    child.once("exit", () => process.off("exit", kill));
    this.#child = child;
    this.#exited = once(child, "close");
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  async waitFor(text: string): Promise<void> {
    await eventually(`a program prints "${text}"`, () => this.output.includes(text) || !this.running);
    if (!this.running) {
      throw new Error(`a program has exited:\n${this.output}`);
    }
  }

  async stop(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    this.#child.kill(signal);
    await this.#exited;
  }
}
