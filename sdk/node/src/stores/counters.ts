import type { Client } from "../client.js";
import { invalid } from "../errors.js";
import { storeKey } from "../key.js";
import type { CheckRequest, Decision, Limit } from "../types.js";
import { throwIfFailed } from "./failure.js";

export interface Count {
  total: number;
  /** The time until the count returns to zero. */
  leftMs: number;
}

// The libraries compare the count with their own limit, so the node's limit must never be reached. Nodes never lease
// a limit of exactly this size, which matters because leased units would look like used units.
export const capacity = Number.MAX_SAFE_INTEGER;

export const maxWindowMs = 876_600 * 3_600_000;

/** Counters that expire one window after their first use, like Redis keys with INCR and PEXPIRE. */
export class Counters {
  readonly #client: Client;
  readonly #windowMs: number;
  readonly #limit: Limit;

  constructor(client: Client, name: string, windowMs: number) {
    if (!(windowMs >= 1 && windowMs <= maxWindowMs)) {
      throw invalid("window", `is ${windowMs} ms; it must be from 1 ms to 100 years`);
    }
    this.#client = client;
    this.#windowMs = Math.ceil(windowMs);
    this.#limit = Object.freeze({
      name: `${name}-${this.#windowMs}ms`,
      algorithm: "fixed_window",
      starts: "first_request",
      window: `${this.#windowMs}ms`,
      limit: capacity,
      durability: "sync", // by default, a crash may lose 1% of the limit, which would be the whole count
      onFailure: "deny", // a node's share of the limit would allow everything
    });
  }

  async add(key: string, amount: number): Promise<Count> {
    const decision = await this.#client.check(this.#request(key, amount));
    return this.#countOf(decision, amount);
  }

  /** A count never falls below zero. */
  async subtract(key: string, amount: number): Promise<Count> {
    return this.#countOf(await this.#client.refund(this.#request(key, amount)), 0);
  }

  async read(key: string): Promise<Count> {
    return this.#countOf(await this.#client.peek(this.#request(key)), 0);
  }

  async clear(key: string): Promise<void> {
    await this.#client.reset(this.#request(key));
  }

  /** Replaces a count and starts a new window. Concurrent calls may see the count at zero in between. */
  async replace(key: string, amount: number): Promise<Count> {
    await this.clear(key);
    return amount === 0 ? this.read(key) : this.add(key, amount);
  }

  #request(key: string, cost?: number): CheckRequest {
    return { key: storeKey(key), cost, secret: true, limit: this.#limit };
  }

  #countOf(decision: Decision, added: number): Count {
    throwIfFailed(decision);
    const { allowed, remaining, resetAt } = decision;
    if (!allowed) {
      return { total: capacity, leftMs: this.#windowMs }; // the key is blocked
    }
    if (remaining === undefined || resetAt === undefined) {
      return { total: added, leftMs: this.#windowMs }; // the key is exempt
    }
    const leftMs = resetAt.getTime() - Date.now(); // the node's clock may differ from ours
    return { total: capacity - remaining, leftMs: Math.min(Math.max(leftMs, 0), this.#windowMs) };
  }
}
