import { invalid } from "../errors.js";
import { isUnset, listOption, parseBoolean } from "../options.js";

const limitHeaders = [
  ...["ratelimit", "ratelimit-policy", "ratelimit-limit", "ratelimit-remaining", "ratelimit-reset"],
  ...["x-ratelimit-limit", "x-ratelimit-remaining", "x-ratelimit-reset"],
];

/** The rate limit headers that an application has chosen to send. */
export class HeaderChoice {
  readonly #omitted: Set<string>;

  constructor(option: unknown) {
    const allOrNone = isUnset(option) ? true : parseBoolean(option);
    const chosen = allOrNone === undefined ? listOption("headers", option) : [];
    this.#omitted = new Set(allOrNone ? [] : limitHeaders);
    for (const name of chosen) {
      const lowercaseName = name.toLowerCase();
      if (!limitHeaders.includes(lowercaseName) && lowercaseName !== "retry-after") {
        throw invalid("headers", `"${name}" is not a rate limit header, such as RateLimit or X-RateLimit-Remaining`);
      }
      this.#omitted.delete(lowercaseName);
    }
  }

  /** Removes the rate limit headers that were not chosen. Other headers, such as Retry-After, stay. */
  apply(headers: Record<string, string>): Record<string, string> {
    if (this.#omitted.size === 0) {
      return headers;
    }
    return Object.fromEntries(Object.entries(headers).filter(([name]) => !this.#omitted.has(name.toLowerCase())));
  }
}
