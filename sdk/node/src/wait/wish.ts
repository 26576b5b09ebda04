import { allowanceOf, costOf, isGiven } from "../amounts.js";
import type { Encoder } from "../encoder.js";
import { ttlSecondsOf, waitingTtlSeconds } from "../hold.js";
import { isShadow } from "../shadow.js";
import type { Amount, Limit, Loose, ReserveRequest } from "../types.js";

type Request = Loose<ReserveRequest>;

/** What a caller waits for: checks that must all be allowed at once. */
export interface Wish {
  /** Callers with the same name and priority share a line. */
  name: string;
  /** The encoded checks, with commas between them. */
  checks: string;
  /** The cost that the node gives to the limits with an estimate. */
  cost?: number;
  /** The least that the call uses of a limit. A hold counts as 1, because it may be settled at next to nothing. */
  leastUnits: number;
  /** The lifetime of the hold, if the caller wants one. */
  ttlSeconds: number | undefined;
  /** Whether the slots get a hold of their own. */
  splitsHold?: boolean;
  /** If every check is a dry run, one of them. */
  dryRun: Request | undefined;
}

/** Returns the wish for one request, whose cost and estimate mean what they mean in any other call. */
export function wishOf(encoder: Encoder, request: Request, holds: boolean): Wish {
  const units = unitsOf(request.cost);
  return {
    name: `${sizeOf(units, [request])} ${encoder.encode({ ...request, cost: undefined })}`,
    checks: encoder.encode(request, holds ? { estimate: request.estimate } : undefined),
    leastUnits: holds ? 1 : (units ?? 1),
    ttlSeconds: holds ? ttlSecondsOf(request.ttlSeconds ?? waitingTtlSeconds) : undefined,
    dryRun: isShadow(request) ? request : undefined,
  };
}

/** Returns the wish for a group's limits. It has no hold if they only count calls, because a call counts as it starts. */
export function groupWishOf(encoder: Encoder, requests: Request[], amount: Amount | undefined, splitsHold: boolean): Wish {
  const checks = requests.map((request) => encoder.encode(request)).join();
  const cost = unitsOf(amount);
  const holds = cost !== undefined || requests.some(({ limit }) => limit?.algorithm === "concurrency" || isGiven(limit?.estimate));
  return {
    name: `${sizeOf(cost, requests)} ${checks}`,
    checks,
    cost,
    leastUnits: 1,
    ttlSeconds: holds ? waitingTtlSeconds : undefined,
    splitsHold: holds && splitsHold,
    dryRun: requests.every(isShadow) ? requests[0] : undefined,
  };
}

function unitsOf(cost: Amount | undefined): number | undefined {
  return isGiven(cost) ? costOf("cost", cost) : undefined;
}

/** A free call and a call that can hardly fit get their answers at once, so they do not line up behind other calls. */
function sizeOf(cost: number | undefined, requests: Request[]): "free" | "usual" | "oversized" {
  if (cost === 0) {
    return "free";
  }
  const rates = requests.flatMap(({ limit }) => (limit && limit.algorithm !== "concurrency" ? limit : []));
  const counting = rates.length === 1 ? rates : rates.filter(({ estimate }) => isGiven(estimate));
  return cost !== undefined && counting.some((limit) => cost > capacityOf(limit)) ? "oversized" : "usual";
}

function capacityOf({ algorithm, limit, burst }: Loose<Limit>): number {
  const size = allowanceOf("limit.burst", burst ?? limit);
  return algorithm === "leaky_bucket" ? size + 1 : size;
}
