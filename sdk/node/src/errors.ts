/**
 * Why a call failed.
 *
 * - `invalid`: a field of the request is invalid.
 * - `unavailable`: no node could take the call.
 * - `lost`: the connection broke before the response arrived, or the response was not from ringlimit.
 * - `timeout`: the deadline passed.
 * - `rejected`: a node returned another error, for example because the token is unknown.
 * - `closed`: the client is closed.
 */
export type ErrorCode = "invalid" | "unavailable" | "lost" | "timeout" | "rejected" | "closed";

/** How long a client should wait after its request was refused because of overload. */
export const overloadRetryMs = 1000;

interface Details {
  mayHaveCounted?: boolean;
  overloaded?: boolean;
  status?: number;
  field?: string;
  cause?: unknown;
}

/** A failed call. A denial is not an error. */
export class RinglimitError extends Error {
  override readonly name = "RinglimitError";
  /** Whether the call may have taken effect. If so, do not repeat a check or a refund. */
  readonly mayHaveCounted: boolean;
  /** Whether the nodes or this process were too busy for the call. Such a call never fails open. */
  readonly overloaded: boolean;
  /** The HTTP status, if a node returned the error. Web frameworks would send a property `status` to the visitor. */
  readonly nodeStatus: number | undefined;
  /** The name of the invalid field. */
  readonly field: string | undefined;

  constructor(
    readonly code: ErrorCode,
    message: string,
    details: Details = {},
  ) {
    super(message, "cause" in details ? { cause: details.cause } : undefined);
    this.mayHaveCounted = details.mayHaveCounted ?? false;
    this.overloaded = details.overloaded ?? false;
    this.nodeStatus = details.status;
    this.field = details.field;
  }
}

/** An error response in the format of RFC 9457. */
export interface Problem {
  status: number;
  detail?: string;
  overloaded?: boolean;
  field?: string;
}

export function invalid(field: string, problem: string): RinglimitError {
  return new RinglimitError("invalid", `${field}: ${problem}`, { field });
}

export function clientClosed(): RinglimitError {
  return new RinglimitError("closed", "the client is closed");
}

export function errorOfProblem({ status, detail, field, overloaded }: Problem): RinglimitError {
  const message = detail ?? `the node returned status ${status}`;
  if (status === 400 && field === "readable") {
    return new RinglimitError("unavailable", "the node is too old; upgrade the servers before their clients");
  }
  if (status === 400 || status === 413) {
    return new RinglimitError("invalid", message, { status, field });
  }
  if (status === 503) {
    return new RinglimitError("unavailable", message, { status, overloaded });
  }
  return new RinglimitError("rejected", message, { status, field, mayHaveCounted: status === 424 || status >= 500 });
}

export function isOverload(error: unknown): boolean {
  return error instanceof RinglimitError && error.overloaded;
}

/** Reports whether a node lacks the path of a call. Another node may have it. */
export function isUnknownPath(error: RinglimitError): boolean {
  return error.code === "unavailable" && error.nodeStatus === 404;
}

/** Reports whether an error is a 503 or a missing response, rather than a node's final answer. */
export function mayPass(error: unknown): boolean {
  return error instanceof RinglimitError && ["unavailable", "lost", "timeout"].includes(error.code) && !isUnknownPath(error);
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
