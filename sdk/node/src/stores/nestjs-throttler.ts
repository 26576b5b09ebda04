import * as throttler from "@nestjs/throttler";
import type { Client } from "../client.js";
import { invalid } from "../errors.js";
import { numberOption } from "../options.js";
import { capacity, type Count, Counters } from "./counters.js";
import { denyIfOverloaded, requireClient } from "./failure.js";

export interface RinglimitThrottlerStorageOptions {
  /** Keeps the counters of different applications apart. The default is `throttler:`. */
  prefix?: string;
}

/** The library's ThrottlerStorageRecord. The times are in seconds. */
interface Hits {
  totalHits: number;
  timeToExpire: number;
  isBlocked: boolean;
  timeToBlockExpire: number;
}

/** A store for @nestjs/throttler. It counts and blocks like the Redis store. */
export class RinglimitThrottlerStorage {
  readonly #client: Client;
  readonly #prefix: string;
  readonly #hits: Counters;
  // A block is a second counter. Its first use fixes its end, so concurrent requests cannot lengthen it.
  readonly #blocks: Counters;

  constructor(client: Client, { prefix = "throttler:" }: RinglimitThrottlerStorageOptions = {}) {
    // Version 5 added this helper when it changed ttl to milliseconds. A store cannot tell the units apart.
    if (!("seconds" in throttler)) {
      throw new Error("the ringlimit store needs @nestjs/throttler 5 or later; older versions give ttl in seconds");
    }
    requireClient("client", client);
    this.#client = client;
    this.#prefix = prefix;
    this.#hits = new Counters(client, "nestjs-throttler");
    this.#blocks = new Counters(client, "nestjs-throttler-block");
  }

  /** Version 5 passes only `key` and `ttl`, and compares `totalHits` with the limit itself. */
  async increment(key: string, ttl: number, limit?: number, blockDuration?: number, name?: string): Promise<Hits> {
    const isVersion5 = limit === undefined && name === undefined;
    const maxHits = isVersion5 ? Infinity : requireNumber("limit", limit);
    const windowMs = requireNumber("ttl", ttl);
    const blockMs = requireNumber("blockDuration", blockDuration ?? 0);
    const id = `${this.#prefix}${key}:${name ?? "default"}`;
    try {
      return await this.#count(id, windowMs, maxHits, blockMs);
    } catch (error) {
      const denial = denyIfOverloaded(error, capacity);
      return hitsOf(denial, denial);
    }
  }

  async #count(key: string, ttl: number, limit: number, blockDuration: number): Promise<Hits> {
    const counting = this.#hits.add(key, 1, Infinity, ttl);
    if (blockDuration <= 0) {
      const count = await counting;
      return hitsOf(count, count.total > limit ? count : undefined);
    }
    const [count, block] = await Promise.all([counting, this.#blocks.read(key, blockDuration)]);
    if (block.total > 0) {
      return hitsOf(count, block);
    }
    if (count.total <= limit) {
      return hitsOf(count);
    }
    try {
      return hitsOf(count, await this.#blocks.add(key, 1, Infinity, blockDuration));
    } catch (error) {
      this.#client.report(error); // the request is over the limit even without a block
      return hitsOf(count, count);
    }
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

function hitsOf(count: Count, block?: Count): Hits {
  return {
    totalHits: count.total,
    timeToExpire: secondsLeft(count),
    isBlocked: block !== undefined,
    timeToBlockExpire: block ? secondsLeft(block) : 0,
  };
}

function secondsLeft({ leftMs }: Count): number {
  return Math.max(Math.ceil(leftMs / 1000), 1);
}
