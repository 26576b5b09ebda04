import type { Client } from "../client.js";
import { invalid } from "../errors.js";

const roundingMs = 1000;
const minDurationMs = 10_000; // shorter durations can end together by chance
const maxDurations = 3;

interface Series {
  keyPrefix: string;
  end: number;
  durations: Set<number>;
}

const maxSeries = 100;
const recentSeries = new WeakMap<Client, Series[]>();

/**
 * Each duration that a limiter is created with has its own counters. A program that creates a limiter for each request,
 * with the time left until midnight, would therefore limit nothing. Its limiters all end at the same moment.
 */
export function refuseCountdown(client: Client, keyPrefix: string, durationMs: number, now: number): void {
  if (durationMs < minDurationMs) {
    return;
  }
  const end = now + durationMs;
  const recent = recentSeries.get(client) ?? [];
  const latest = recent.find((series) => series.keyPrefix === keyPrefix);
  if (!latest || Math.abs(end - latest.end) > roundingMs) {
    const others = recent.filter((series) => series !== latest).slice(0, maxSeries);
    recentSeries.set(client, [{ keyPrefix, end, durations: new Set([durationMs]) }, ...others]);
    return;
  }
  if (latest.durations.size === maxDurations && !latest.durations.has(durationMs)) {
    throw invalid("duration", "changes with each new limiter; create one limiter, and pass customDuration to each call");
  }
  latest.durations.add(durationMs);
}
