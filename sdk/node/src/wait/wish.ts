import { allowanceOf, costOf, isGiven, unitsOf } from "../amounts.js";
import type { Encoder } from "../encoder.js";
import { ttlSecondsOf, waitingTtlSeconds } from "../hold.js";
import { isShadow } from "../shadow.js";
import type { Limit, Loose, ReserveRequest } from "../types.js";

type Request = Loose<ReserveRequest>;

/** What a caller waits for: checks that must all be allowed at once. */
export interface Wish {
  /** Callers with the same name and priority share a line. */
  name: string;
  /** The encoded checks, with commas between them. */
  checks: string;
  cost: number | undefined;
  /** The lifetime of the hold, if the caller wants one. */
  ttlSeconds: number | undefined;
  /** Whether the slots get a hold of their own. */
  splitsHold?: boolean;
  /** If every check is a dry run, one of them. */
  dryRun: Request | undefined;
}

export function wishOf(encoder: Encoder, requests: Request[], amounts: Omit<Request, "key">, holds: boolean): Wish {
  const checks = requests.map((request) => encoder.encode({ ...request, cost: undefined })).join();
  const estimate = holds ? unitsOf("estimate", amounts.estimate) : undefined;
  const cost = isGiven(amounts.cost) ? costOf("cost", amounts.cost) : estimate;
  return {
    name: `${sizeOf(cost, requests)} ${checks}`,
    checks,
    cost,
    ttlSeconds: holds ? ttlSecondsOf(amounts.ttlSeconds ?? waitingTtlSeconds) : undefined,
    dryRun: requests.every(isShadow) ? requests[0] : undefined,
  };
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
