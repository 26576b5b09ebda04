import { invalid } from "../errors.js";

const claimsByScope = new WeakMap<object, Set<string>>();

/**
 * Refuses the second limiter that would use the same counters without having asked for them by name. Numbering the
 * limiters would not do, because instances that create them in another order would then mix up their counts.
 */
export function claimUnnamed(scope: object, counters: string, option: string): void {
  const claims = claimsByScope.get(scope) ?? new Set<string>();
  claimsByScope.set(scope, claims);
  if (claims.has(counters)) {
    const advice = `give each limiter its own ${option}, or the same ${option} if they should count together`;
    throw invalid(option, `is missing, so this limiter could share its counts with another; ${advice}`);
  }
  claims.add(counters);
}
