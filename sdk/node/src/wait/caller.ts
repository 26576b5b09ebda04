import { costOf, isGiven, unitsOf } from "../amounts.js";
import type { Encoder } from "../encoder.js";
import type { Reservation } from "../hold.js";
import type { Decision, Loose, ReserveRequest } from "../types.js";
import type { Demand } from "./line.js";

/** A request that waits, and the way in which it is decided. */
export interface Caller {
  request: Loose<ReserveRequest>;
  /** Whether `check` takes a hold. */
  holds: boolean;
  check: () => Promise<Reservation>;
  peek: () => Promise<Decision>;
}

/** Returns a text that is equal for requests with the same counters. */
export function counterOf(request: Partial<Loose<ReserveRequest>>, encoder: Encoder): string {
  const { key, ip, limit, route, tier, attributes } = request;
  if (limit) {
    return encoder.encode({ key, ip, limit: inOrder({ ...limit, estimate: undefined }) });
  }
  return encoder.encode({ key, ip, route, tier, attributes: attributes && inOrder(attributes) });
}

function inOrder<Fields extends object>(fields: Fields): Fields {
  const entries = Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(entries) as Fields;
}

/** A request that costs 0 has nothing to wait for, unless it may need a concurrency slot. */
export function isFree({ request: { cost, limit }, holds }: Caller): boolean {
  const mayNeedSlot = holds && (!limit || limit.algorithm === "concurrency");
  return isGiven(cost) && costOf("cost", cost) === 0 && !mayNeedSlot;
}

export function demandOf({ request, holds }: Caller): Demand {
  if (request.limit?.algorithm === "concurrency") {
    return { cost: 1, expected: 1, least: 1 };
  }
  const given = unitsOf("cost", request.cost);
  const cost = given ?? 1;
  if (!holds) {
    return { cost, expected: cost, least: cost };
  }
  const expected = given ?? unitsOf("estimate", request.estimate) ?? unitsOf("limit.estimate", request.limit?.estimate);
  return { cost, expected, least: 1 };
}
