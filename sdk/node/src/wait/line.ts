import { Queue } from "../queue.js";
import type { Decision } from "../types.js";
import type { WirePace } from "../wire.js";
import type { Caller } from "./caller.js";

// A review looks at every caller, so a long line cannot have one after each denial.
const reviewIntervalMs = 1000;

/** The latest denial of a caller that is still waiting. */
interface Obstacle {
  caller: Caller;
  /** The earliest time at which that caller can pass. */
  until: number;
  pace: WirePace | undefined;
}

/** The callers of one process who wait for the same thing. Only the first few of them ask the nodes. */
export class Line {
  readonly active: Set<Caller> = new Set();
  readonly queued: Queue<Caller> = new Queue();
  /** The latest denial, unless a caller has since passed without waiting. */
  denial: Decision | undefined;

  #obstacle: Obstacle | undefined;
  /** How many callers may be active. */
  #width = 1;
  #narrowedAt = -Infinity;
  #queuedCost = 0;
  #reviewedAt = -Infinity;

  join(caller: Caller, now: number): void {
    this.queued.add(caller);
    this.#queuedCost += costOf(caller);
    this.#dropIfLate(caller, this.queued.size, this.#queuedCost, now);
  }

  /** Makes the next caller active, if there is room. */
  next(): Caller | undefined {
    const caller = this.active.size < this.#width ? this.queued.take() : undefined;
    if (caller) {
      this.#queuedCost -= costOf(caller);
      this.active.add(caller);
    }
    return caller;
  }

  leave(caller: Caller): void {
    this.active.delete(caller);
    if (this.queued.delete(caller)) {
      this.#queuedCost -= costOf(caller);
    }
    if (this.#obstacle?.caller === caller) {
      this.#obstacle = undefined;
    }
  }

  /** A late answer must not widen a line that has since been narrowed, or its callers would race for the last units. */
  setWidth(width: number, askedAt: number, now: number): void {
    if (width < this.#width) {
      this.#narrowedAt = now;
      this.#width = width;
    } else if (askedAt >= this.#narrowedAt) {
      this.#width = width;
    }
  }

  /**
   * Records a denial, and drops the callers whose turn certainly comes too late. The denial's time counts from `askedAt`,
   * because a node decides an open request before it keeps the request.
   */
  noteDenial(caller: Caller, denial: Decision, pace: WirePace | undefined, askedAt: number, now: number): void {
    this.denial = denial;
    this.#obstacle = { caller, until: askedAt + (denial.retryAfterMs ?? 0), pace };
    if (!pace || now - this.#reviewedAt < reviewIntervalMs) {
      return;
    }
    this.#reviewedAt = now;
    let calls = 0;
    let cost = 0;
    for (const queued of this.queued) {
      if (!this.#dropIfLate(queued, calls + 1, cost + costOf(queued), now)) {
        calls++;
        cost += costOf(queued);
      }
    }
  }

  /** `calls` and `cost` are the sums of the queue up to and including the caller. */
  #dropIfLate(caller: Caller, calls: number, cost: number, now: number): boolean {
    if (!this.#obstacle?.pace || !this.denial) {
      return false;
    }
    const { until, pace } = this.#obstacle;
    const units = pace.per_call ? calls : cost;
    const earliest = until + Math.max(units - (pace.burst ?? 0), 0) * pace.unit_ms;
    return earliest > caller.deadline && caller.end({ ...this.denial, retryAfterMs: Math.max(Math.ceil(earliest - now), 0) });
  }
}

function costOf({ wish }: Caller): number {
  return Math.min(wish.leastUnits, 2 ** 32); // the sums must stay exact
}
