import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

export interface BunServer {
  port: number;
  upgrade(request: Request): boolean;
  stop(closesConnections: boolean): void;
}

interface Bun {
  serve(options: object): BunServer;
  file(path: string): Blob;
  gc(waits: boolean): void;
}

/** Undefined in Node.js. */
export const bun = Reflect.get(globalThis, "Bun") as Bun | undefined;

export function collectGarbage(): void {
  if (bun) {
    bun.gc(true);
    return;
  }
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
}
