import type { Client } from "../client.js";
import { type Count, Counters } from "./counters.js";
import type { Durability } from "./durability.js";
import { type Rate, SlidingLog } from "./sliding-log.js";
import type { Subject } from "./subject.js";

/** A key's requests. `leftMs` is the time left in the window that the first request has opened. */
export interface HitCount extends Count {
  /** If the key has reached its limit, the time until there is room for another request. */
  waitMs: number;
}

/**
 * Counts allowed requests as NestJS's built-in storage does: each request counts for its own `ttl`.
 *
 * A sliding log does exactly that while `ttl` stays the same. It forgets requests too early if `ttl` counts down to a
 * fixed moment such as midnight, but a fixed window is then exact. So the larger of the two counts decides.
 */
export class Hits {
  readonly #client: Client;
  readonly #log: SlidingLog;
  readonly #window: Counters;

  constructor(client: Client, name: string, label: string, durability?: Durability) {
    this.#client = client;
    this.#log = new SlidingLog(client, name, label, durability);
    this.#window = new Counters(client, name, { label, durability });
    this.#window.declareLimit("", undefined); // each key belongs to one route and throttler, so its limit is clear
  }

  async read(subject: Subject, rate: Rate): Promise<HitCount> {
    const reading = this.#log.read(subject, rate);
    const [log, window] = await Promise.all([reading, this.#window.read(subject, rate.windowMs)]);
    return {
      total: Math.max(log.total, window.total),
      leftMs: window.leftMs,
      waitMs: window.total >= rate.limit ? window.leftMs : log.waitMs,
    };
  }

  /**
   * Counts a request for which `read` has found room, and returns undefined if concurrent requests have taken that room.
   * The two counters are asked in turn, because they could otherwise each choose another request for the last place.
   */
  async add(subject: Subject, rate: Rate, before: Count): Promise<Count | undefined> {
    if (rate.windowMs <= 0) {
      return { total: before.total + 1, leftMs: 0 }; // the request expires at once
    }
    const log = await this.#log.add(subject, rate);
    if (log.total > rate.limit) {
      if (log.counted) {
        await this.#log.undo(subject, rate).catch(this.#client.report);
      }
      return undefined;
    }
    if (before.leftMs > 2 * rate.windowMs) {
      // A much longer ttl has opened the fixed window, which would count this request for too long.
      return { total: Math.max(log.total, before.total), leftMs: before.leftMs };
    }
    const window = await this.#window.add(subject, 1, rate);
    if (window.total > rate.limit) {
      await Promise.all([this.#log.undo(subject, rate), this.#window.subtract(subject, 1, rate.windowMs)]).catch(
        this.#client.report,
      );
      return undefined;
    }
    return { total: Math.max(log.total, window.total), leftMs: window.leftMs };
  }

  async clear(subject: Subject, rate?: Rate): Promise<void> {
    await Promise.all([this.#log.clear(subject, rate), this.#window.clear(subject)]);
  }
}
