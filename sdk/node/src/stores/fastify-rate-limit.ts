import type { Client } from "../client.js";
import { asError, invalid } from "../errors.js";
import { type Count, Counters } from "./counters.js";

type Callback = (error: Error | null, result?: { current: number; ttl: number }) => void;

/** The plugin's options, or those of one route. */
interface Settings {
  continueExceeding?: boolean;
  exponentialBackoff?: boolean;
  routeInfo?: { method?: string | string[]; url?: string };
}

export interface Store {
  incr(key: string, callback: Callback, timeWindow: number): void;
  read(key: string, callback: Callback, timeWindow: number): void;
  decr(key: string, callback: Callback, timeWindow: number): void;
  child(settings: object): Store;
}

class PrefixedStore implements Store {
  readonly #client: Client;
  readonly #prefix: string;
  #latest: { timeWindow: number; counters: Counters } | undefined; // the window may differ between requests

  constructor(client: Client, prefix: string, settings: Settings) {
    for (const option of ["continueExceeding", "exponentialBackoff"] as const) {
      if (settings[option]) {
        throw invalid(option, "is not supported by the ringlimit store, which cannot extend a window");
      }
    }
    this.#client = client;
    this.#prefix = prefix;
  }

  incr(key: string, callback: Callback, timeWindow: number): void {
    answer(callback, () => this.#counters(timeWindow).add(this.#prefix + key, 1));
  }

  read(key: string, callback: Callback, timeWindow: number): void {
    answer(callback, () => this.#counters(timeWindow).read(this.#prefix + key));
  }

  decr(key: string, callback: Callback, timeWindow: number): void {
    answer(callback, () => this.#counters(timeWindow).subtract(this.#prefix + key, 1));
  }

  child(settings: Settings): Store {
    const { method = "", url = "" } = settings.routeInfo ?? {};
    return new PrefixedStore(this.#client, `${this.#prefix}${String(method)}${url}-`, settings);
  }

  #counters(timeWindow: number): Counters {
    if (this.#latest?.timeWindow !== timeWindow) {
      this.#latest = { timeWindow, counters: new Counters(this.#client, "fastify-rate-limit", timeWindow) };
    }
    return this.#latest.counters;
  }
}

function answer(callback: Callback, count: () => Promise<Count>): void {
  Promise.resolve()
    .then(count)
    .then(
      ({ total, leftMs }) => callback(null, { current: total, ttl: leftMs }),
      (error: unknown) => callback(asError(error)),
    );
}

/** Returns a class for the `store` option of @fastify/rate-limit. `prefix` keeps different applications apart. */
export function ringlimitStore(
  client: Client,
  { prefix = "fastify-rate-limit-" } = {},
): new (settings: object) => Store {
  return class extends PrefixedStore {
    constructor(settings: Settings) {
      super(client, prefix, settings);
    }
  };
}
