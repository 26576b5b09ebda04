// A limit in shadow mode counts requests, but never denies, delays or fails any. Nodes of version 0.7.0 refuse the field
// `shadow`. They get the limit without it, and the client overrules their decision.
import type { Problem } from "./errors.js";
import { parseBoolean } from "./options.js";
import type { WireDecision } from "./wire.js";

// The encoder makes `shadow` the first field of a limit. No string can contain this text, because its quotes are escaped.
const shadowLimitStart = '"limit":{"shadow":true,';

export function isShadow({ limit }: { limit?: { shadow?: unknown } }): boolean {
  return limit?.shadow !== undefined && parseBoolean(limit.shadow) === true;
}

/** Removes the field from the encoded requests in `json`. */
export function withoutShadow(json: string): string {
  return json.replaceAll(shadowLimitStart, '"limit":{');
}

export function refusesShadow({ field, detail = "" }: Partial<Problem>): boolean {
  return field === "limit.shadow" && detail.includes("unknown field");
}

/** If a node has enforced a shadow limit, returns the decision that a node which knows the field would have made. */
export function asShadow(decision: WireDecision): WireDecision {
  const { rule, reason, hold, explain, per_address, nodeTime, answeredBy } = decision;
  if (rule === undefined || reason === "blocked") {
    return decision;
  }
  const limits = (decision.limits ?? [decision]).map(shadowEntryOf);
  const response = decision.response && { headers: {} };
  return { allowed: true, limits, hold, response, explain, per_address, nodeTime, answeredBy };
}

function shadowEntryOf(decision: WireDecision): WireDecision {
  const { rule, allowed, limit, remaining, held, in_use, retry_after_ms, reset_at, reason } = decision;
  return { rule, allowed, limit, remaining, held, in_use, retry_after_ms, reset_at, reason, shadow: true };
}
