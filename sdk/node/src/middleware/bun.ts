// Bun derives a response's type, length and range from the body that the handler has given it. A body that passes through
// another stream loses them, so the middleware leaves such a body to Bun.
import { afterIo, sleep } from "../real-time.js";

interface Runtime {
  inspect(value: unknown): string;
  file(path: string): { size: number };
}

export interface BunServer {
  /** Returns null once the request has ended. */
  requestIP(request: Request): unknown;
}

const bun = Reflect.get(globalThis, "Bun") as Runtime | undefined;

// Bun shows the kind of a body only in the response's description, which ends with the body at an indentation of two.
const fixedBody = /^ {2}(Blob|FileRef) \(/m;
const fileOffset = /^ {2}offset: (\d+)/m;

const maxPollMs = 50;

/** Reports whether this is Bun, and the body is a text, a buffer or a file. */
export function hasFixedBody(response: Response): boolean {
  return bun !== undefined && fixedBody.test(bun.inspect(response));
}

/** Copies a response that has a fixed body, and returns the body's size too. It reads no file. */
export async function cloneFixed(response: Response): Promise<{ clone: Response; size: number }> {
  const body: Blob & { name?: string } = await response.clone().blob();
  const hasOwnHeaders = [...response.headers.keys()].some((name) => name !== "content-type");
  const clone = response.clone();
  if (response.status === 200 && !hasOwnHeaders && isPartOfFile(body)) {
    // Bun adds this header itself only if the response has no others. With the header, it sends status 206.
    const offset = Number(fileOffset.exec(bun?.inspect(body) ?? "")?.[1] ?? 0);
    clone.headers.set("Content-Range", `bytes ${offset}-${offset + body.size - 1}/*`);
  }
  return { clone, size: body.size };
}

function isPartOfFile({ name, size }: { name?: string; size: number }): boolean {
  return bun !== undefined && name !== undefined && size > 0 && size < bun.file(name).size;
}

/** Finds the server among a handler's further arguments. Hono has it in `c.env`. */
export function bunServerOf(request: Request, args: unknown[]): BunServer | undefined {
  if (!bun) {
    return undefined;
  }
  const contexts = args as ({ env?: { server?: unknown } } | undefined)[];
  const candidates = contexts.flatMap((context) => [context, context?.env, context?.env?.server]);
  return candidates.filter(isServer).find((server) => server.requestIP(request) !== null);
}

function isServer(value: unknown): value is BunServer {
  return typeof (value as Partial<BunServer> | undefined)?.requestIP === "function";
}

/** Resolves when the response has been sent or the client has left. Bun has no event for that. */
export async function untilSent(server: BunServer, request: Request): Promise<void> {
  await new Promise<void>(afterIo);
  for (let pauseMs = 1; server.requestIP(request) !== null; pauseMs = Math.min(2 * pauseMs, maxPollMs)) {
    await sleep(pauseMs);
  }
}
