// A decision tells neither the algorithm nor the window of its limit. For a limit in code, the request tells both.
import { allowanceOf, isGiven } from "../amounts.js";
import type { Decision, Limit, Loose } from "../types.js";

/** How fast the quota of a limit in code returns. */
export interface Pace {
  kind: "window" | "token_bucket" | "leaky_bucket" | "concurrency";
  limit: number;
  /** The shortest length of a window. It is 0 if the limit has no window. */
  windowMs: number;
  /** The most units that fit at once. */
  capacity: number;
}

const hourMs = 3_600_000;
const unitMs: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: hourMs, d: 24 * hourMs, w: 168 * hourMs };
const shortestDayMs = 22 * hourMs; // the clocks may be put forward
const calendarMs: Record<string, number> = {
  day: shortestDayMs,
  week: 6 * 24 * hourMs + shortestDayMs,
  month: 27 * 24 * hourMs + shortestDayMs,
  year: 364 * 24 * hourMs + shortestDayMs,
};

/** The longest that a line lets quota build up, so that it can serve several callers for each denial. */
const maxGatheringMs = 150;

export function paceOf({ algorithm, window, ...amounts }: Loose<Limit>): Pace {
  const limit = allowanceOf("limit.limit", amounts.limit);
  const burst = isGiven(amounts.burst) ? allowanceOf("limit.burst", amounts.burst) : limit;
  const windowMs = windowMsOf(window);
  switch (algorithm) {
    case "token_bucket":
      return { kind: algorithm, limit, windowMs, capacity: burst || limit };
    case "leaky_bucket":
      return { kind: algorithm, limit, windowMs, capacity: burst + 1 };
    default:
      return { kind: algorithm === "concurrency" ? algorithm : "window", limit, windowMs, capacity: limit };
  }
}

/** It skips units below a millisecond, and leaves it to the node to refuse an invalid window. */
function windowMsOf(window: unknown): number {
  const text = String(window);
  let total = 0;
  for (const [, number, unit = ""] of text.matchAll(/([\d.]+)([^\d.]*)/g)) {
    total += Number(number) * (unitMs[unit] ?? 0);
  }
  return calendarMs[text] ?? (total || 0);
}

/** Returns the time in which a limit that is used up gives back the units. */
export function refillMs({ limit, windowMs }: Pace, units: number): number {
  return (units * windowMs) / Math.max(limit, 1);
}

/** Returns the least time after a denial's wait until `units` more are served, the last `ownUnits` of them to one caller. */
export function leastMsToServe(pace: Pace, units: number, ownUnits: number): number {
  switch (pace.kind) {
    case "token_bucket":
      return refillMs(pace, units);
    case "leaky_bucket": // the owner's queue is full too
      return refillMs(pace, units + Math.max(pace.capacity - 1 - ownUnits, 0));
    default: // the quota of a whole window may return at once
      return Math.floor(units / Math.max(pace.limit, 1)) * pace.windowMs;
  }
}

/**
 * Returns how long a line can leave quota unused at little or no loss. A bucket loses nothing until it is full. In a
 * window, each unit returns later by the time that it was unused. A rule counts as a window that lasts until its reset.
 */
export function gatheringMs(pace: Pace | undefined, denial: Decision): number {
  if (pace?.kind === "token_bucket" || pace?.kind === "leaky_bucket") {
    return Math.min(refillMs(pace, pace.capacity - 1) / 2, maxGatheringMs);
  }
  if (!pace && denial.limit === 1) {
    return 0; // it may be a bucket that is full with one unit
  }
  return Math.min((pace?.windowMs ?? denial.resetAfterMs ?? 0) / 20, maxGatheringMs);
}

/** Returns the decision of each limit that is enforced. */
export function enforcedLimits(decision: Decision): Decision[] {
  return (decision.limits ?? [decision]).filter(({ shadow, limit }) => !shadow && limit !== undefined);
}

// From this limit on, a node may answer from a lease. Such an answer can show the whole quota as remaining.
const leastLeasedLimit = 400;

/** Returns the name of a concurrency limit that has allowed a check. Only such a limit counts nothing for a check. */
export function concurrencyRuleOf(decision: Decision): string | undefined {
  if (!decision.allowed || decision.source !== "owner") {
    return undefined;
  }
  const neverLeased = enforcedLimits(decision).filter(({ limit = 0 }) => limit < leastLeasedLimit);
  return neverLeased.find(({ limit, remaining = 0, inUse = 0 }) => remaining + inUse === limit)?.rule;
}
