import { RateLimiterRedis, RateLimiterRes } from "rate-limiter-flexible";
import type { IRateLimiterStoreOptions, RateLimiterStoreAbstract } from "rate-limiter-flexible";
import type { Client } from "../client.js";
import { invalid, isOverload, overloadRetryMs, RinglimitError } from "../errors.js";
import { requireOwnText } from "../key.js";
import { booleanOption, numberOption } from "../options.js";
import { refuseCountdown } from "./countdown.js";
import { type Count, Counters, maxWindowMs, requireWindow } from "./counters.js";
import { Denials } from "./denials.js";
import { type DurabilityOption, durabilityOption } from "./durability.js";
import { type FailOpenOption, FailurePolicy, isOwnerFailure, requireClient } from "./failure.js";
import { labelOf } from "./label.js";
import { RecentCounts } from "./recent.js";
import { reportDenial } from "./report-denial.js";
import { type Subject, subjectOf } from "./subject.js";
import { Timers } from "./timers.js";
import { claimUnnamed } from "./unnamed.js";

type Settle = (value: unknown) => void;

// eslint-disable-next-line @typescript-eslint/no-unused-vars -- only a class can declare a protected method
declare class LibraryStore extends RateLimiterStoreAbstract {
  /** Passes a failed call to the insurance limiter. */
  protected _handleError(error: unknown, method: string, resolve: Settle, reject: Settle, ...args: unknown[]): void;
  set(key: string | number, points: number, secDuration: number, options?: object): Promise<RateLimiterRes>;
  protected client: unknown;
  protected inMemoryBlockOnConsumed?: number;
}

// The library calls _upsert in the same way for set() and for a block, so set() marks its options.
const fromSet: unique symbol = Symbol("fromSet");

interface CallOptions {
  [fromSet]?: boolean;
}

const defaultPrefix = "rlflx";

// The library declares the base class of its stores, but does not export it.
const BaseStore = Object.getPrototypeOf(RateLimiterRedis) as typeof LibraryStore;

// With shareCounters, a limiter may serve only one request, so the used-up keys must outlive it.
const sharedUsedUp = new WeakMap<Client, RecentCounts>();
const sharedDenials = new WeakMap<Client, Denials>();

export interface RateLimiterRinglimitOptions extends IRateLimiterStoreOptions, FailOpenOption, DurabilityOption {
  storeClient: Client;
  /** Shares counts and blocks among limiters with this option and the same prefix, whatever their durations. */
  shareCounters?: boolean | string;
}

/**
 * A limiter for rate-limiter-flexible. A counter's end cannot be moved, so a block is a timer next to the counter.
 *
 * A block lasts at most 22 years. Concurrent `set` calls can add up, and concurrent calls that shorten a block can lift
 * the block for a moment.
 *
 * `failOpen` covers `consume`, `get` and `delete`. During overload, methods other than `consume` throw.
 */
export class RateLimiterRinglimit extends BaseStore {
  readonly #client: Client;
  readonly #label: string;
  readonly #failures: FailurePolicy;
  readonly #counters: Counters;
  readonly #blocks: Timers;
  readonly #usedUp: RecentCounts;
  readonly #denials: Denials;

  constructor(options: RateLimiterRinglimitOptions) {
    super(options);
    const client = options.storeClient;
    requireClient("storeClient", client);
    if ((options as { customIncrTtlLuaScript?: unknown }).customIncrTtlLuaScript) {
      throw invalid("customIncrTtlLuaScript", "is not supported, because ringlimit runs no scripts");
    }
    this.#failures = new FailurePolicy(client, options.failOpen);
    if (this.#failures.failOpen && options.insuranceLimiter) {
      throw invalid("failOpen", "cannot be combined with insuranceLimiter, which also decides after a failure");
    }
    // Old versions of the library keep strings as they are.
    this.points = numberOption("points", this.points) ?? this.points;
    this.duration = numberOption("duration", this.duration) ?? NaN;
    this.client = client;
    this.#client = client;
    const durability = durabilityOption(options.durability);
    const shareCounters = booleanOption("shareCounters", options.shareCounters);
    const name = this.keyPrefix === defaultPrefix ? "" : this.keyPrefix;
    const label = labelOf(client, name, this.points, shareCounters ? undefined : this.duration * 1000);
    this.#label = label;
    if (shareCounters) {
      requireWindow(windowOf(this.duration * 1000));
      this.#counters = new Counters(client, "rate-limiter-flexible", { label, durability });
      this.#blocks = new Timers(client, "rate-limiter-flexible-block", `${label} block`);
      this.#usedUp = sharedUsedUp.get(client) ?? new RecentCounts();
      sharedUsedUp.set(client, this.#usedUp);
      this.#denials = sharedDenials.get(client) ?? new Denials();
      sharedDenials.set(client, this.#denials);
    } else {
      refuseCountdown(client, this.keyPrefix, this.duration * 1000, Date.now());
      const windowMs = windowOf(this.duration * 1000);
      this.#counters = new Counters(client, "rate-limiter-flexible", { label, windowMs, durability });
      this.#blocks = new Timers(client, `rate-limiter-flexible-${this.duration}s-block`, `${label} block`);
      this.#usedUp = new RecentCounts();
      this.#denials = new Denials();
      if (options.keyPrefix === undefined) {
        claimUnnamed(client, `rate-limiter-flexible ${windowMs}`, "keyPrefix");
      }
    }
    this.#counters.declareLimit(this.keyPrefix, this.points);
  }

  override getKey(key: string | number): string {
    requireOwnText(key);
    return super.getKey(key);
  }

  override set(key: string | number, points: number, secDuration: number, options = {}): Promise<RateLimiterRes> {
    return super.set(key, points, secDuration, { ...options, [fromSet]: true });
  }

  /** A penalty must count even during a flood. */
  override penalty(key: string | number, points?: number, options?: object): Promise<RateLimiterRes> {
    this.#denials.forget(this.#subject(this.getKey(key)).key);
    return super.penalty(key, points, options);
  }

  protected async _upsert(
    key: string,
    points: unknown,
    durationMs: number,
    replaces: boolean,
    options?: CallOptions,
  ): Promise<Count> {
    const subject = this.#subject(key);
    if (replaces || !(Number(points) > 0)) {
      this.#denials.forget(subject.key);
    }
    if (replaces && !options?.[fromSet]) {
      return this.#remember(key, await this.#block(subject, durationMs));
    }
    const amount = Number(points);
    if (!/^-?\d+$/.test(String(points)) || !Number.isSafeInteger(amount)) {
      throw invalid("points", `is ${String(points)}; it must be an integer`);
    }
    const counting = replaces ? this.#replace(subject, amount, durationMs) : this.#decide(subject, amount, durationMs);
    return this.#remember(key, await counting);
  }

  protected async _get(key: string): Promise<Count | null> {
    const subject = this.#subject(key);
    const reading = this.#counters.read(subject, windowOf(this.duration * 1000));
    const [count, blockMs] = await Promise.all([reading, this.#blocks.read(subject)]);
    if (blockMs > 0) {
      return this.#blockedCount(blockMs, 0, count.total);
    }
    return count.total === 0 ? null : markEndless(count);
  }

  protected async _delete(key: string): Promise<boolean> {
    const existed = (await this._get(key)) !== null;
    const subject = this.#subject(key);
    await Promise.all([this.#counters.clear(subject), this.#blocks.clear(subject)]);
    this.#usedUp.delete(key);
    this.#denials.forget(subject.key);
    return existed;
  }

  protected _getRateLimiterRes(_key: string, changedPoints: number, { total, leftMs }: Count): RateLimiterRes {
    const msBeforeNext = leftMs === Infinity ? -1 : leftMs;
    return new RateLimiterRes(Math.max(this.points - total, 0), msBeforeNext, total, total === changedPoints);
  }

  /** The insurance limiter would hide an invalid call, and would give a client a new quota during overload. */
  protected override _handleError(
    error: unknown,
    method: string,
    resolve: Settle,
    reject: Settle,
    ...args: unknown[]
  ): void {
    const [key] = args.flat(); // old versions of the library pass the call's arguments one by one
    const isDecision = method === "consume" || (method === "get" && this.#failures.failOpen);
    const denial = isDecision && isOwnerFailure(error) && this.#knownDenial(key as string);
    if (error instanceof RinglimitError && error.code === "invalid" && error.nodeStatus === undefined) {
      reject(error);
    } else if (denial && method === "get") {
      resolve(denial);
    } else if (denial) {
      reject(denial);
    } else if (isOverload(error)) {
      reject(method === "consume" ? new RateLimiterRes(0, overloadRetryMs, this.points + 1) : error);
    } else if (isDecision && this.#failures.allows(error)) {
      resolve(method === "get" ? null : new RateLimiterRes(this.points, 0, 0));
    } else if (method === "delete" && this.#failures.excusesReset(error)) {
      resolve(false);
    } else {
      super._handleError(error, method, resolve, reject, ...args);
    }
  }

  /** Without a prefix, the library passes a numeric key as it is. */
  #subject(prefixedKey: string | number): Subject {
    const key = String(prefixedKey);
    return subjectOf(key, key.slice(this.getKey("").length));
  }

  /** A flood can make a counter's owner answer too late, so a key that has used up its points stays denied. */
  #knownDenial(unprefixedKey: string): RateLimiterRes | undefined {
    const key = this.getKey(unprefixedKey);
    const known = this.#usedUp.get(key, Date.now());
    if (known?.blocked) {
      const count = this.#blockedCount(known.leftMs, 1, known.total + 1);
      return this._getRateLimiterRes(key, 0, count);
    }
    if (!known || known.total < this.points) {
      return undefined;
    }
    return this._getRateLimiterRes(key, 0, { total: known.total + 1, leftMs: known.leftMs });
  }

  /** A known key is kept even below the limit, because a limiter with fewer points may share its counter. */
  #remember(key: string, count: Count): Count {
    const now = Date.now();
    if (count.total >= this.points || this.#usedUp.get(key, now)) {
      this.#usedUp.set(key, count, now);
    }
    return count;
  }

  async #block(subject: Subject, durationMs: number): Promise<Count> {
    const blockMs = durationMs > 0 ? durationMs : Infinity;
    await this.#blocks.set(subject, blockMs);
    await this.#counters.clear(subject); // the client starts afresh after the block
    return this.#blockedCount(blockMs, 0);
  }

  async #replace(subject: Subject, amount: number, durationMs: number): Promise<Count> {
    if (amount < 0) {
      throw invalid("points", `is ${amount}; a count cannot be below zero`);
    }
    const count = await this.#counters.replace(subject, amount, { limit: this.points, windowMs: windowOf(durationMs) });
    await this.#blocks.clear(subject);
    return markEndless(count);
  }

  /** The library starts its blocks at certain counts, so every request counts until they are passed. */
  async #decide(subject: Subject, amount: number, durationMs: number): Promise<Count> {
    const threshold = Math.max(this.points, Number(this.inMemoryBlockOnConsumed) || 0);
    const denied = this.#denials.repeat(subject.key, threshold);
    if (denied) {
      return { ...denied, total: denied.total + amount };
    }
    const blocked = await this.#denyIfStillBlocked(subject, amount, durationMs);
    const count = blocked ?? (await this.#change(subject, amount, durationMs));
    this.#denials.note(subject.key, count, threshold);
    return count;
  }

  /** Does not count a request during a block that this process has seen, because the nodes would show it as allowed. */
  async #denyIfStillBlocked(subject: Subject, amount: number, durationMs: number): Promise<Count | undefined> {
    if (amount <= 0 || !this.#usedUp.get(subject.key, Date.now())?.blocked) {
      return undefined;
    }
    const reading = this.#counters.read(subject, windowOf(durationMs));
    const [count, blockMs] = await Promise.all([reading, this.#blocks.read(subject)]);
    if (blockMs === 0) {
      return undefined;
    }
    await reportDenial(this.#client, subject, this.#label);
    return this.#blockedCount(blockMs, amount, count.total + amount);
  }

  async #change(subject: Subject, amount: number, durationMs: number): Promise<Count> {
    const windowMs = windowOf(durationMs);
    const counting = this.#count(subject, amount, windowMs);
    if (this.blockDuration > 0) {
      // Blocks then begin under load. A request that finds the counter cleared must also find the block.
      await counting;
    }
    const [count, blockMs] = await Promise.all([counting, this.#blocks.read(subject)]);
    if (blockMs === 0) {
      return count.total === 0 && durationMs === 0 ? { total: 0, leftMs: Infinity } : markEndless(count);
    }
    if (amount > 0) {
      // Throwing would let the insurance limiter or failOpen allow a blocked key.
      const refund = this.#counters.subtract(subject, amount, windowMs).catch(this.#client.report);
      const isShown = count.total > this.points;
      await Promise.all([refund, isShown || reportDenial(this.#client, subject, this.#label)]);
    }
    return this.#blockedCount(blockMs, Math.max(amount, 0), count.total);
  }

  #count(subject: Subject, amount: number, windowMs: number): Promise<Count> {
    if (amount === 0) {
      return this.#counters.read(subject, windowMs);
    }
    if (amount < 0) {
      return this.#counters.subtract(subject, -amount, windowMs);
    }
    return this.#counters.add(subject, amount, { limit: this.points, windowMs });
  }

  /** Returns a count beyond the threshold for a block, so that the library does not start the block again. */
  #blockedCount(leftMs: number, added: number, stored = 0): Count {
    const threshold = Math.max(this.points + 1, this.blockOnConsumed || 0);
    return { total: Math.max(threshold + added, stored), leftMs, blocked: true };
  }
}

/** A duration of zero means that a count never expires. */
function windowOf(durationMs: number): number {
  return durationMs === 0 ? maxWindowMs : durationMs;
}

function markEndless(count: Count): Count {
  return count.leftMs > maxWindowMs / 2 ? { total: count.total, leftMs: Infinity } : count;
}
