import * as throttler from "@nestjs/throttler";
import type { Client } from "../client.js";
import { invalid, isOverload } from "../errors.js";
import { numberOption } from "../options.js";
import { capacity } from "./counters.js";
import { Denials } from "./denials.js";
import { type Durability, type DurabilityOption, durabilityOption } from "./durability.js";
import { type FailOpenOption, FailurePolicy, isOwnerFailure, requireClient } from "./failure.js";
import { clientOfKey, defaultKeys, type GenerateKey, watchGuards } from "./guard-keys.js";
import { labelOf } from "./label.js";
import { RecentCounts } from "./recent.js";
import type { Rate } from "./sliding-log.js";
import { type Subject, subjectOf } from "./subject.js";
import { type Outcome, Throttler } from "./throttler.js";
import { claimUnnamed } from "./unnamed.js";

export interface RinglimitThrottlerStorageOptions extends FailOpenOption, DurabilityOption {
  /** Keeps the counters of different storages apart. One storage can use the default, `throttler:`. */
  prefix?: string;
}

/** The library's ThrottlerStorageRecord. The times are in seconds. */
interface StorageRecord {
  totalHits: number;
  timeToExpire: number;
  isBlocked: boolean;
  timeToBlockExpire: number;
}

/**
 * A store for @nestjs/throttler. It counts and blocks like the library's built-in storage.
 *
 * After a denial, `X-RateLimit-Reset` can differ, because only an allowed request starts a new window. After you change
 * `ttl`, earlier requests may count for the length of the new `ttl`. With an unusual `ttl`, such as 125 seconds, a request
 * may stop counting a little early.
 */
export class RinglimitThrottlerStorage {
  readonly #client: Client;
  readonly #prefix: string;
  readonly #failures: FailurePolicy;
  readonly #durability: Durability | undefined;
  readonly #throttlers = new Map<string, Throttler>(); // by label
  readonly #usedUp = new RecentCounts();
  readonly #denials = new Denials();

  /** The module's `generateKey` option accepts this function, which leaves the keys to your guard. */
  readonly generateKey: GenerateKey = defaultKeys;

  constructor(client: Client, { prefix, failOpen, durability }: RinglimitThrottlerStorageOptions = {}) {
    // Version 5 added this helper when it changed ttl to milliseconds. A store cannot tell the units apart.
    if (!("seconds" in throttler)) {
      throw new Error("the ringlimit store needs @nestjs/throttler 5 or later; older versions give ttl in seconds");
    }
    requireClient("client", client);
    this.#client = client;
    this.#prefix = prefix ?? "throttler:";
    this.#failures = new FailurePolicy(client, failOpen);
    this.#durability = durabilityOption(durability);
    if (prefix === undefined) {
      claimUnnamed(client, "nestjs-throttler", "prefix");
    }
    watchGuards();
  }

  /** Version 5 passes only `key` and `ttl`, and compares `totalHits` with the limit itself. */
  async increment(
    key: string,
    ttl: number,
    limit?: number,
    blockDuration?: number,
    name?: string,
  ): Promise<StorageRecord> {
    const isVersion5 = limit === undefined && name === undefined;
    const rate = { limit: isVersion5 ? Infinity : requireNumber("limit", limit), windowMs: requireNumber("ttl", ttl) };
    const blockMs = requireNumber("blockDuration", blockDuration ?? 0);
    const subject = this.#subject(key, name);
    const denied = this.#denials.repeat(subject.key, rate.limit);
    if (denied) {
      return recordOf({ ...denied, deniedMs: denied.leftMs });
    }
    try {
      const outcome = await this.#throttler(name).decide(subject, rate, blockMs);
      this.#remember(subject.key, outcome, rate);
      this.#denials.note(subject.key, { total: outcome.total, leftMs: outcome.deniedMs ?? 0 }, rate.limit);
      return recordOf(outcome);
    } catch (error) {
      return recordOf(this.#decideAfter(error, subject.key, rate));
    }
  }

  /** Forgets a key's requests and lifts its block. `key` is the result of the guard's `generateKey`. */
  async reset(key: string, throttlerName?: string): Promise<void> {
    const subject = this.#subject(key, throttlerName);
    this.#usedUp.delete(subject.key);
    try {
      await this.#throttler(throttlerName).clear(subject);
      this.#denials.forget(subject.key);
    } catch (error) {
      if (!this.#failures.excusesReset(error)) {
        throw error;
      }
    }
  }

  #subject(key: string, name: string | undefined): Subject {
    return subjectOf(`${this.#prefix}${key}:${name ?? "default"}`, clientOfKey(key));
  }

  #throttler(name: string | undefined): Throttler {
    const label = labelOf(this.#client, name ?? "default");
    const named = this.#throttlers.get(label) ?? new Throttler(this.#client, label, this.#durability);
    this.#throttlers.set(label, named);
    return named;
  }

  /** Version 5 does not give the limit, so any key may be used up. */
  #remember(id: string, { total, leftMs, deniedMs }: Outcome, { limit }: Rate): void {
    if (total >= limit || limit === Infinity) {
      this.#usedUp.set(id, { total, leftMs: deniedMs ?? leftMs }, Date.now());
    } else {
      this.#usedUp.delete(id);
    }
  }

  /** A flood can make a counter's owner answer too late, so a key that is known to be used up stays denied. */
  #decideAfter(error: unknown, id: string, { limit, windowMs }: Rate): Outcome {
    const known = this.#failures.failOpen && isOwnerFailure(error) && this.#usedUp.get(id, Date.now());
    if (known) {
      const count = { total: known.total + 1, leftMs: known.leftMs };
      this.#usedUp.set(id, count, Date.now());
      return count.total > limit ? { ...count, deniedMs: count.leftMs } : count;
    }
    const count = this.#failures.countAfter(error, windowMs, capacity);
    return isOverload(error) ? { ...count, deniedMs: count.leftMs } : count;
  }
}

/** Not every version of the library checks its options, and an unset environment variable must not lift the limit. */
function requireNumber(name: string, value: unknown): number {
  const number = numberOption(name, value);
  if (number === undefined || Number.isNaN(number)) {
    throw invalid(name, "is missing or not a number; check the throttler's options");
  }
  return number;
}

function recordOf({ total, leftMs, deniedMs }: Outcome): StorageRecord {
  return {
    totalHits: total,
    timeToExpire: toSeconds(leftMs),
    isBlocked: deniedMs !== undefined,
    timeToBlockExpire: deniedMs === undefined ? 0 : toSeconds(deniedMs),
  };
}

function toSeconds(ms: number): number {
  return Math.max(Math.ceil(ms / 1000), 1);
}
