import type { Count } from "./counters.js";

// A key's first denials go to the nodes, so that an ordinary client's counts and denials are exact.
const floodSize = 100;
// During a flood, a reset or refund by another process goes unnoticed for this long.
const maxAgeMs = 250;
const maxKeys = 5000;

interface Denial {
  /** How many requests in a row the nodes' counts have denied. */
  streak: number;
  total: number;
  blocked: boolean | undefined;
  end: number;
  askedAt: number;
}

/** The keys that keep exceeding their limits. A flood from such a key costs only a few calls per second. */
export class Denials {
  readonly #byKey = new Map<string, Denial>();

  /** Records a count that the nodes have reported. The library denies a count above `limit`. */
  note(key: string, { total, leftMs, blocked }: Count, limit: number): void {
    if (!(total > limit)) {
      this.forget(key);
      return;
    }
    const streak = (this.#byKey.get(key)?.streak ?? 0) + 1;
    if (streak === 1 && this.#byKey.size === maxKeys) {
      this.#byKey.clear();
    }
    const now = Date.now();
    this.#byKey.set(key, { streak, total, blocked, end: now + leftMs, askedAt: now });
  }

  /** Returns the count for a request that can be denied without a call. The nodes do not count that request. */
  repeat(key: string, limit: number): Count | undefined {
    const denial = this.#byKey.size === 0 ? undefined : this.#byKey.get(key);
    if (!denial || denial.streak < floodSize || !(denial.total > limit)) {
      return undefined;
    }
    const now = Date.now();
    const ageMs = now - denial.askedAt;
    if (now >= denial.end || ageMs < 0 || ageMs >= 2 * maxAgeMs) {
      return undefined;
    }
    if (ageMs >= maxAgeMs) {
      denial.askedAt = now; // this request asks again, and the others need not do so too
      return undefined;
    }
    return { total: denial.total, leftMs: denial.end - now, blocked: denial.blocked };
  }

  forget(key: string): void {
    if (this.#byKey.size > 0) {
      this.#byKey.delete(key);
    }
  }
}
