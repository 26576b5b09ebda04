import { STATUS_CODES } from "node:http";
import type { Decision, Reason } from "../types.js";
import { enforcedLimits, waitSeconds } from "./headers.js";

/** The body of a response to a request that may not continue, in the format of RFC 9457. */
export interface ProblemBody {
  type: string;
  title: string | undefined;
  status: number;
  detail?: string;
  field?: string;
  "violated-policies"?: (string | undefined)[];
  limit?: number;
  retry_after?: number;
}

const problemTypes = "https://iana.org/assignments/http-problem-types";

const details: Record<Reason, string> = {
  unavailable: "the node that counts this limit could not be reached, and the rule fails closed",
  missing_dimension: "the request lacks a value that this limit counts by",
  cost_exceeds_limit: "the request costs more than this limit can ever allow",
  in_use: "the limit is reserved by requests that are still running; try again when one of them has finished",
  blocked: "the client is blocked",
  too_many_holds: "too many requests are still running; try again when some of them have finished",
};

export function problem(status: number, detail?: string, field?: string): ProblemBody {
  return { type: "about:blank", title: STATUS_CODES[status], status, detail, field };
}

export function problemOfDenial(decision: Decision): ProblemBody {
  if (decision.error) {
    return problem(503, "no node could be reached to decide the request");
  }
  const unavailable = decision.reason === "unavailable";
  const body = problem(unavailable ? 503 : 429, decision.reason && details[decision.reason]);
  if (decision.reason !== "missing_dimension") {
    body.type = `${problemTypes}#${unavailable ? "temporary-reduced-capacity" : "quota-exceeded"}`;
  }
  if (decision.rule !== undefined) {
    const violated = enforcedLimits(decision).filter(
      (limit) => !limit.allowed && (limit.reason === "unavailable") === unavailable,
    );
    body["violated-policies"] = violated.map(({ rule }) => rule);
    body.limit = decision.limit;
    body.retry_after = waitSeconds(decision);
  }
  return body;
}
