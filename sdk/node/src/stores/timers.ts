import type { Client } from "../client.js";
import { performance } from "../real-time.js";
import type { Decision } from "../types.js";
import type { LabeledLimit } from "../wire.js";
import { capacity } from "./counters.js";
import { check, peek, type StoreRequest, storeRequest, throwIfFailed } from "./failure.js";
import type { Subject } from "./subject.js";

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
  readonly #limit: LabeledLimit;

  constructor(client: Client, name: string, label: string) {
    this.#client = client;
    this.#limit = Object.freeze({
      name,
      label,
      algorithm: "token_bucket",
      limit: capacity,
      window: `${refillMs}ms`,
      durability: "sync",
      onFailure: "deny",
    });
  }

  /** Returns the milliseconds left, or 0 if the timer is not running. */
  async read(subject: Subject): Promise<number> {
    const leftMs = await this.#peek(subject);
    return leftMs > endlessMs ? Infinity : leftMs;
  }

  async set(subject: Subject, ms: number): Promise<void> {
    await this.move(subject, await this.#peek(subject), ms);
  }

  /**
   * Like `set`, for a caller that has just read that `fromMs` are left. Concurrent calls can take away each other's
   * time, so a call ends only after it has seen enough time left.
   */
  async move(subject: Subject, fromMs: number, toMs: number): Promise<void> {
    const end = performance.now() + Math.min(toMs, longestMs);
    const wantedMs = () => Math.ceil(end - performance.now());
    let leftMs = await this.#shorten(subject, fromMs, fromMs - wantedMs());
    for (let targetMs = wantedMs(); leftMs < targetMs; targetMs = wantedMs()) {
      const addedMs = targetMs - leftMs;
      const decision = await check(this.#client, this.#request(subject, addedMs));
      leftMs = leftMsOf(decision);
      if (!decision.allowed || isListed(decision)) {
        return;
      }
      const excessMs = Math.min(leftMs - targetMs, addedMs); // positive if another call has added time too
      leftMs = await this.#shorten(subject, leftMs, excessMs);
    }
  }

  async clear(subject: Subject): Promise<void> {
    await this.#client.reset(this.#request(subject));
  }

  /** Takes away any excess, and returns the time that is then left. */
  async #shorten(subject: Subject, leftMs: number, excessMs: number): Promise<number> {
    if (excessMs > 0) {
      return leftMsOf(await this.#client.refund(this.#request(subject, excessMs)));
    }
    return leftMs;
  }

  async #peek(subject: Subject): Promise<number> {
    return leftMsOf(await peek(this.#client, this.#request(subject)));
  }

  #request(subject: Subject, ms?: number): StoreRequest {
    return storeRequest(subject, this.#limit, ms && ms * tokensPerMs);
  }
}

function leftMsOf(decision: Decision): number {
  throwIfFailed(decision);
  return isListed(decision) ? 0 : Math.ceil((capacity - (decision.remaining ?? 0)) / tokensPerMs);
}

/** Reports whether the key is in the blocked or exempt list, so that it has no timer. */
function isListed({ reason, remaining }: Decision): boolean {
  return reason === "blocked" || remaining === undefined;
}
