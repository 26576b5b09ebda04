import { invalid } from "./errors.js";

// The budget is kept in milliseconds. Each second earns ten retries, and five calls earn one.
const retryMs = 100;
const callMs = retryMs / 5;
const defaultReserve = 256;

/** Limits the retries of a client, so that denied callers do not multiply the load that they were denied for. */
export class RetryBudget {
  readonly #reserveMs: number;
  #fullAt = 0;

  constructor(reserve: number = defaultReserve) {
    if (!(reserve >= 1)) {
      throw invalid("retryReserve", `is ${reserve}; it must be at least 1`);
    }
    this.#reserveMs = reserve * retryMs;
  }

  /** Records a first attempt. */
  earn(now: number): void {
    this.#fullAt = Math.max(now, this.#fullAt - callMs);
  }

  /** Reports whether a retry may be made. */
  spend(now: number): boolean {
    const fullAt = Math.max(now, this.#fullAt) + retryMs;
    if (fullAt - now > this.#reserveMs) {
      return false;
    }
    this.#fullAt = fullAt;
    return true;
  }

  /** Returns a retry that was allowed, or never made. */
  giveBack(): void {
    this.#fullAt -= retryMs;
  }
}
