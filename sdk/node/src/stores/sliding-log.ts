import type { Client } from "../client.js";
import { afterIo } from "../real-time.js";
import type { Decision } from "../types.js";
import type { LabeledLimit } from "../wire.js";
import type { Durability } from "./durability.js";
import { check, peek, type StoreRequest, storeRequest } from "./failure.js";
import type { Subject } from "./subject.js";

/** How many requests a key may make in a period. */
export interface Rate {
  limit: number;
  windowMs: number;
}

const minCapacity = 256;
const maxCapacity = 1_000_000; // the longest log that a node keeps

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;
const unitsMs = [1, 10, 100, 1000, 10_000, minuteMs, 10 * minuteMs, hourMs, dayMs, 5 * dayMs];
const yearMs = 365 * dayMs;
const maxUnits = 100;

/**
 * Counts each request of a key for one window after that request.
 *
 * An application may give every user another rate, but a node accepts only about a thousand different windows. So the
 * node gets a rounded rate, and the caller compares the count with the real limit.
 */
export class SlidingLog {
  readonly #client: Client;
  readonly #name: string;
  readonly #label: string;
  readonly #durability: Durability;
  readonly #pendingRefunds = new Map<string, { cost: number; done: Promise<void> }>();

  constructor(client: Client, name: string, label: string, durability: Durability = "sync") {
    this.#client = client;
    this.#name = name;
    this.#label = label;
    this.#durability = durability;
  }

  /** Returns the count, and the time until the count is below the limit. */
  async read(subject: Subject, rate: Rate): Promise<{ total: number; waitMs: number }> {
    const capacity = capacityFor(rate.limit);
    const limit = Math.min(Math.max(Math.floor(rate.limit), 1), capacity);
    const cost = capacity - limit + 1; // fits into the log exactly if the count is below the limit
    const decision = await peek(this.#client, this.#request(subject, rate, cost));
    return { total: totalOf(decision), waitMs: decision.retryAfterMs ?? 0 };
  }

  /** Returns the new count. A log that is full does not count the request. */
  async add(subject: Subject, rate: Rate): Promise<{ total: number; counted: boolean }> {
    const decision = await check(this.#client, this.#request(subject, rate));
    return { total: totalOf(decision), counted: decision.allowed };
  }

  /** Takes back the newest request. Refunds are not batched, so the calls that one batch causes share one refund. */
  async undo(subject: Subject, rate: Rate): Promise<void> {
    const pending = this.#pendingRefunds.get(subject.key);
    if (pending) {
      pending.cost++;
      return pending.done;
    }
    const done = this.#refundSoon(subject, rate);
    this.#pendingRefunds.set(subject.key, { cost: 1, done });
    return done;
  }

  /** A reset finds the log whatever its rate is. */
  async clear(subject: Subject, rate: Rate = { limit: 1, windowMs: minuteMs }): Promise<void> {
    await this.#client.reset(this.#request(subject, rate));
  }

  async #refundSoon(subject: Subject, rate: Rate): Promise<void> {
    await new Promise<void>((resolve) => afterIo(resolve));
    const cost = this.#pendingRefunds.get(subject.key)?.cost;
    this.#pendingRefunds.delete(subject.key);
    await this.#client.refund(this.#request(subject, rate, cost));
  }

  #request(subject: Subject, rate: Rate, cost?: number): StoreRequest {
    const limit: LabeledLimit = {
      name: this.#name,
      label: this.#label,
      algorithm: "sliding_window_log",
      limit: capacityFor(rate.limit),
      window: `${roundWindow(rate.windowMs)}ms`,
      durability: this.#durability, // the nodes' default would go by the capacity, and could lose a small limit's whole count
      onFailure: "deny", // the store decides what a failure means
    };
    return storeRequest(subject, limit, cost);
  }
}

/** Returns a power of two above the limit. It stays near the limit, because a lease or a crash can cost a part of it. */
function capacityFor(limit: number): number {
  let capacity = minCapacity;
  while (capacity <= limit && capacity < maxCapacity) {
    capacity *= 2;
  }
  return Math.min(capacity, maxCapacity);
}

/** Rounds a window down to one of a few hundred values. The usual windows, such as 90 seconds or a week, are among them. */
function roundWindow(windowMs: number): number {
  const unitMs = unitsMs.find((unitMs) => windowMs <= maxUnits * unitMs) ?? yearMs;
  const units = Math.min(Math.floor(windowMs / unitMs), maxUnits);
  return Math.max(units, 1) * unitMs;
}

/** A key in the blocked or exempt list has no log. */
function totalOf({ limit, remaining }: Decision): number {
  return limit === undefined || remaining === undefined ? 0 : limit - remaining;
}
