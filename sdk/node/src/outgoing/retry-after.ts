const maxPauseMs = 60_000;

/** Returns how long the header `Retry-After` says to wait, but at most a minute. It returns 0 for an invalid header. */
export function pauseMsOf(headers: Headers, now: number): number {
  const value = headers.get("Retry-After") ?? "";
  // A date is on the provider's clock, which may differ from ours.
  const providerNow = Date.parse(headers.get("Date") ?? "") || now;
  const ms = /^-?[\d.]+$/.test(value) ? Number(value) * 1000 : Date.parse(value) - providerNow;
  return ms > 0 ? Math.min(ms, maxPauseMs) : 0;
}
