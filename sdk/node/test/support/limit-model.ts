// Real nodes cannot run in this process's virtual time, so the tests of waiting have a model of one counter.
import assert from "node:assert/strict";
import { Encoder } from "../../src/encoder.js";
import { Hold } from "../../src/hold.js";
import type { Decision, Limit, Reservation, WaitOptions } from "../../src/index.js";
import { Waiter } from "../../src/wait/waiter.js";
import type { VirtualTime } from "./virtual-time.js";

export interface ModelLimit {
  algorithm: NonNullable<Limit["algorithm"]>;
  limit: number;
  window_ms?: number;
  burst?: number;
  estimate?: number;
}

const noise = 1e-6;

/** A counter. Each unit that it has counted returns at a certain time. */
export class ModelCounter {
  readonly spec: ModelLimit;
  readonly time: VirtualTime;
  checks = 0;
  peeks = 0;
  #returns: number[] = []; // earliest first
  #inUse = 0;

  constructor(spec: ModelLimit, time: VirtualTime) {
    this.spec = spec;
    this.time = time;
  }

  peek(cost: number): Decision {
    this.peeks++;
    return this.#decide(cost);
  }

  check(cost: number): Decision {
    this.checks++;
    const decision = this.#decide(cost);
    if (!decision.allowed) {
      return decision;
    }
    this.#count(cost);
    return { ...decision, remaining: (decision.remaining ?? 0) - cost };
  }

  reserve(): Decision {
    this.checks++;
    const held = this.spec.estimate ?? 1;
    const decision = this.#decide(held);
    if (!decision.allowed) {
      return decision;
    }
    this.#inUse += held;
    return { ...decision, held, remaining: (decision.remaining ?? 0) - held };
  }

  settle(held: number, cost: number): void {
    this.#inUse -= held;
    this.#count(this.spec.algorithm === "concurrency" ? 0 : cost);
  }

  #decide(cost: number): Decision {
    const now = this.time.now();
    const { algorithm, burst } = this.spec;
    const limit = algorithm === "leaky_bucket" ? (burst ?? this.spec.limit) + 1 : (burst ?? this.spec.limit);
    this.#returns = this.#returns.filter((at) => at > now + noise);
    const unused = limit - this.#returns.length;
    const resetAfterMs = Math.ceil((this.#returns.at(-1) ?? now) - now - noise) || 0;
    const figures = { limit, remaining: unused - this.#inUse, resetAfterMs, source: "owner" } as const;
    if (cost > limit) {
      return { ...figures, allowed: false, reason: "cost_exceeds_limit" };
    }
    if (cost > unused) {
      return { ...figures, allowed: false, retryAfterMs: Math.ceil((this.#returns[cost - unused - 1] ?? now) - now - noise) };
    }
    if (cost > figures.remaining) {
      return { ...figures, allowed: false, reason: "in_use" };
    }
    return { ...figures, allowed: true, delayMs: algorithm === "leaky_bucket" ? resetAfterMs : undefined };
  }

  #count(units: number): void {
    for (let i = 0; i < units; i++) {
      this.#returns.push(this.#nextReturn());
    }
  }

  #nextReturn(): number {
    const now = this.time.now();
    const { algorithm, limit, window_ms: windowMs = 0 } = this.spec;
    switch (algorithm) {
      case "fixed_window":
        return (Math.floor(now / windowMs) + 1) * windowMs;
      case "sliding_window":
        return now + windowMs;
      default:
        return (this.#returns.at(-1) ?? now) + windowMs / limit;
    }
  }
}

interface WorkerOptions {
  /** Whether the limit is one of the cluster's rules, of which the worker knows only the decisions. */
  isRule?: boolean;
  oneWayMs?: number;
}

/** The waiting callers of one client. */
export class ModelWorker {
  readonly waiter: Waiter;
  /** If it is set, every call gets this decision. */
  failure: Decision | undefined;
  readonly #counter: ModelCounter;
  readonly #limit: Limit | undefined;
  readonly #oneWayMs: number;

  constructor(counter: ModelCounter, { isRule = false, oneWayMs = 0 }: WorkerOptions = {}) {
    const { window_ms: windowMs, ...fields } = counter.spec;
    this.waiter = new Waiter(new Encoder(""), assert.ifError, counter.time);
    this.#counter = counter;
    this.#limit = isRule ? undefined : { name: "model", ...fields, window: windowMs ? `${windowMs}ms` : undefined };
    this.#oneWayMs = oneWayMs;
  }

  wait(options: WaitOptions = {}, cost = 1): Promise<Reservation> {
    const check = () => this.#call(() => this.#counter.check(cost));
    const peek = () => this.#call(() => this.#counter.peek(cost));
    return this.waiter.wait({ request: { key: "key", cost, limit: this.#limit }, holds: false, check, peek }, options);
  }

  reserve(options: WaitOptions = {}): Promise<Reservation> {
    const request = { key: "key", limit: this.#limit };
    const check = async () => {
      const decision = await this.#call(() => this.#counter.reserve());
      const { held } = decision;
      return { ...decision, hold: held ? this.#holdOf(held, () => this.waiter.free(request)) : undefined };
    };
    const peek = () => this.#call(() => this.#counter.peek(1));
    return this.waiter.wait({ request, holds: true, check, peek }, options);
  }

  #holdOf(held: number, onSettled: () => void): Hold {
    const settle = (body: string): Decision => {
      const { cost = held } = JSON.parse(body) as { cost?: number };
      this.#counter.settle(held, cost);
      return { allowed: true };
    };
    return new Hold("model", 60, (_, body) => this.#call(() => settle(body)) as Promise<never>, assert.ifError, onSettled);
  }

  async #call(decide: () => Decision): Promise<Decision> {
    await this.#travel();
    const decision = this.failure ?? decide();
    await this.#travel();
    return decision;
  }

  #travel(): Promise<void> {
    return this.#oneWayMs > 0 ? this.#counter.time.sleep(this.#oneWayMs) : Promise.resolve();
  }
}
