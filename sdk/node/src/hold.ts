import { invalid, RinglimitError } from "./errors.js";
import type { Decision } from "./types.js";

/** Sends a call that is safe to repeat. */
export type Post = <Body>(path: string, body: string) => Promise<Body>;

/** Quota that a running request has reserved. */
export class Hold {
  /** The real cost, for `settle`. If it is undefined, the reserved cost or estimate is counted. */
  cost: number | undefined;

  readonly #post: Post;
  #renewals: NodeJS.Timeout | undefined;
  #settled: Promise<unknown> | undefined;

  constructor(
    readonly id: string,
    readonly ttlSeconds: number,
    post: Post,
  ) {
    this.#post = post;
  }

  /** Restarts the hold's lifetime. It returns false if the hold has already ended. */
  async renew(): Promise<boolean> {
    const body = JSON.stringify({ holds: [this.id], ttl_s: this.ttlSeconds });
    const { unknown } = await this.#post<{ unknown: string[] }>("/v1/renew", body);
    return unknown.length === 0;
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
   */
  async settle(cost: number | undefined = this.cost): Promise<void> {
    const valid = cost === undefined || (Number.isSafeInteger(cost) && cost >= 0);
    const alreadyEnding = this.#settled !== undefined;
    await this.#end(valid ? cost : undefined);
    if (!valid && !alreadyEnding) {
      throw invalid("cost", `is ${cost}; it must be an integer of at least 0, so the reserved amount was counted`);
    }
  }

  async #end(cost: number | undefined): Promise<void> {
    this.#stopRenewing();
    this.#settled ??= this.#post("/v1/settle", JSON.stringify({ hold: this.id, cost }));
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
  /** Undefined if the request was denied, or if the call failed and `failOpen` allowed the request. */
  hold?: Hold;
}

/** Thrown by `wait` and `withHold` if the request is denied. */
export class DeniedError extends Error {
  override readonly name = "DeniedError";

  constructor(readonly decision: Decision) {
    super(`the request was denied: ${decision.reason ?? "the quota is used up"}`, { cause: decision.error });
  }
}
