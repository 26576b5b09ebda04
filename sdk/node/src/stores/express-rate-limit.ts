import type { Client } from "../client.js";
import { isOverload } from "../errors.js";
import { numberOption } from "../options.js";
import { capacity, type Count, Counters, type Terms } from "./counters.js";
import { type Durability, type DurabilityOption, durabilityOption } from "./durability.js";
import { type FailOpenOption, FailurePolicy, requireClient } from "./failure.js";
import { labelOf } from "./label.js";
import { type Subject, subjectOf } from "./subject.js";

export interface RinglimitStoreOptions extends FailOpenOption, DurabilityOption {
  client: Client;
  /** Names the limiter, and keeps its counters apart from those of other limiters. The default is `rl:`. */
  prefix?: string;
}

interface Hits {
  totalHits: number;
  resetTime: Date;
}

/** The library's options. */
interface Settings {
  windowMs: number;
  limit?: unknown;
  passOnStoreError?: boolean;
}

const defaultPrefix = "rl:";

/** A store for express-rate-limit. */
export class RinglimitStore {
  readonly prefix: string;
  /** The window, once the library has initialized the store. */
  windowMs: number | undefined;
  readonly #client: Client;
  readonly #failures: FailurePolicy;
  readonly #durability: Durability | undefined;
  #initialized: Counters | undefined;
  readonly #terms: Terms = {};

  constructor({ client, prefix = defaultPrefix, failOpen, durability }: RinglimitStoreOptions) {
    requireClient("client", client);
    this.#client = client;
    this.#failures = new FailurePolicy(client, failOpen);
    this.#durability = durabilityOption(durability);
    this.prefix = prefix;
  }

  init({ windowMs, limit, passOnStoreError }: Settings): void {
    this.windowMs = numberOption("windowMs", windowMs) ?? 0;
    const name = this.prefix === defaultPrefix ? "" : String(this.prefix);
    const label = labelOf(this.#client, name, limit, this.windowMs);
    const options = { label, windowMs: this.windowMs, durability: this.#durability };
    this.#initialized = new Counters(this.#client, "express-rate-limit", options);
    this.#terms.limit = typeof limit === "number" ? limit : undefined;
    this.#initialized.declareLimit(this.prefix, limit);
    if (passOnStoreError || this.#failures.failOpen) {
      this.#terms.rememberFrom = this.#terms.limit ?? 0; // a function can return any limit
    }
  }

  async get(key: string): Promise<Hits | undefined> {
    const count = await this.#counters.read(this.#subject(key));
    return count.total === 0 ? undefined : hitsOf(count);
  }

  async increment(key: string): Promise<Hits> {
    try {
      return hitsOf(await this.#counters.add(this.#subject(key), 1, this.#terms));
    } catch (error) {
      const count = this.#failures.countAfter(error, this.windowMs ?? 0, capacity);
      if (!isOverload(error)) {
        this.#counters.noteUncounted(this.#subject(key)); // the request has failed open
      }
      return hitsOf(count);
    }
  }

  /** Reports a failure instead of throwing, because the library calls this method after the response has been sent. */
  async decrement(key: string): Promise<void> {
    await this.#counters.undo(this.#subject(key)).catch(this.#client.report);
  }

  async resetKey(key: string): Promise<void> {
    try {
      await this.#counters.clear(this.#subject(key));
    } catch (error) {
      if (!this.#failures.excusesReset(error)) {
        throw error;
      }
    }
  }

  #subject(key: string): Subject {
    return subjectOf(this.prefix + key, key);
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
