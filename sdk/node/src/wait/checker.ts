import type { Encoder } from "../encoder.js";
import { RinglimitError } from "../errors.js";
import type { Reservation } from "../hold.js";
import type { Decision } from "../types.js";
import type { Caller } from "./caller.js";
import { type Pace, refillMs } from "./pace.js";
import type { Time } from "./sleeper.js";
import { SpareTurns } from "./turns.js";

/** A caller during its wait. */
export interface Waiting extends Caller {
  counter: string;
  pace: Pace | undefined;
  deadline: number;
  signal: AbortSignal | undefined;
}

const maxSpareMs = 1000;
const maxCounters = 10_000;

/** Checks requests without taking a turn in a leaky bucket that comes too late. Only a peek can show such a turn. */
export class TimelyChecker {
  readonly #encoder: Encoder;
  readonly #time: Time;
  readonly #spareTurns = new SpareTurns();
  /** For the cluster's rules, the latest delay of each counter. */
  readonly #delays = new Map<string, number>();

  constructor(encoder: Encoder, time: Time) {
    this.#encoder = encoder;
    this.#time = time;
  }

  /** It prefers the turn of a caller that has given up. */
  async check(caller: Waiting): Promise<Reservation> {
    const name = caller.holds || this.#spareTurns.isEmpty ? undefined : this.#encoder.encode(caller.request);
    const hasSpareTurn = name !== undefined && this.#spareTurns.has(name, this.#time.now());
    if (!hasSpareTurn && !this.#mayBeTooLate(caller)) {
      return this.#noteDelay(caller, await caller.check());
    }
    const preview = this.#noteDelay(caller, await caller.peek());
    if (preview.error) {
      return preview;
    }
    const now = this.#time.now();
    const maxDelayMs = this.#maxDelayMs(caller);
    const turn = hasSpareTurn ? this.#spareTurns.take(name, preview, now, now + maxDelayMs) : undefined;
    if (turn) {
      return { ...turn.decision, delayMs: Math.ceil(turn.at - now) };
    }
    if (preview.delayMs && preview.delayMs > maxDelayMs) {
      throw lateTurn(preview.delayMs, false);
    }
    return this.#noteDelay(caller, await caller.check());
  }

  /** Leaves the turn of a caller that has given up to later callers. */
  giveBack(caller: Waiting, decision: Decision, at: number): void {
    if (!caller.holds && decision.delayMs) {
      this.#spareTurns.giveBack(this.#encoder.encode(caller.request), { at, decision }, this.#time.now());
    }
  }

  #mayBeTooLate(caller: Waiting): boolean {
    const { pace, counter, deadline } = caller;
    if (deadline === Infinity) {
      return false;
    }
    if (pace) {
      return pace.kind === "leaky_bucket" && refillMs(pace, pace.capacity - 1) > this.#maxDelayMs(caller);
    }
    const latestMs = this.#delays.get(counter) ?? Infinity;
    return 2 * latestMs > this.#maxDelayMs(caller);
  }

  /**
   * Under overload, every caller gets nearly the latest turn that it accepts. Without spare time, the time that the check
   * takes would make all of them too late.
   */
  #maxDelayMs({ deadline }: Waiting): number {
    const leftMs = Math.max(deadline - this.#time.now(), 0);
    return leftMs - Math.min(leftMs / 10, maxSpareMs);
  }

  #noteDelay({ pace, counter }: Waiting, decision: Reservation): Reservation {
    if (pace || !decision.allowed || decision.error) {
      return decision;
    }
    if (this.#delays.size >= maxCounters) {
      this.#delays.clear();
    }
    this.#delays.set(counter, decision.delayMs ?? 0);
    return decision;
  }
}

export function lateTurn(delayMs: number, mayHaveCounted: boolean): RinglimitError {
  const message = `the request's turn comes in ${delayMs} ms, which is too late for maxWaitMs`;
  return new RinglimitError("timeout", message, { mayHaveCounted });
}
