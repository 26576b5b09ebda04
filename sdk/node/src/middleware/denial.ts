import type { WireResponse } from "../wire.js";

/** The response that the middleware would send for a denied request. */
export interface Denial {
  status: number;
  /** The rate limit headers, including `Retry-After`. They are already set on the response. */
  headers: Record<string, string>;
  /** A problem document in JSON. */
  body: string;
}

/** Returns undefined unless the request is denied. An invalid or undecided request is not a denial. */
export function denialOf({ status, headers, body = "" }: WireResponse): Denial | undefined {
  if (status === undefined || status === 400 || status === 503) {
    return undefined;
  }
  const kept = Object.entries(headers).filter(([name]) => name.toLowerCase() !== "content-type");
  return { status, headers: Object.fromEntries(kept), body };
}
