import { RinglimitError } from "./errors.js";
import { performance } from "./real-time.js";
import { type MiddlewareCheck, readable, unverifiedIp } from "./wire.js";

// After this time, the node may have been upgraded.
const omitForMs = 60_000;

const names = ["unverified_ip", "readable"] as const;

type Name = (typeof names)[number];

/** The fields that a node can decide without. A field that is false is not sent. */
export type OptionalValues = Record<Name, boolean>;

/** Sends each optional field, unless a node has recently refused it, as version 0.8.0 does. */
export class OptionalFields {
  readonly #omitUntil: Record<Name, number> = { unverified_ip: -Infinity, readable: -Infinity };

  /** Calls `post` with the fields' values. If the node refuses a field, it repeats the call without that field. */
  send<Result>(request: MiddlewareCheck, post: (values: OptionalValues) => Promise<Result>): Promise<Result> {
    const values = {
      unverified_ip: request[unverifiedIp] === true && this.#maySend("unverified_ip"),
      readable: request[readable] === true && this.#maySend("readable"),
    };
    return this.#sendValues(values, post);
  }

  #maySend(name: Name): boolean {
    return performance.now() >= this.#omitUntil[name];
  }

  async #sendValues<Result>(values: OptionalValues, post: (values: OptionalValues) => Promise<Result>): Promise<Result> {
    try {
      return await post(values);
    } catch (error) {
      const refused = names.find((name) => error instanceof RinglimitError && error.field === name);
      if (refused === undefined || !values[refused]) {
        throw error;
      }
      this.#omitUntil[refused] = performance.now() + omitForMs;
      return this.#sendValues({ ...values, [refused]: false }, post);
    }
  }
}
