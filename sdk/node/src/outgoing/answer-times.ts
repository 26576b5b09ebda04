const remembered = 20;
const margin = 1.2;

/** Estimates from recent calls how long a provider needs to answer. */
export class AnswerTimes {
  readonly #recent: number[] = [];
  #usualMs = 0;

  /** It is 0 until a call has ended. */
  get neededMs(): number {
    return this.#usualMs * margin;
  }

  noteAnswer(ms: number): void {
    this.#recent.push(ms);
    if (this.#recent.length > remembered) {
      this.#recent.shift();
    }
    const sorted = this.#recent.toSorted((a, b) => a - b);
    this.#usualMs = sorted[Math.floor((sorted.length - 1) * 0.9)] ?? 0;
  }

  /** An aborted call would have needed at least its time, so it never lowers the estimate. */
  noteAbort(ms: number): void {
    this.noteAnswer(Math.max(ms, this.#usualMs));
  }
}
