import { AsyncLocalStorage } from "node:async_hooks";
import type { Amount } from "../types.js";
import type { Attempt } from "./attempt.js";

/** One run of `withCost`. */
export class Scope {
  #latest: Attempt | undefined;
  #hasEnded = false;

  /** Makes an answered attempt the one whose cost is reported. */
  adopt(attempt: Attempt): void {
    void this.release();
    this.#latest = attempt;
    if (this.#hasEnded) {
      void attempt.leaveScope();
    }
  }

  /** Stops keeping the latest attempt's tokens for a report. A retry may be waiting for them. */
  async release(): Promise<void> {
    await this.#latest?.leaveScope();
  }

  end(): Promise<void> {
    this.#hasEnded = true;
    return this.release();
  }

  readonly report = (cost: Amount | null | undefined): void => {
    if (cost !== undefined && cost !== null) {
      this.#latest?.report(cost);
    }
  };
}

const scopes = new AsyncLocalStorage<Scope>();

export function currentScope(): Scope | undefined {
  return scopes.getStore();
}

/**
 * Runs `work`, which makes one call through a group's `fetch`, and passes the call's real cost to `spent`. The cost
 * replaces the estimate of the latest attempt that got a response. Without a cost, the estimate is counted.
 */
export async function withCost<Result>(
  work: (spent: (cost: Amount | null | undefined) => void) => Result | Promise<Result>,
): Promise<Result> {
  const scope = new Scope();
  try {
    return await scopes.run(scope, work, scope.report);
  } finally {
    await scope.end();
  }
}
