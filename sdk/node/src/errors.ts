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

// Every node from 0.8.0 on knows these fields. Any other unknown field is the application's mistake.
const newerFields = ["claimed", "client", "limit", "limit.shadow", "only", "preflight", "response"];
const unknownField = /unknown field|not a field/;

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
  /** The HTTP status, if a node returned the error. A store's errors have the status only in `cause`. */
  readonly status: number | undefined;
  /** 500 if a node refused the client's credentials. Fastify sends this to the visitor instead of `status`. */
  declare readonly statusCode?: number;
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
    this.status = details.status;
    this.field = details.field;
    if (details.status === 401 || details.status === 403) {
      this.statusCode = 500;
    }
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

export function errorOfProblem({ status, detail, field, overloaded }: Problem): RinglimitError {
  const message = detail ?? `the node returned status ${status}`;
  if (status === 400 && newerFields.includes(field ?? "") && unknownField.test(message)) {
    return new RinglimitError("unavailable", "the node is too old; upgrade the servers to 0.8.0 or later");
  }
  if (status === 400 || status === 413) {
    return new RinglimitError("invalid", message, { status, field });
  }
  if (status === 503) {
    return new RinglimitError("unavailable", message, { status, overloaded });
  }
  return new RinglimitError("rejected", message, { status, field, mayHaveCounted: status === 424 || status >= 500 });
}

/**
 * Prepares an error for a web framework. Frameworks send an error's `status` to the visitor, who would take a node's
 * 401 for a fault in their own credentials. The original error becomes the `cause`.
 */
export function withoutStatus(error: unknown): unknown {
  if (!(error instanceof RinglimitError) || error.status === undefined) {
    return error;
  }
  const { code, message, mayHaveCounted, overloaded, field } = error;
  return new RinglimitError(code, message, { mayHaveCounted, overloaded, field, cause: error });
}

export function isOverload(error: unknown): boolean {
  return error instanceof RinglimitError && error.overloaded;
}

/** Reports whether an error is a 503 or a missing response, rather than a node's final answer. */
export function mayPass(error: unknown): boolean {
  return error instanceof RinglimitError && ["unavailable", "lost", "timeout"].includes(error.code);
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
