import type { Client } from "../client.js";
import { invalid } from "../errors.js";

const minDurationMs = 10_000; // shorter durations can end together by chance
const maxDurations = 3;
const maxRemembered = 200;

// How far apart the ends of one countdown can be, if its durations are rounded to seconds and if they are not.
const roundedErrorMs = 1000;
const exactErrorMs = 50;

/** The first limiter that a program created with this prefix and duration. */
interface Limiter {
  keyPrefix: string;
  durationMs: number;
  end: number;
}

const recentLimiters = new WeakMap<Client, Limiter[]>();

/**
 * Each duration that a limiter is created with has its own counters. A program that creates a limiter for each request,
 * with the time left until midnight, would therefore limit nothing. Its limiters have ever new durations that all end at
 * the same moment. Other limiters may be created in between, even with the same prefix.
 */
export function refuseCountdown(client: Client, keyPrefix: string, durationMs: number, now: number): void {
  if (!(durationMs >= minDurationMs)) {
    return;
  }
  const recent = recentLimiters.get(client) ?? [];
  const related = recent.filter((earlier) => earlier.keyPrefix === keyPrefix);
  if (related.some((earlier) => earlier.durationMs === durationMs)) {
    return;
  }
  const limiter = { keyPrefix, durationMs, end: now + durationMs };
  const steps = related.filter((earlier) => countsDown(earlier, limiter));
  if (steps.length >= maxDurations) {
    // The evidence stays at the front, so that other limiters do not push it out.
    recentLimiters.set(client, [...steps, ...recent.filter((earlier) => !steps.includes(earlier))]);
    throw invalid("duration", "changes with each new limiter; set shareCounters: true, so that they count together");
  }
  recentLimiters.set(client, [limiter, ...recent].slice(0, maxRemembered));
}

function countsDown(earlier: Limiter, later: Limiter): boolean {
  const isRounded = earlier.durationMs % 1000 === 0 && later.durationMs % 1000 === 0;
  const errorMs = isRounded ? roundedErrorMs : exactErrorMs;
  return later.durationMs < earlier.durationMs && Math.abs(later.end - earlier.end) <= errorMs;
}
