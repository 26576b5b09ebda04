import { RinglimitError } from "./errors.js";
import { performance } from "./real-time.js";
import { type MiddlewareCheck, unverifiedIp } from "./wire.js";

// After this time, the node may have been upgraded.
const omitForMs = 60_000;

/** Sends the field `unverified_ip`, unless a node has recently refused it, as version 0.8.0 does. */
export class UnverifiedIpField {
  #omitUntil = -Infinity;

  /** Calls `post` with the field's value. If the node refuses the field, it repeats the call without the field. */
  async send<Result>(request: MiddlewareCheck, post: (value: boolean) => Promise<Result>): Promise<Result> {
    if (!request[unverifiedIp] || performance.now() < this.#omitUntil) {
      return post(false);
    }
    try {
      return await post(true);
    } catch (error) {
      if (!(error instanceof RinglimitError) || error.field !== "unverified_ip") {
        throw error;
      }
      this.#omitUntil = performance.now() + omitForMs;
      return post(false);
    }
  }
}
