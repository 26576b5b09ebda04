import { RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import type { IRateLimiterStoreOptions, RateLimiterStoreAbstract } from "rate-limiter-flexible";
import type { Client } from "../client.js";
import { invalid } from "../errors.js";
import { type Count, Counters, maxWindowMs } from "./counters.js";

// The library declares the base class of its stores, but does not export it.
const BaseStore = Object.getPrototypeOf(RateLimiterRedis) as typeof RateLimiterStoreAbstract;

export interface RateLimiterRinglimitOptions extends IRateLimiterStoreOptions {
  storeClient: Client;
}

/**
 * A limiter for rate-limiter-flexible. A counter's end cannot be moved, so a block is a second counter whose window is
 * `blockDuration`.
 */
export class RateLimiterRinglimit extends BaseStore {
  readonly #counters: Counters;
  readonly #blocks: Counters | undefined;

  constructor(options: RateLimiterRinglimitOptions) {
    super(options);
    const client = options.storeClient;
    this.#counters = new Counters(client, "rate-limiter-flexible", this.duration * 1000 || maxWindowMs);
    if (this.blockDuration > 0) {
      this.#blocks = new Counters(client, `rate-limiter-flexible-${this.duration}s-block`, this.blockDuration * 1000);
    }
  }

  override block(): Promise<never> {
    return Promise.reject(unsupported("block"));
  }

  override set(): Promise<never> {
    return Promise.reject(unsupported("set"));
  }

  protected async _upsert(
    key: string,
    points: number | string,
    durationMs: number,
    startsBlock: boolean,
  ): Promise<Count> {
    const amount = Number(points);
    if (startsBlock && this.#blocks) {
      const block = await this.#blocks.add(key, amount);
      await this.#counters.clear(key); // the client starts afresh after the block
      return block;
    }
    if (durationMs !== this.duration * 1000) {
      throw unsupported("customDuration");
    }
    const count = await this.#change(key, amount);
    // The block is read last, so that a request that finds the counter cleared also finds the block.
    const block = await this.#blockOf(key);
    if (!block) {
      return count;
    }
    if (amount <= 0) {
      return block;
    }
    await this.#counters.subtract(key, amount);
    return { total: block.total + amount, leftMs: block.leftMs };
  }

  protected async _get(key: string): Promise<Count | null> {
    const count = (await this.#blockOf(key)) ?? (await this.#read(key));
    return count.total === 0 ? null : count;
  }

  protected async _delete(key: string): Promise<boolean> {
    const existed = (await this._get(key)) !== null;
    await Promise.all([this.#counters.clear(key), this.#blocks?.clear(key)]);
    return existed;
  }

  protected _getRateLimiterRes(_key: string, changedPoints: number, { total, leftMs }: Count): RateLimiterRes {
    return new RateLimiterRes(Math.max(this.points - total, 0), leftMs, total, total === changedPoints);
  }

  async #change(key: string, amount: number): Promise<Count> {
    if (amount === 0) {
      return this.#read(key);
    }
    return this.#markEndless(
      await (amount < 0 ? this.#counters.subtract(key, -amount) : this.#counters.add(key, amount)),
    );
  }

  async #read(key: string): Promise<Count> {
    return this.#markEndless(await this.#counters.read(key));
  }

  /** The library expects -1 as the time left of a counter that never expires. */
  #markEndless(count: Count): Count {
    return this.duration === 0 ? { total: count.total, leftMs: -1 } : count;
  }

  async #blockOf(key: string): Promise<Count | undefined> {
    const block = await this.#blocks?.read(key);
    return block?.total ? block : undefined;
  }
}

function unsupported(feature: string): Error {
  return invalid(feature, "is not supported by RateLimiterRinglimit, which cannot give one key its own duration");
}
