// The budget is kept in milliseconds. Each second earns ten retries, and five calls earn one.
const retryMs = 100;
const callMs = retryMs / 5;
const reserveMs = 256 * retryMs;

/** Limits the retries of a client, so that denied callers do not multiply the load that they were denied for. */
export class RetryBudget {
  #fullAt = 0;

  /** Records a first attempt. */
  earn(now: number): void {
    this.#fullAt = Math.max(now, this.#fullAt - callMs);
  }

  /** Reports whether a retry may be made. */
  spend(now: number): boolean {
    const fullAt = Math.max(now, this.#fullAt) + retryMs;
    if (fullAt - now > reserveMs) {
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
