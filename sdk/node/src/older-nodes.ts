// Nodes of version 0.6.0 refuse the fields with which a store names its client and its limit.
import { RinglimitError } from "./errors.js";
import { performance } from "./real-time.js";
import type { Loose } from "./types.js";
import { type LabeledLimit, type NamedRequest, ownKey } from "./wire.js";

export type Send<Result> = (request: Partial<NamedRequest>) => Promise<Result>;

const upgradePollMs = 60_000;

const olderLimits = new WeakMap<object, Loose<LabeledLimit>>();

/** Leaves the fields out for a while after a node has refused them. */
export class OlderNodes {
  #omitUntil = 0;

  /** A node counts nothing for a request that it refuses, so it is safe to repeat the request. */
  send<Result>(request: Partial<NamedRequest>, send: Send<Result>): Promise<Result> {
    if (this.#omitUntil > 0 && performance.now() < this.#omitUntil) {
      return send(withoutNames(request));
    }
    return send(request).catch((error: unknown) => {
      if (!refusesNames(error)) {
        throw error;
      }
      this.#omitUntil = performance.now() + upgradePollMs;
      return send(withoutNames(request));
    });
  }
}

function refusesNames(error: unknown): boolean {
  if (!(error instanceof RinglimitError) || error.status !== 400) {
    return false;
  }
  return (error.field === "client" || error.field === "limit.label") && /unknown field|not a field/.test(error.message);
}

function withoutNames(request: Partial<NamedRequest>): Partial<NamedRequest> {
  return { ...request, [ownKey]: undefined, limit: request.limit && olderLimit(request.limit) };
}

/** With `auto`, an older node could lose 1% of the limit that is never reached, which would be the whole count. */
function olderLimit(limit: Loose<LabeledLimit>): Loose<LabeledLimit> {
  let older = olderLimits.get(limit);
  if (!older) {
    const durability = limit.durability === "auto" ? "sync" : limit.durability;
    older = Object.freeze({ ...limit, label: undefined, durability });
    olderLimits.set(limit, older);
  }
  return older;
}
