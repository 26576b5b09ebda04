import type { Client } from "../client.js";
import { fitKey } from "../key.js";
import type { CheckRequest, Decision, Limit } from "../types.js";
import { capacity } from "./counters.js";
import { throwIfFailed } from "./failure.js";

const tokensPerMs = 6361; // divides the capacity, so that a bucket refills in a whole number of milliseconds
const refillMs = capacity / tokensPerMs;
const longestMs = Math.floor(refillMs / 2); // 22 years; a bucket that refuses more time already has this much
const endlessMs = longestMs / 2; // a timer with more time left counts as endless

/**
 * Timers that can each have their own duration, like the expiry of Redis keys. A timer is a token bucket with a steady
 * refill, so the missing tokens measure the time left. A time of Infinity means that a timer never ends.
 */
export class Timers {
  readonly #client: Client;
  readonly #limit: Limit;

  constructor(client: Client, name: string) {
    this.#client = client;
    this.#limit = Object.freeze({
      name,
      algorithm: "token_bucket",
      limit: capacity,
      window: `${refillMs}ms`,
      durability: "sync",
      onFailure: "deny",
    });
  }

  /** Returns the milliseconds left, or 0 if the timer is not running. */
  async read(key: string): Promise<number> {
    const leftMs = await this.#peek(key);
    return leftMs > endlessMs ? Infinity : leftMs;
  }

  async set(key: string, ms: number): Promise<void> {
    await this.move(key, await this.#peek(key), ms);
  }

  /** Like `set`, for a caller that has just read that `fromMs` are left. */
  async move(key: string, fromMs: number, toMs: number): Promise<void> {
    const targetMs = Math.min(Math.ceil(toMs), longestMs);
    let leftMs = fromMs;
    if (leftMs > targetMs) {
      leftMs = leftMsOf(await this.#client.refund(this.#request(key, leftMs - targetMs)));
    }
    if (leftMs < targetMs) {
      await this.#extend(key, targetMs - leftMs, targetMs);
    }
  }

  async clear(key: string): Promise<void> {
    await this.#client.reset(this.#request(key));
  }

  /** Takes the added time back as far as a concurrent call has already added that time. */
  async #extend(key: string, addedMs: number, targetMs: number): Promise<void> {
    const decision = await this.#client.check(this.#request(key, addedMs));
    const excessMs = Math.min(leftMsOf(decision) - targetMs, addedMs);
    if (decision.allowed && excessMs > 0) {
      await this.#client.refund(this.#request(key, excessMs));
    }
  }

  async #peek(key: string): Promise<number> {
    return leftMsOf(await this.#client.peek(this.#request(key)));
  }

  #request(key: string, ms?: number): CheckRequest {
    return { key: fitKey(key), cost: ms && ms * tokensPerMs, secret: true, limit: this.#limit };
  }
}

function leftMsOf(decision: Decision): number {
  throwIfFailed(decision);
  if (decision.reason === "blocked" || decision.remaining === undefined) {
    return 0; // the key is in the blocked or exempt list
  }
  return Math.ceil((capacity - decision.remaining) / tokensPerMs);
}
