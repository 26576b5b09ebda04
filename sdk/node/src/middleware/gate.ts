import type { IncomingMessage, ServerResponse } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "../client.js";
import { RinglimitError } from "../errors.js";
import type { Hold, Reservation } from "../hold.js";
import { fitKey } from "../key.js";
import type { ReserveRequest } from "../types.js";
import { type Headers, headersOf } from "./headers.js";
import { Identity, type IdentityOptions } from "./identity.js";
import { problem, type ProblemBody, problemOfDenial } from "./problem.js";

/** What the application knows about a request. */
export type RequestFields = Partial<Omit<ReserveRequest, "ip">>;

export interface MiddlewareOptions<Request> extends IdentityOptions {
  /**
   * Returns the key, cost, tier or other fields for a request. If it returns no key, the client is identified by its IP
   * address, or first by `keyHeader` if you have set that option.
   */
  request?: (request: Request) => RequestFields | Promise<RequestFields>;
  /** Holds quota until the response ends, as concurrency limits require. Such checks are not batched. */
  holds?: boolean;
}

export interface Admission {
  headers: Headers;
  /** The response, if the request may not continue. */
  refusal?: { status: number; body: string };
  hold?: Hold;
}

/** The part of the middleware that is the same in every framework. */
export class Gate<Request> {
  readonly #client: Client;
  readonly #options: MiddlewareOptions<Request>;
  readonly #identity: Identity;

  constructor(client: Client, options: MiddlewareOptions<Request>) {
    this.#client = client;
    this.#options = options;
    // An application that names its users does not expect that strangers can name a user in X-API-Key.
    const keyHeader = options.keyHeader ?? (options.request ? false : undefined);
    this.#identity = new Identity({ ...options, keyHeader });
  }

  /** Decides a request, and waits for any delay. `url` is the request's target, as the client sent it. */
  async admit(request: Request, raw: IncomingMessage, response: ServerResponse, url: string): Promise<Admission> {
    const fields = (await this.#options.request?.(request)) ?? {};
    let decision: Reservation;
    try {
      const client = this.#identity.identify(raw, fields.key);
      if (!client) {
        return isPreflight(raw) ? { headers: {} } : refuse(problem(429, "the request does not identify its client"));
      }
      decision = await this.#decide({
        ...fields,
        ...client,
        route: fields.route ?? routeOf(raw.method ?? "GET", url),
        secret: client.secret ?? (fields.key ? fields.secret : undefined),
        claimed: client.claimed && fields.claimed !== false,
        attributes: fields.attributes && usableAttributes(fields.attributes),
      });
    } catch (error) {
      if (error instanceof RinglimitError && error.code === "invalid") {
        return refuse(problem(400, error.message, error.field));
      }
      throw error;
    }
    if (!decision.allowed) {
      return refuse(problemOfDenial(decision), headersOf(decision, Date.now()));
    }
    if (decision.hold) {
      this.#settleOnClose(decision.hold, response);
    }
    if (decision.delayMs) {
      await sleep(decision.delayMs);
    }
    if (decision.hold && response.closed) {
      // The hold has ended, so the handler would run outside its limit.
      return refuse(problem(503, "the request ended before it was decided"));
    }
    return { headers: headersOf(decision, Date.now()), hold: decision.hold };
  }

  /** Uses the default tier if the request's tier is unknown, because the client did not choose the tier. */
  async #decide(request: ReserveRequest): Promise<Reservation> {
    try {
      return await (this.#options.holds ? this.#client.reserve(request) : this.#client.check(request));
    } catch (error) {
      if (error instanceof RinglimitError && error.field === "tier" && request.tier !== undefined) {
        return this.#decide({ ...request, tier: undefined });
      }
      throw error;
    }
  }

  #settleOnClose(hold: Hold, response: ServerResponse): void {
    const { report } = this.#client;
    if (response.closed) {
      hold.settle(0).catch(report);
      return;
    }
    hold.keepAlive(report);
    response.once("close", () => void hold.settle().catch(report));
  }
}

function refuse(body: ProblemBody, headers: Headers = {}): Admission {
  return {
    headers: { ...headers, "Content-Type": "application/problem+json", "Cache-Control": "no-store" },
    refusal: { status: body.status, body: JSON.stringify(body) },
  };
}

/** Keeps only the path, as routers do, also of a target such as http://host/path#fragment. The node decodes the path. */
function routeOf(method: string, url: string): string {
  const path = url.replace(/[?#].*/s, "").replace(/^[a-z][a-z\d+.-]*:\/\/[^/]*/i, "");
  return `${method} ${path || "/"}`;
}

function usableAttributes(attributes: Record<string, string>): Record<string, string> {
  const present = Object.entries(attributes).filter(([, value]) => value);
  return Object.fromEntries(present.map(([name, value]) => [name, fitKey(value)]));
}

/** Browsers send a CORS preflight without the application's headers, so a preflight needs no key. */
function isPreflight({ method, headers }: IncomingMessage): boolean {
  return method === "OPTIONS" && headers.origin !== undefined && headers["access-control-request-method"] !== undefined;
}
