import type { Client } from "../client.js";
import { type Count, Counters } from "./counters.js";

export interface RinglimitStoreOptions {
  client: Client;
  /** Keeps the counters of different limiters apart. The default is `rl:`. */
  prefix?: string;
}

interface Hits {
  totalHits: number;
  resetTime: Date;
}

/** A store for express-rate-limit. */
export class RinglimitStore {
  readonly prefix: string;
  readonly #client: Client;
  #initialized: Counters | undefined;

  constructor({ client, prefix = "rl:" }: RinglimitStoreOptions) {
    this.#client = client;
    this.prefix = prefix;
  }

  init({ windowMs }: { windowMs: number }): void {
    this.#initialized = new Counters(this.#client, "express-rate-limit", windowMs);
  }

  async get(key: string): Promise<Hits | undefined> {
    const count = await this.#counters.read(this.prefix + key);
    return count.total === 0 ? undefined : hitsOf(count);
  }

  async increment(key: string): Promise<Hits> {
    return hitsOf(await this.#counters.add(this.prefix + key, 1));
  }

  /** Reports a failure instead of throwing, because the library calls this method after the response has been sent. */
  async decrement(key: string): Promise<void> {
    await this.#counters.subtract(this.prefix + key, 1).catch(this.#client.report);
  }

  async resetKey(key: string): Promise<void> {
    await this.#counters.clear(this.prefix + key);
  }

  get #counters(): Counters {
    if (!this.#initialized) {
      throw new Error("the store has no window; pass the store to rateLimit() with a valid windowMs");
    }
    return this.#initialized;
  }
}

function hitsOf({ total, leftMs }: Count): Hits {
  return { totalHits: total, resetTime: new Date(Date.now() + leftMs) };
}
