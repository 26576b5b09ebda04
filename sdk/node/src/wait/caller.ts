import { invalid } from "../errors.js";
import type { Hold, Reservation } from "../hold.js";
import { numberOption } from "../options.js";
import type { Time } from "./time.js";
import type { Wish } from "./wish.js";

export interface WaitOptions {
  /**
   * The longest time to wait, or `Infinity`. Without it, `wait` and the calls of a group have no limit, and the client's
   * `reserve` and `withHold` do not wait.
   */
  maxWaitMs?: number | string;
  /** A whole number from -1000 to 1000. Each level moves the call 30 seconds ahead in line. The default is 0. */
  priority?: number | string;
  /** Ends the wait, which then throws the signal's reason. */
  signal?: AbortSignal;
}

export interface Grant extends Reservation {
  /** The hold of the slots, if the wish splits its hold. */
  slots?: Hold;
}

export type Outcome = Grant | { thrown: unknown };

/** One waiting call. Only its first outcome counts. */
export class Caller {
  readonly deadline: number;
  readonly priority: number;
  /** Keeps the caller's place at the owners. */
  ticket: string | undefined;
  /** Whether a request is on its way, whose answer must be awaited even after the deadline. */
  isAsking = false;
  hasEnded = false;
  /** Ends the caller's sleep early. */
  wake: (() => void) | undefined;
  /** Closes the caller's open request. */
  hangUp: (() => void) | undefined;
  onEnd: ((outcome: Outcome) => void) | undefined;

  readonly #time: Time;

  constructor(
    readonly wish: Wish,
    { maxWaitMs, priority }: WaitOptions,
    time: Time,
  ) {
    this.#time = time;
    this.deadline = time.now() + maxWaitMsOf(maxWaitMs);
    this.priority = numberOption("priority", priority) ?? 0;
    if (!Number.isSafeInteger(this.priority)) {
      throw invalid("priority", `is ${this.priority}; it must be a whole number`);
    }
  }

  get leftMs(): number {
    return Math.max(this.deadline - this.#time.now(), 0);
  }

  /** Returns false if the caller has already ended. */
  end(outcome: Outcome): boolean {
    if (this.hasEnded) {
      return false;
    }
    this.hasEnded = true;
    this.onEnd?.(outcome);
    this.wake?.();
    this.hangUp?.();
    return true;
  }

  sleep(ms: number): Promise<void> {
    if (this.hasEnded || ms <= 0) {
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      const wake = () => {
        stopTimer();
        this.wake = undefined;
        resolve();
      };
      const stopTimer = this.#time.startTimer(wake, ms);
      this.wake = wake;
    });
  }
}

export function maxWaitMsOf(value: WaitOptions["maxWaitMs"]): number {
  const ms = numberOption("maxWaitMs", value) ?? Infinity;
  if (!(ms >= 0)) {
    throw invalid("maxWaitMs", `is ${ms}; it must be at least 0`);
  }
  return ms;
}
