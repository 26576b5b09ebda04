import type { Hold } from "../hold.js";
import { type BunServer, bunServerOf, cloneFixed, hasFixedBody, untilSent } from "./bun.js";
import type { Exchange, RequestHead } from "./exchange.js";
import { HeldResponse } from "./held-response.js";
import { addHeaders, canBeCopied, headOf, responseOf, withoutForbiddenBody } from "./response-copy.js";
import type { Routing } from "./route.js";

// Such a body fits into a socket's buffer, so a slow client cannot make its response last.
const maxBytesSentAtOnce = 64 * 1024;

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
    /** What the handler receives after the request. */
    readonly args: unknown[],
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

  async #complete(original: Response, headers: Record<string, string>): Promise<Response> {
    if (!canBeCopied(original)) {
      await this.#held?.end();
      return original;
    }
    const response = withoutForbiddenBody(original);
    if (!this.#held && Object.keys(headers).length === 0) {
      return response;
    }
    // The original may be immutable, or shared by many requests.
    const copy = hasFixedBody(response) ? await this.#copyFixed(response) : await this.#copyStreamed(response);
    addHeaders(copy, headers);
    return copy;
  }

  async #copyFixed(response: Response): Promise<Response> {
    const { clone, size } = await cloneFixed(response);
    const server = this.#bunServer();
    if (server && size > maxBytesSentAtOnce) {
      this.#held?.endAfter(untilSent(server, this.request));
    } else {
      await this.#held?.end();
    }
    return clone;
  }

  async #copyStreamed(response: Response): Promise<Response> {
    const head = headOf(response);
    const body = response.body;
    if (!this.#held || !body) {
      await this.#held?.end();
      return responseOf(body, head);
    }
    // The stream may stand for a text or a file that other middleware has copied. Only Bun can find its type or range.
    const needsBun = !head.headers.has("Content-Type") || this.request.headers.has("Range");
    const server = needsBun && this.#bunServer();
    if (server) {
      this.#held.endAfter(untilSent(server, this.request));
      return responseOf(body, head);
    }
    return new Response(await this.#held.follow(body), head);
  }

  #bunServer(): BunServer | undefined {
    return this.#held && bunServerOf(this.request, this.args);
  }
}
