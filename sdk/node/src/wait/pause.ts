import { mayPass } from "../errors.js";
import type { Decision } from "../types.js";

/** What decides how long the first caller of a line sleeps after a denial. */
export interface Retry {
  /** The earlier denials of this caller, or those since the settle. */
  denials: number;
  /** Whether this process has settled a hold since the caller became the first. */
  afterSettle: boolean;
  hasFollowers: boolean;
  recentShare: number;
  gatheringMs: number;
}

const minPauseMs = 1; // a denial without a time must not be asked again in a loop
const maxSpreadMs = 10_000;

/** Lets the lines of all processes take turns, and leaves little quota unused. */
const maxLineJitterMs = 100;

// Nobody knows when other processes' requests end, or when a node is back. Most do soon, so the pause starts short and doubles.
const firstPollMs = 50;
const lastPollMs = 200;
/** For a check that has overtaken this process's own settle on the way to the owner. */
const firstPollAfterSettleMs = 2;

/**
 * Returns the time before which another check is of no use, or undefined if no check will be. `isWaiting` means that
 * the caller's line has been told to wait. Such a line also sits out a failure.
 */
export function leastPauseMs(denial: Decision, isWaiting: boolean): number | undefined {
  const { reason, error, retryAfterMs = 0 } = denial;
  const waitsForHolds = reason === "in_use" || reason === "too_many_holds";
  const sitsOut = reason === "unavailable" && isWaiting && (!error || mayPass(error));
  return hasWait(denial) || waitsForHolds || sitsOut ? Math.max(retryAfterMs, minPauseMs) : undefined;
}

/** Returns how long to sleep, given the least pause and the time that the caller has. */
export function pauseMs(retry: Retry, denial: Decision, leastMs: number, leftMs: number): number {
  const [shortest, longest] = hasWait(denial) ? boundsForQuota(retry, leastMs) : boundsForPoll(retry, leastMs);
  const latest = leastMs + (leftMs - leastMs) / 2; // the other half is for the answer
  const from = Math.min(shortest, latest);
  return from + Math.random() * (Math.min(longest, latest) - from);
}

function hasWait({ reason, retryAfterMs = 0 }: Decision): boolean {
  return reason === undefined || (reason === "blocked" && retryAfterMs > 0);
}

function boundsForPoll({ afterSettle, denials }: Retry, leastMs: number): [number, number] {
  const firstMs = afterSettle ? firstPollAfterSettleMs : firstPollMs;
  const pollMs = Math.max(Math.min(firstMs * 2 ** denials, lastPollMs), leastMs);
  return [pollMs, pollMs * 1.5];
}

function boundsForQuota({ hasFollowers, denials, gatheringMs, recentShare }: Retry, leastMs: number): [number, number] {
  if (!hasFollowers) {
    // Repeated denials mean that many processes are waiting, so they must spread out.
    const spreadMs = Math.min(leastMs / 10, maxLineJitterMs) * 2 ** denials;
    return [leastMs, leastMs + Math.min(spreadMs, maxSpreadMs)];
  }
  if (leastMs < gatheringMs / 2) {
    return [gatheringMs / 2, gatheringMs];
  }
  // The quota of a window may return all at once, and the line that asks first gets it. So the more a line has got
  // lately, the later it asks.
  const latestMs = Math.min(leastMs / 25, maxLineJitterMs);
  const handicapMs = latestMs * Math.sqrt(recentShare);
  return [leastMs + handicapMs, leastMs + handicapMs + latestMs / 10];
}
