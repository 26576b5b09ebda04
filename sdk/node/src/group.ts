import type { Encoder } from "./encoder.js";
import { invalid } from "./errors.js";
import { DeniedError, type Hold } from "./hold.js";
import { numberOption } from "./options.js";
import { type FetchOptions, LimitedFetch } from "./outgoing/fetch.js";
import type { Amount, Key, Limit, Loose } from "./types.js";
import type { Grant, WaitOptions } from "./wait/caller.js";
import type { Waiter } from "./wait/waiter.js";
import { groupWishOf } from "./wait/wish.js";

/** The slots and the quota that a call has got from a group. */
export type GroupHold = Pick<Hold, "cost" | "settle">;

/** What a group needs from its client. */
interface GroupParts {
  encoder: Encoder;
  waiter: Waiter;
  pause: (body: string) => Promise<unknown>;
  report: (error: unknown) => void;
}

/**
 * Limits that a call takes all at once, or not at all. The calls of all processes wait in one line. A call's cost goes to
 * the limits that have an `estimate`, and the other limits count the call as 1.
 */
export class Group {
  readonly #limits: Loose<Limit>[];
  readonly #parts: GroupParts;

  constructor(limits: Loose<Limit>[], parts: GroupParts) {
    if (limits.length === 0 || !limits.every(isObject)) {
      throw invalid("limits", "a group needs one or more limits, each as its own argument");
    }
    this.#limits = limits.map((limit) => Object.freeze({ ...limit })); // a frozen limit is encoded only once
    this.#parts = parts;
  }

  /**
   * Waits until the call fits into every limit, and returns its hold. Without a cost, the call reserves the estimate. It
   * throws a DeniedError as soon as waiting cannot help. The hold is renewed until you settle it, so a hold that you never
   * settle keeps its slot until the process ends.
   */
  async acquire(key: Key, cost?: Amount, options: WaitOptions = {}): Promise<GroupHold> {
    const { hold } = await this.#wait(key, cost, false, options);
    return hold ?? { cost: undefined, settle: () => Promise.resolve() };
  }

  /**
   * Like `acquire`, but calls `work`, and then settles the hold with the `cost` that `work` has set. A failure to settle
   * the hold goes to `onError`.
   */
  async withHold<Result>(
    key: Key,
    cost: Amount | undefined,
    work: (hold: Pick<Hold, "cost">) => Result | Promise<Result>,
    options: WaitOptions = {},
  ): Promise<Result> {
    const hold = await this.acquire(key, cost, options);
    try {
      return await work(hold);
    } finally {
      await hold.settle().catch(this.#parts.report);
    }
  }

  /** Keeps the waiting calls of all processes from these limits and this key, for at most an hour. */
  async pause(key: Key, ms: number | string): Promise<void> {
    const durationMs = numberOption("ms", ms) ?? NaN;
    if (!(durationMs >= 0 && durationMs <= 3_600_000)) {
      throw invalid("ms", `is ${durationMs}; a pause must last from 0 to 3600000 milliseconds`);
    }
    const checks = this.#limits.map((limit) => this.#parts.encoder.encode({ key, limit }));
    if (durationMs > 0) {
      await this.#parts.pause(`{"checks":[${checks.join()}],"duration_ms":${Math.ceil(durationMs)}}`);
    }
  }

  /**
   * Returns a function like `fetch`, for a provider's library. Each request waits for the group, reserves the estimate,
   * and keeps its slots until the response's body ends. Use `withCost` to report the real cost. Status 429 or 503 with
   * `Retry-After` pauses the group.
   */
  fetch(options: FetchOptions = {}): typeof fetch {
    const limited = new LimitedFetch(options, {
      wait: (key, splitsHold, waitOptions) => this.#wait(key, undefined, splitsHold, waitOptions),
      pause: (key, ms) => this.pause(key, ms),
      report: this.#parts.report,
    });
    return (input, init) => limited.fetch(input, init);
  }

  async #wait(key: Key, cost: Amount | undefined, splitsHold: boolean, options: WaitOptions): Promise<Grant> {
    const { encoder, waiter } = this.#parts;
    const requests = this.#limits.map((limit) => ({ key, limit }));
    const grant = await waiter.wait(groupWishOf(encoder, requests, cost, splitsHold), options);
    if (!grant.allowed) {
      throw new DeniedError(grant);
    }
    return grant;
  }
}

function isObject(value: unknown): boolean {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
