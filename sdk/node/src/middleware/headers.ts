import type { Decision } from "../types.js";

export type Headers = Record<string, string>;

const maxInteger = 999_999_999_999_999; // of a structured field: RFC 9651, section 3.3.1

/** Returns the limits that a client is told about. */
export function enforcedLimits(decision: Decision): Decision[] {
  return (decision.limits ?? [decision]).filter(({ rule, shadow }) => rule !== undefined && !shadow);
}

/** Returns how long a denied client must wait, in whole seconds, or undefined if waiting does not help. */
export function waitSeconds({ retryAfterMs }: Decision): number | undefined {
  return retryAfterMs === undefined ? undefined : Math.max(1, Math.ceil(retryAfterMs / 1000));
}

/** Returns the rate limit headers for a decision. */
export function headersOf(decision: Decision, now: number): Headers {
  const headers: Headers = {};
  const limits = enforcedLimits(decision).filter(isCounted);
  if (limits.length > 0) {
    headers["RateLimit-Policy"] = limits.map((limit) => `${nameOf(limit)};q=${integer(limit.limit)}`).join(", ");
    headers.RateLimit = limits.map((limit) => standingOf(limit, decision, now)).join(", ");
  }
  if (isCounted(decision)) {
    headers["RateLimit-Limit"] = headers["X-RateLimit-Limit"] = integer(decision.limit);
    headers["RateLimit-Remaining"] = headers["X-RateLimit-Remaining"] = integer(decision.remaining);
    const resetMs = resetMsOf(decision, now);
    if (resetMs !== undefined) {
      headers["RateLimit-Reset"] = integer(Math.ceil(resetMs / 1000));
      headers["X-RateLimit-Reset"] = integer(Math.ceil((now + resetMs) / 1000));
    }
  }
  const retryAfter = retryAfterOf(decision);
  if (retryAfter !== undefined) {
    headers["Retry-After"] = integer(retryAfter);
  }
  return headers;
}

function isCounted({ limit, reason }: Decision): boolean {
  return limit !== undefined && reason !== "unavailable";
}

/** Returns the time until a denied client may retry, or until an allowed client has its full quota again. */
function resetMsOf({ allowed, resetAt, retryAfterMs }: Decision, now: number): number | undefined {
  if (allowed) {
    return resetAt && Math.max(0, resetAt.getTime() - now);
  }
  return retryAfterMs === undefined ? undefined : Math.max(1, retryAfterMs);
}

function standingOf(limit: Decision, decision: Decision, now: number): string {
  const remaining = integer(limit.remaining);
  const resetMs = resetMsOf(limit, now);
  // In a denial, clients would read any other time as the time to retry.
  if (resetMs === undefined || limit.allowed !== decision.allowed || resetMsOf(decision, now) === undefined) {
    return `${nameOf(limit)};a=${remaining};r=${remaining}`;
  }
  const seconds = Math.max(1, Math.ceil(resetMs / 1000));
  return `${nameOf(limit)};a=${remaining};w=${seconds};r=${remaining};t=${seconds}`;
}

function retryAfterOf(decision: Decision): number | undefined {
  if (decision.allowed) {
    return undefined;
  }
  const waitIsUnknown =
    decision.reason === "unavailable" || decision.reason === "in_use" || decision.reason === "too_many_holds";
  return waitIsUnknown ? 1 : waitSeconds(decision);
}

function nameOf({ rule = "" }: Decision): string {
  return JSON.stringify(rule.replace(/[^ -~]/g, "?"));
}

function integer(value = 0): string {
  return String(Math.min(value, maxInteger));
}
