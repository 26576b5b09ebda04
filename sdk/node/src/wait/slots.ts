// A plain wait has no hold, so a concurrency limit would let every caller pass.
import { RinglimitError } from "../errors.js";
import type { Decision } from "../types.js";

// From this limit on, a node may answer from a lease. Such an answer can show the whole quota as remaining.
const leastLeasedLimit = 400;

export function keepsNoSlot(name: string, mayHaveCounted: boolean): RinglimitError {
  const message = `wait cannot keep a slot of the concurrency limit "${name}"; use withHold with the option maxWaitMs`;
  return new RinglimitError("invalid", message, { mayHaveCounted });
}

/** Returns the name of a concurrency rule that has allowed a check with a cost. Only such a rule counts nothing for it. */
export function concurrencyRuleOf(decision: Decision): string | undefined {
  if (!decision.allowed || decision.source !== "owner") {
    return undefined;
  }
  const neverLeased = (decision.limits ?? [decision]).filter(({ shadow, limit = Infinity }) => !shadow && limit < leastLeasedLimit);
  return neverLeased.find(({ limit, remaining = 0, inUse = 0 }) => remaining + inUse === limit)?.rule;
}
