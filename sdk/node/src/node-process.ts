import { type ChildProcess, type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";

/** The flags of `ringlimit serve`, without their dashes. An array repeats its flag. */
export type Flags = Record<string, string | number | boolean | string[] | undefined>;

export const anyPort = "127.0.0.1:0";

const defaultFlags: Flags = {
  name: "test",
  output: "json",
  deadline: "5s",
  http: anyPort,
  grpc: anyPort,
  peer: anyPort,
  gossip: anyPort,
  admin: anyPort,
};

/** A node for tests. It ends with this process at the latest, and once it is ready it does not keep this process alive. */
export class NodeProcess {
  /** Gives the node's HTTP address once the node decides checks, or the reason why the node has ended. */
  readonly ready: Promise<string>;
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;

  constructor(binary: string, flags: Flags, variables: NodeJS.ProcessEnv = {}) {
    // Settings in the environment could make the node join a real cluster.
    const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("RINGLIMIT_"));
    const env = { ...Object.fromEntries(inherited), ...variables };
    const args = ["serve", ...argumentsOf({ ...defaultFlags, ...flags })];
    const child = spawn(binary, args, { env, stdio: ["ignore", "pipe", "pipe"] });
    const kill = () => child.kill("SIGKILL");
    process.once("exit", kill);
    child.once("close", () => process.off("exit", kill));
    killIfOrphaned(child);
    this.#child = child;
    this.ready = this.#waitUntilReady();
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async stop(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    if (this.#child.kill(signal)) {
      this.#child.ref();
      await once(this.#child, "exit");
    }
  }

  async #waitUntilReady(): Promise<string> {
    const line = await this.#firstLine();
    const { http, error } = JSON.parse(line) as { http?: string; error?: string };
    if (http === undefined) {
      throw new Error(error ?? line);
    }
    this.#child.unref();
    for (const pipe of [this.#child.stdout, this.#child.stderr]) {
      (pipe as Partial<Socket>).unref?.(); // in Bun, a pipe has this method without being a Socket
    }
    return http;
  }

  #firstLine(): Promise<string> {
    return new Promise((resolve, reject) => {
      let lastMessage = "it exited without a message";
      createInterface(this.#child.stderr).on("line", (line) => (lastMessage = line));
      createInterface(this.#child.stdout).once("line", resolve);
      this.#child.on("error", reject);
      this.#child.once("close", () => reject(new Error(lastMessage)));
    });
  }
}

function argumentsOf(flags: Flags): string[] {
  const args = [];
  for (const [name, values] of Object.entries(flags)) {
    for (const value of [values ?? []].flat()) {
      args.push(`--${name}=${String(value)}`);
    }
  }
  return args;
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
