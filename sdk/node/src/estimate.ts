import { isGiven } from "./amounts.js";
import type { Decision, Loose, ReserveRequest } from "./types.js";

const defaultEstimate = 1000;

/** Returns a function that warns once if a reservation has taken much more than its caller probably meant. */
export function missingEstimateWarning(): (request: Loose<ReserveRequest>, decision: Decision) => void {
  let warned = false;
  return (request, decision) => {
    if (warned || [request.estimate, request.cost, request.limit?.estimate].some(isGiven)) {
      return;
    }
    const limit = [decision, ...(decision.limits ?? [])].find(holdsDefaultEstimate);
    if (limit) {
      warned = true;
      process.emitWarning(
        `a hold without an estimate or a cost has reserved ${limit.held} units. Unless the rule has an estimate, ` +
          "such a hold reserves 1,000 units or all that are left, and counts them if you do not settle another cost. " +
          "Pass cost: 1 to count one request, or an estimate if the cost is not known yet.",
        "RinglimitWarning",
      );
    }
  };
}

/** A concurrency limit, which needs no estimate, holds one unit. */
function holdsDefaultEstimate({ held = 0, remaining }: Decision): boolean {
  return held === defaultEstimate || (held > 1 && remaining === 0);
}
