import type { Client } from "../client.js";
import { isOverload } from "../errors.js";
import { numberOption } from "../options.js";
import { capacity, type Count, Counters, type Terms } from "./counters.js";
import { Denials } from "./denials.js";
import { type Durability, type DurabilityOption, durabilityOption } from "./durability.js";
import { type FailOpenOption, FailurePolicy, requireClient } from "./failure.js";
import { labelOf } from "./label.js";
import { type Subject, subjectOf } from "./subject.js";
import { claimUnnamed } from "./unnamed.js";

export interface RinglimitStoreOptions extends FailOpenOption, DurabilityOption {
  client: Client;
  /** Names the limiter, and keeps its counters apart from those of other limiters. One store can use the default, `rl:`. */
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
  /** The name of `limit` in version 6. */
  max?: unknown;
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
  #onlyDelays = false;
  readonly #terms: Terms = {};
  readonly #denials = new Denials();

  constructor({ client, prefix, failOpen, durability }: RinglimitStoreOptions) {
    requireClient("client", client);
    this.#client = client;
    this.#failures = new FailurePolicy(client, failOpen);
    this.#durability = durabilityOption(durability);
    this.prefix = prefix ?? defaultPrefix;
    if (prefix === undefined) {
      claimUnnamed(client, "express-rate-limit", "prefix"); // init knows the window, but the library only logs its errors
    }
  }

  init(settings: Settings): void {
    const { windowMs, passOnStoreError } = settings;
    const limit = limitOf(settings);
    this.windowMs = numberOption("windowMs", windowMs) ?? 0;
    const name = this.prefix === defaultPrefix ? "" : this.prefix;
    const label = labelOf(this.#client, name, limit, this.windowMs);
    const options = { label, windowMs: this.windowMs, durability: this.#durability };
    this.#initialized = new Counters(this.#client, "express-rate-limit", options);
    this.#terms.limit = typeof limit === "number" ? limit : undefined;
    this.#initialized.declareLimit(this.prefix, limit);
    this.#onlyDelays = (settings.limit ?? settings.max) === 0 && !passOnStoreError;
    if (passOnStoreError || this.#failures.failOpen) {
      this.#terms.rememberFrom = this.#terms.limit ?? 0; // a function can return any limit
    }
  }

  async get(key: string): Promise<Hits | undefined> {
    const count = await this.#counters.read(this.#subject(key));
    return count.total === 0 ? undefined : hitsOf(count);
  }

  async increment(key: string): Promise<Hits> {
    const subject = this.#subject(key);
    const limit = this.#terms.limit ?? capacity - 1; // a ban exceeds any limit that the store does not know
    const denied = this.#denials.repeat(subject.key, limit);
    if (denied) {
      this.#counters.noteUncounted(subject);
      return this.#hitsUnlessBanned(denied);
    }
    let count: Count;
    try {
      count = await this.#counters.add(subject, 1, this.#terms);
    } catch (error) {
      const fallback = this.#failures.countAfter(error, this.windowMs ?? 0, capacity);
      if (!isOverload(error)) {
        this.#counters.noteUncounted(subject); // the request has failed open
      }
      return hitsOf(fallback);
    }
    this.#denials.note(subject.key, count, limit);
    return this.#hitsUnlessBanned(count);
  }

  /** Reports a failure instead of throwing, because the library calls this method after the response has been sent. */
  async decrement(key: string): Promise<void> {
    const subject = this.#subject(key);
    if (this.#counters.undoUncounted(subject)) {
      return;
    }
    const count = await this.#counters.subtract(subject, 1).catch(this.#client.report);
    if (count && count.total < (this.#terms.limit ?? 0)) {
      this.#denials.forget(subject.key);
    }
  }

  async resetKey(key: string): Promise<void> {
    const subject = this.#subject(key);
    try {
      await this.#counters.clear(subject);
      this.#denials.forget(subject.key);
    } catch (error) {
      if (!this.#failures.excusesReset(error)) {
        throw error;
      }
    }
  }

  /** express-slow-down lets every request through after a delay, so only an error keeps a banned client out. */
  #hitsUnlessBanned(count: Count): Hits {
    if (this.#onlyDelays && count.total === capacity) {
      throw Object.assign(new Error("Too Many Requests"), { status: 429, statusCode: 429, expose: true });
    }
    return hitsOf(count);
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

/**
 * Returns the number with which the library compares the counts, or else the setting that hides that number. A limit of 0
 * tells nothing: it turns version 6 off, and express-slow-down sets it to compare the counts with its own threshold.
 */
function limitOf({ limit, max }: Settings): unknown {
  const setting = limit ?? max;
  if (typeof setting === "function") {
    return setting;
  }
  return Number(setting) > 0 ? Number(setting) : undefined;
}

function hitsOf({ total, leftMs }: Count): Hits {
  return { totalHits: total, resetTime: new Date(Date.now() + leftMs) };
}
