import { costOf, isGiven } from "./amounts.js";
import { asError, mayPass, RinglimitError } from "./errors.js";
import type { Amount, Decision } from "./types.js";

/** The calls for a hold. Both are safe to repeat. */
export interface HoldCalls {
  /** Returns false if the hold has ended. */
  renew: (id: string, ttlSeconds: number) => Promise<boolean>;
  settle: (id: string, cost: number | undefined) => Promise<unknown>;
}

// A node remembers a settled hold for 10 seconds, so a retry must come well before that.
const retryPauseMs = 1000;
const maxRetries = 60;

const defaultTtlSeconds = 60;
/** The client renews the hold of a waiting caller, so the lifetime only bounds how long a dead process keeps its slot. */
export const waitingTtlSeconds = 15;
const maxTtlSeconds = 86_400;

/** Returns a hold's lifetime as a node accepts it. */
export function ttlSecondsOf(value: Amount | undefined): number {
  return Math.min(costOf("ttl_s", value ?? defaultTtlSeconds), maxTtlSeconds);
}

/** Quota that a running request has reserved. */
export class Hold {
  /** The real cost, for `settle`. If it is undefined, the reserved cost or estimate is counted. */
  cost: number | undefined;

  readonly #calls: HoldCalls;
  readonly #onError: (error: unknown) => void;
  readonly #onSettled: () => void;
  #renewals: NodeJS.Timeout | undefined;
  #settled: Promise<unknown> | undefined;
  #retry: NodeJS.Timeout | undefined;

  constructor(
    readonly id: string,
    readonly ttlSeconds: number,
    calls: HoldCalls,
    onError: (error: unknown) => void,
    onSettled: () => void = () => undefined,
  ) {
    this.#calls = calls;
    this.#onError = onError;
    this.#onSettled = onSettled;
  }

  /** Restarts the hold's lifetime. It returns false if the hold has already ended. */
  renew(): Promise<boolean> {
    return this.#calls.renew(this.id, this.ttlSeconds);
  }

  /** Renews the hold in the background until it is settled. */
  keepAlive(onError: (error: unknown) => void): void {
    const renew = async () => {
      const alive = await this.renew();
      if (!alive && this.#renewals) {
        this.#stopRenewing();
        throw new RinglimitError("rejected", "the hold ended before it was settled");
      }
    };
    this.#renewals ??= setInterval(() => void renew().catch(onError), (this.ttlSeconds * 1000) / 3).unref();
  }

  /**
   * Ends the hold and counts the real cost. After it has succeeded, further calls do nothing. If the cost is invalid,
   * it ends the hold as if there were no cost, and then throws.
   *
   * If no node gives a final answer, it throws too, but keeps trying in the background for at least a minute.
   */
  async settle(cost: Amount | undefined = this.cost): Promise<void> {
    const alreadyEnding = this.#settled !== undefined;
    const refusal = alreadyEnding ? undefined : this.#keepCost(cost);
    try {
      await this.#end();
    } catch (error) {
      this.#retryAfter(error, maxRetries);
      throw error;
    }
    if (refusal) {
      throw new RinglimitError("invalid", `${refusal.message}, so the reserved amount was counted`, { field: "cost" });
    }
  }

  /** Keeps the cost for the retries, and for the middleware's own call. It returns the error of an invalid cost. */
  #keepCost(cost: Amount | undefined): Error | undefined {
    try {
      this.cost = isGiven(cost) ? costOf("cost", cost) : undefined;
      return undefined;
    } catch (error) {
      this.cost = undefined;
      return asError(error);
    }
  }

  /** Repeats a failed settle after a pause, if that can help. It returns false otherwise. */
  #retryAfter(error: unknown, retries: number): boolean {
    if (retries === 0 || !mayPass(error)) {
      return false;
    }
    const onFailure = (next: unknown) => {
      if (!this.#retryAfter(next, retries - 1)) {
        this.#onError(next);
      }
    };
    clearTimeout(this.#retry);
    this.#retry = setTimeout(() => void this.#end().catch(onFailure), retryPauseMs).unref();
    return true;
  }

  async #end(): Promise<void> {
    this.#stopRenewing();
    this.#settled ??= this.#calls.settle(this.id, this.cost).then(this.#onSettled);
    try {
      await this.#settled;
    } catch (error) {
      this.#settled = undefined;
      throw error;
    }
  }

  #stopRenewing(): void {
    clearInterval(this.#renewals);
    this.#renewals = undefined;
  }
}

export interface Reservation extends Decision {
  /** Undefined if the request was denied, or was allowed only by `failOpen` or by shadow mode. */
  hold?: Hold;
}

/** Thrown by `wait`, `acquire` and `withHold` if the request is denied. */
export class DeniedError extends Error {
  override readonly name = "DeniedError";

  constructor(readonly decision: Decision) {
    super(`the request was denied: ${decision.error?.message ?? decision.reason ?? "the quota is used up"}`, { cause: decision.error });
  }
}
