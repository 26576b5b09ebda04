import { STATUS_CODES } from "node:http";
import type { Client, MiddlewareDecision } from "../client.js";
import { overloadRetryMs, RinglimitError } from "../errors.js";
import type { Hold } from "../hold.js";
import { isAddressKey, textOfKey } from "../key.js";
import { functionOption } from "../options.js";
import { sleep } from "../real-time.js";
import { isShadow } from "../shadow.js";
import type { Attributes, Key, Loose, ReserveRequest } from "../types.js";
import { type MiddlewareCheck, ownKey as clientField, readable, unverifiedIp, type WireResponse } from "../wire.js";
import type { Exchange, RequestHead } from "./exchange.js";
import { HeaderChoice } from "./header-choice.js";
import { type ClientFields, Identity, type IdentityOptions, isPreflight } from "./identity.js";
import { Nesting, remainingIn, type Subject } from "./nesting.js";
import { routeOf } from "./route.js";

/** What the application knows about a request. */
export interface RequestFields extends Omit<ReserveRequest, "key" | "ip"> {
  key?: Key | null;
  /** The client's tier. If the cluster does not know the tier, the client's own tier or the default tier applies. */
  tier?: string;
  /** `false` exempts a verified key from the per-IP backstop. */
  claimed?: boolean;
}

type Fields = Loose<RequestFields>;

/** What the middleware knows about the client of a request. */
export interface RequestClient {
  /**
   * The client's IP address, as `trustedProxies`, `clientIpHeader` and `proxyCount` determine it. An IPv6 address is cut
   * to `ipv6Prefix`. It is undefined if the request has no address, as on a Unix socket.
   */
  readonly ip: string | undefined;
}

export interface MiddlewareOptions<Request> extends IdentityOptions {
  /**
   * Returns the key, cost, tier or other fields for a request. If it returns no key, the client is identified by its IP
   * address, or first by `keyHeader` if you have set that option.
   */
  request?: (request: Request, client: RequestClient) => Fields | Promise<Fields>;
  /** Returns true for a request that passes without a check, such as a health probe. */
  skip?: (request: Request) => boolean | Promise<boolean>;
  /**
   * Whether to check the path in lowercase, for a router that serves `/Login` as `/login`. The default is true in
   * Express and `ringlimit/http`, false in `ringlimit/fetch`, and follows the router's `caseSensitive` in Fastify.
   */
  lowercasePath?: boolean | string;
  /**
   * The rate limit headers to send, such as `["RateLimit", "RateLimit-Policy"]`. The default is all of them. With `false`
   * or an empty array, responses have none. A denial keeps its `Retry-After`. With nested middleware, the option of the
   * most restrictive limit applies.
   */
  headers?: readonly string[] | string | boolean;
}

/** The request may continue only if there is no `status`. */
export interface Admission extends WireResponse {
  hold?: Hold;
}

/** A request, and what the application has said about it. */
interface Call {
  exchange: Exchange;
  fields: Fields;
  route: string;
  subject: Subject;
}

/** An admission, and what nested middlewares need to know about it. */
interface Outcome {
  admission: Admission;
  subject: Subject;
  refund?: MiddlewareDecision["refund"];
}

// A visitor cannot correct these fields, so an error in them is a server error.
const applicationField = /^(limit|namespace|ttl_s|request\.key)\b/;

/** The part of the middleware that is the same in every framework. */
export class Gate<Request> {
  readonly #client: Client;
  readonly #fieldsOf: MiddlewareOptions<Request>["request"];
  readonly #skips: MiddlewareOptions<Request>["skip"];
  readonly #identity: Identity;
  readonly #headerChoice: HeaderChoice;
  #hasNamedUser = false;

  constructor(client: Client, options: MiddlewareOptions<Request>) {
    this.#client = client;
    this.#fieldsOf = functionOption("request", options.request);
    this.#skips = functionOption("skip", options.skip);
    // An application that names its users does not expect that strangers can name a user in X-API-Key.
    const keyHeader = options.keyHeader ?? (options.request ? false : undefined);
    this.#identity = new Identity({ ...options, keyHeader });
    this.#headerChoice = new HeaderChoice(options.headers);
  }

  /** Decides a request, and waits for any delay. A denial undoes what outer middlewares have taken. */
  async admit(request: Request, exchange: Exchange): Promise<Admission> {
    if (this.#skips && (await this.#skips(request))) {
      return { headers: {} };
    }
    const fields = (await this.#fieldsOf?.(request, this.#clientOf(exchange))) ?? {};
    const { admission, subject, refund } = await this.#decide(fields, exchange);
    const remaining = remainingIn(admission.headers);
    admission.headers = this.#headerChoice.apply(admission.headers);
    const nesting = new Nesting(exchange.request, exchange.headersSent ? undefined : exchange.headerStore);
    if (admission.status === undefined) {
      const { headers, hold } = admission;
      if (isShadow(fields) && nesting.hasHold) {
        delete admission.hold; // the handler must still report its cost to the outer limit
      }
      nesting.allow({ subject, headers, remaining, hold, refund, onError: this.#client.report });
    } else if (!exchange.headersSent) {
      // Otherwise a handler has served the request, and has then passed it on.
      await nesting.deny(subject);
    }
    return admission;
  }

  async #decide(fields: Fields, exchange: Exchange): Promise<Outcome> {
    if (exchange.hasLostItsAddress) {
      return { admission: ended(), subject: {} };
    }
    let subject: Subject = {};
    let route = fields.route;
    try {
      route ??= routeOf(exchange.head.method ?? "GET", exchange.target, exchange.routing);
      const ownKey = this.#ownKeyOf(fields, exchange.head);
      const client = this.#identity.identify(exchange.head, ownKey);
      subject = this.#subjectOf(fields, ownKey, client);
      const call = { exchange, fields, route, subject };
      const outcome = isPreflight(exchange.head) ? await this.#checkPreflight(call, client) : undefined;
      return outcome ?? (await this.#check(call, client));
    } catch (error) {
      if (isInvalid(error) && isShadow(fields)) {
        this.#client.report(error);
        const ip = this.#identity.clientIp(exchange.head);
        const check = { ip, [unverifiedIp]: this.#identity.isUnverified(exchange.head), route };
        return { admission: await this.#admitWithoutKey(exchange.head, check, true), subject };
      }
      if (isInvalid(error) && !applicationField.test(error.field ?? "")) {
        return { admission: refuse(400, error.message, error.field), subject };
      }
      throw error;
    }
  }

  /** The address is computed on demand, because most functions do not need it. */
  #clientOf({ head }: Exchange): RequestClient {
    const identity = this.#identity;
    return {
      get ip() {
        return identity.clientIp(head);
      },
    };
  }

  /** An application that returns the key of the request's own address has found no user. */
  #ownKeyOf(fields: Fields, request: RequestHead): string {
    const key = textOfKey("request.key", fields.key ?? "");
    const ip = isAddressKey(key) && this.#identity.usesOnlyAddress && this.#identity.clientIp(request);
    return ip && key === `ip:${ip}` ? "" : key;
  }

  #subjectOf(fields: Fields, ownKey: string, client: ClientFields): Subject {
    // A function that names users should return the property even without a user, but it may not.
    const namesUsers = "key" in fields;
    this.#hasNamedUser ||= namesUsers;
    const anonymous = this.#hasNamedUser && !ownKey;
    const perAddress = !this.#hasNamedUser && this.#identity.usesOnlyAddress;
    return { key: client.key, perAddress, namesUsers, anonymous };
  }

  /** Returns undefined if the preflight is to be checked like any other request. */
  async #checkPreflight(call: Call, client: ClientFields): Promise<Outcome | undefined> {
    const preflight = this.#identity.identifyPreflight(client, Boolean(call.fields.secret));
    return preflight && this.#check(call, preflight);
  }

  async #check(call: Call, client: ClientFields): Promise<Outcome> {
    const { exchange, fields, route } = call;
    const subject = { ...call.subject, key: client.key };
    if (client.key === undefined) {
      const admission = await this.#admitWithoutKey(exchange.head, { route }, isShadow(fields));
      return { admission, subject };
    }
    const decision = await this.#client.decideForMiddleware(checkOf(fields, client, route));
    if (!decision.allowed && decision.response && isAddressKey(client.key)) {
      this.#identity.noteDeniedAddress(exchange.head);
      subject.perAddress ||= decision.byAddressRule === true && !subject.anonymous;
    }
    return { admission: await this.#follow(decision, exchange), subject, refund: decision.refund };
  }

  /** Only the blocked and exempt lists apply to a request without a key. */
  async #admitWithoutKey(request: RequestHead, check: MiddlewareCheck, isDryRun: boolean): Promise<Admission> {
    try {
      const { allowed, response, error } = await this.#client.decideForMiddleware(check);
      if (response || !(allowed || isDryRun)) {
        return response ?? undecided(error);
      }
    } catch (error) {
      if (!isInvalid(error) || (error.field !== "key" && !isDryRun)) {
        throw error;
      }
    }
    if (isDryRun || isPreflight(request)) {
      return { headers: {} };
    }
    return refuse(429, `the request does not identify its client; it needs ${this.#identity.sources}`);
  }

  async #follow(decision: MiddlewareDecision, exchange: Exchange): Promise<Admission> {
    const { allowed, delayMs, response, hold, error } = decision;
    if (!response) {
      return allowed ? { headers: {} } : undecided(error);
    }
    hold?.keepAlive(this.#client.report);
    if (delayMs) {
      await sleep(delayMs);
    }
    if (!hold) {
      return response;
    }
    if (exchange.hasEnded) {
      hold.settle(0).catch(this.#client.report);
      return ended();
    }
    exchange.settleAtEnd(hold, this.#client.report, decision.awaitsCost);
    return { headers: response.headers, hold };
  }
}

function checkOf(fields: Fields, client: ClientFields, route: string): MiddlewareCheck {
  return {
    ...fields,
    key: client.key,
    [clientField]: client.network,
    ip: client.ip,
    [unverifiedIp]: client.unverifiedIp,
    route,
    secret: client.secret ?? fields.secret,
    [readable]: client.readable,
    // The application cannot have verified the key of a preflight, which has no credentials.
    claimed: client.claimed && (client.preflight === true || fields.claimed !== false),
    preflight: client.preflight,
    attributes: fields.attributes && usableAttributes(fields.attributes),
  };
}

function usableAttributes(attributes: Attributes): Attributes {
  const present = Object.entries(attributes).filter(([, value]) => Boolean(value) || value === 0 || value === 0n);
  return Object.fromEntries(present);
}

function isInvalid(error: unknown): error is RinglimitError {
  return error instanceof RinglimitError && error.code === "invalid";
}

function ended(): Admission {
  return refuse(503, "the request ended before it was decided");
}

function undecided(error: RinglimitError | undefined): Admission {
  if (!error?.overloaded) {
    return refuse(503, "no node could be reached to decide the request");
  }
  const refusal = refuse(503, "the rate limiter is overloaded");
  refusal.headers["Retry-After"] = String(overloadRetryMs / 1000);
  refusal.headers["Ringlimit-Overloaded"] = "1";
  return refusal;
}

/** Returns the response to a request that no node has decided. */
function refuse(status: number, detail: string, field?: string): Admission {
  return {
    status,
    headers: { "Content-Type": "application/problem+json", "Cache-Control": "no-store" },
    body: JSON.stringify({ type: "about:blank", title: STATUS_CODES[status], status, detail, field }),
  };
}
