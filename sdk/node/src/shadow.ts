import { parseBoolean } from "./options.js";

/** A limit in shadow mode counts requests, but never denies, delays or fails any. */
export function isShadow({ limit }: { limit?: { shadow?: unknown } }): boolean {
  return limit?.shadow !== undefined && parseBoolean(limit.shadow) === true;
}
