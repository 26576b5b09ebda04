import type { Hold } from "../hold.js";
import type { Exchange, RequestHead } from "./exchange.js";
import { HeldResponse } from "./held-response.js";
import type { Routing } from "./route.js";

/** A standard Request, and the Response that its handler returns. */
export class FetchExchange implements Exchange {
  readonly head: RequestHead;
  readonly target: string;
  readonly headersSent = false;
  readonly hasLostItsAddress = false;
  #held: HeldResponse | undefined;

  constructor(
    readonly request: Request,
    readonly routing: Routing,
    peerAddress: string | undefined,
  ) {
    const entries = [...request.headers];
    const socket = { remoteAddress: peerAddress };
    this.head = { method: request.method, headers: Object.fromEntries(entries), rawHeaders: entries.flat(), socket };
    this.target = request.url;
  }

  get hasEnded(): boolean {
    return this.request.signal.aborted;
  }

  settleAtEnd(hold: Hold, onError: (error: unknown) => void): void {
    this.#held = new HeldResponse(hold, this.request, onError);
  }

  /** Runs the handler of an allowed request, and returns its response with the given headers. */
  async serve(handler: () => Response | Promise<Response>, headers: Record<string, string>): Promise<Response> {
    try {
      return await this.#complete(await handler(), headers);
    } catch (error) {
      await this.#held?.end();
      throw error;
    }
  }

  async #complete(response: Response, headers: Record<string, string>): Promise<Response> {
    if (!canBeCopied(response)) {
      await this.#held?.end();
      return response;
    }
    if (!this.#held && Object.keys(headers).length === 0) {
      return response;
    }
    const body = this.#held ? await this.#held.follow(response.body) : response.body;
    return copyOf(response, body, response.status, headers);
  }
}

/** The exceptions are Response.error(), an upgrade to a WebSocket, and a handler that returns nothing. */
function canBeCopied(response: Response | undefined): boolean {
  return (response?.status ?? 0) >= 200;
}

/**
 * Returns a response with the added headers. It is a copy, because the original may be immutable, or shared by many
 * requests. A denial keeps its own rate limit headers, which describe the limit that has denied the request.
 */
export function copyOf(
  response: Response,
  body: Response["body"],
  status: number,
  added: Record<string, string>,
): Response {
  const headers = new Headers(response.headers);
  for (const [name, value] of Object.entries(added)) {
    if (status !== 429 || !headers.has(name)) {
      headers.set(name, value);
    }
  }
  const statusText = status === response.status ? response.statusText : undefined;
  return new Response(body, { status, statusText, headers });
}
