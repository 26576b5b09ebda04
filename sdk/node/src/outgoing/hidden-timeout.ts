/** How much the timers of two calls may differ. */
export const toleranceMs = 50;

/**
 * Finds the timeout of a library that does not state it, because a signal does not tell when it will be aborted. If calls
 * that began at different times are aborted at the same age, a timer is the cause.
 */
export class HiddenTimeout {
  /** It is infinite while no timeout is known. */
  ms: number = Infinity;
  #first: { startedAt: number; ageMs: number } | undefined;

  noteAbort(startedAt: number, now: number): void {
    const ageMs = now - startedAt;
    if (!this.#first || Math.abs(ageMs - this.#first.ageMs) > toleranceMs) {
      this.#first = { startedAt, ageMs };
    } else if (Math.abs(startedAt - this.#first.startedAt) > 2 * toleranceMs) {
      this.ms = this.#first.ageMs;
    }
  }

  /** Records that a call has outlived the timeout. */
  forget(): void {
    this.ms = Infinity;
    this.#first = undefined;
  }
}
