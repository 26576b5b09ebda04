import { type Client, fromStore } from "../client.js";
import { invalid, isOverload, overloadRetryMs, RinglimitError } from "../errors.js";
import { booleanOption } from "../options.js";
import type { Decision } from "../types.js";
import { type LabeledLimit, type NamedRequest, ownKey } from "../wire.js";
import type { Count } from "./counters.js";
import type { Subject } from "./subject.js";

export interface FailOpenOption {
  /**
   * Whether to allow a request if the cluster does not decide, except during overload. The error of a failed reset then
   * goes to the client's `onError`. The default is false.
   */
  failOpen?: boolean | string;
}

/** What a store does with a request if the cluster does not decide. */
export class FailurePolicy {
  readonly failOpen: boolean;
  readonly #client: Client;

  constructor(client: Client, failOpen: unknown) {
    this.#client = client;
    this.failOpen = booleanOption("failOpen", failOpen) ?? false;
  }

  /** Reports whether the request is allowed despite the error, and counts it if so. */
  allows(error: unknown): boolean {
    if (!this.#covers(error)) {
      return false;
    }
    this.#client.countFailedOpen();
    return true;
  }

  /**
   * Turns an error into a count that the library allows or denies. Overload is a denial, because the library may allow
   * a request after an error. Without `failOpen`, other errors are thrown, so that the library's own option decides.
   */
  countAfter(error: unknown, windowMs: number, deniedTotal: number): Count {
    if (isOverload(error)) {
      return { total: deniedTotal, leftMs: overloadRetryMs };
    }
    if (this.allows(error)) {
      return { total: 1, leftMs: windowMs };
    }
    throw error;
  }

  /** With `failOpen`, a failed reset goes to `onError`, because many applications reset a key at each login. */
  excusesReset(error: unknown): boolean {
    if (!this.#covers(error)) {
      return false;
    }
    this.#client.report(error);
    return true;
  }

  /** An end user may be able to cause an invalid request or overload, and must not avoid the limit that way. */
  #covers(error: unknown): boolean {
    return this.failOpen && error instanceof RinglimitError && error.code !== "invalid" && !error.overloaded;
  }
}

export interface StoreRequest extends NamedRequest {
  [fromStore]: true;
}

export function storeRequest({ key, client }: Subject, limit: LabeledLimit, cost?: number): StoreRequest {
  return { key, cost, secret: true, limit, [ownKey]: client, [fromStore]: true };
}

/** Returns the cluster's decision. A failure is thrown, and also reported, because a library may hide the error. */
export function check(client: Client, request: StoreRequest): Promise<Decision> {
  return requireDecision(client, client.check(request));
}

/** Like `check`, but counts nothing. */
export function peek(client: Client, request: StoreRequest): Promise<Decision> {
  return requireDecision(client, client.peek(request));
}

async function requireDecision(client: Client, call: Promise<Decision>): Promise<Decision> {
  let decision: Decision;
  try {
    decision = await call;
  } catch (error) {
    client.report(error);
    throw error;
  }
  if (decision.reason === "unavailable" && !decision.error) {
    client.report(new OwnerFailure());
  }
  throwIfFailed(decision);
  return decision;
}

export function throwIfFailed({ error, reason }: Decision): void {
  if (error) {
    throw error;
  }
  if (reason === "unavailable") {
    throw new OwnerFailure();
  }
}

/** A leftover Redis client, or a client without a namespace, would fail each call, and the library might allow every request. */
export function requireClient(name: string, client: Partial<Client> | undefined): void {
  if (typeof client?.check !== "function" || typeof client.refund !== "function") {
    throw invalid(name, "must be a Client of the ringlimit package");
  }
  client.requireNamespace?.();
}

export class OwnerFailure extends RinglimitError {
  constructor() {
    super("unavailable", "the counter's owner did not answer", { mayHaveCounted: true });
  }
}

/** Reports whether a node has answered a check or a refund, but the counter's owner has not. */
export function isOwnerFailure(error: unknown): boolean {
  return error instanceof OwnerFailure || (error instanceof RinglimitError && error.nodeStatus === 424);
}
