import type { Client } from "../client.js";
import { invalid, isOverload, overloadRetryMs, RinglimitError, withoutStatus } from "../errors.js";
import type { Decision } from "../types.js";
import type { Count } from "./counters.js";

/** A store throws after a failure, so that the library's own setting for store errors decides. */
export function throwIfFailed({ error, reason }: Decision): void {
  if (error) {
    throw withoutStatus(error);
  }
  if (reason === "unavailable") {
    throw new OwnerFailure();
  }
}

/** A library passes a store's error on to the web framework, which must not see a node's status. */
export function throwWithoutStatus(error: unknown): never {
  throw withoutStatus(error);
}

/** Returns the status of the node's response that caused a store's error, if there was one. */
export function statusOf(error: unknown): number | undefined {
  return error instanceof RinglimitError && error.cause instanceof RinglimitError ? error.cause.status : undefined;
}

/** Without this check, a leftover Redis client would fail each call, and the library might allow every request. */
export function requireClient(name: string, client: Partial<Client> | undefined): void {
  if (typeof client?.check !== "function" || typeof client.refund !== "function") {
    throw invalid(name, "must be a Client of the ringlimit package");
  }
}

export class OwnerFailure extends RinglimitError {
  constructor() {
    super("unavailable", "the counter's owner did not answer", { mayHaveCounted: true });
  }
}

/** Reports whether a node has answered a check or a refund, but the counter's owner has not. */
export function isOwnerFailure(error: unknown): boolean {
  return error instanceof OwnerFailure || statusOf(error) === 424;
}

/** Turns overload into a count that the library denies, because the library may allow a request after an error. */
export function denyIfOverloaded(error: unknown, deniedTotal: number): Count {
  if (!isOverload(error)) {
    throw error;
  }
  return { total: deniedTotal, leftMs: overloadRetryMs };
}
