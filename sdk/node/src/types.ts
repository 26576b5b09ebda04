import type { RinglimitError } from "./errors.js";

/** A limit that applies instead of the cluster's rules. The fields have the same meaning as in a rule. */
export interface Limit {
  name: string;
  /** The limit's own namespace, for a limit that several services share. RINGLIMIT_NAMESPACE does not replace it. */
  namespace?: string;
  /** The default is `sliding_window`, or `fixed_window` for a calendar period, or with `starts`. */
  algorithm?:
    "token_bucket" | "leaky_bucket" | "fixed_window" | "sliding_window" | "sliding_window_log" | "sliding_window_counter" | "concurrency";
  /** Use `Infinity` for a client without a limit. */
  limit: number;
  /** A duration such as `60s`, or a calendar's `day`, `week`, `month` or `year`. Only `concurrency` needs no window. */
  window?: string;
  /** The size of a token bucket, or the length of a leaky bucket's queue. The default is `limit`. */
  burst?: number;
  starts?: "clock" | "first_request";
  /** Where a calendar period begins, such as `Europe/Berlin`. The default is UTC. */
  timezone?: string;
  /** The day on which the client's `month` starts, from 1 to 31. The default is the day in the client's entry, or 1. */
  billingDay?: number | null;
  /** Makes the limit a dry run, which counts requests but never denies, delays or fails any. */
  shadow?: boolean;
  /** The units that a hold reserves if it has no cost. In a group, it marks the limit that counts the cost. */
  estimate?: number;
  durability?: "auto" | "async" | "sync" | "disk" | "none";
  onFailure?: "local" | "allow" | "deny";
  /** If the cluster only counts, the limit that you compare the count with. The dashboard shows it. */
  nominalLimit?: number;
}

/** A limit or a cost. A fraction is rounded, down for a limit and up for a cost, and no number is too large. */
export type Amount = number | bigint | string;

/**
 * A number stands for its digits, so the clients `42`, `42n` and `"42"` are the same. An ID object, such as MongoDB's
 * ObjectId, stands for the result of its own `toString`. Any other object is an error.
 */
export type Key = string | number | bigint | { toString(): string };

/** A request or a limit as calls accept it: each number may be any `Amount`, and the key may be any `Key`. */
export type Loose<Fields> = { [Name in keyof Fields]: LooseField<Name, Fields[Name]> };

type LooseField<Name, Value> = Value extends undefined | null
  ? Value
  : Name extends "key"
    ? Key
    : Value extends number
      ? Amount
      : Value extends Limit
        ? Loose<Value>
        : Value;

/** An integer is sent as its digits, so the accounts `42`, `42n` and `"42"` are the same. */
export type Attributes = Record<string, string | number | bigint>;

export interface CheckRequest {
  /** Identifies the client. It must not be empty. A key of more than 512 bytes is sent as its hash. */
  key: string;
  /** The request's method and path, such as `GET /orders`. */
  route?: string;
  /** The units to consume. The default is 1, and a cost of 0 is free. */
  cost?: number;
  tier?: string;
  ip?: string;
  attributes?: Attributes;
  /** Marks the key as confidential, so that nodes can hash it. */
  secret?: boolean;
  /** Marks the key as unverified, so that the per-IP backstop applies to `ip`. */
  claimed?: boolean;
  limit?: Limit;
}

export interface ExplainableRequest extends CheckRequest {
  /** Adds `explain` to the decision. Such a check is not batched. */
  explain?: boolean;
}

export interface ReserveRequest extends CheckRequest {
  /** The units to reserve, if the cost is not known yet. Without this or `cost`: the rule's estimate, or 1. */
  estimate?: number;
  /** The hold's lifetime. The default is 60, or 15 for a call with `maxWaitMs`. */
  ttlSeconds?: number;
}

export interface ResetRequest extends CheckRequest {
  /** The name of the only rule to reset. */
  rule?: string;
}

/** Stands for an account as a whole, in `usage` and `reset`. */
export interface AccountRequest extends Omit<CheckRequest, "key" | "attributes" | "limit"> {
  /** Omit the key. A key that is present but undefined is an error. */
  key?: never;
  attributes: { account: Attributes[string] } & Attributes;
}

export type Reason =
  "cost_exceeds_limit" | "missing_dimension" | "unavailable" | "in_use" | "too_many_holds" | "blocked";

/** The answer to a check. If no rule applies, only `allowed` is set. */
export interface Decision {
  allowed: boolean;
  rule?: string;
  limit?: number;
  remaining?: number;
  /** How long until the same request would be allowed. */
  retryAfterMs?: number;
  /** When the full quota will be available again. */
  resetAt?: Date;
  /** How long until `resetAt`. If this process's clock differs from the node's, it may be off by 2 seconds. */
  resetAfterMs?: number;
  /** How long you must delay the request. Only `leaky_bucket` rules set this field. */
  delayMs?: number;
  held?: number;
  inUse?: number;
  /** Why the request was denied. It is undefined if the client has used up its quota. */
  reason?: Reason;
  source?: "owner" | "deny_cache" | "fallback";
  /** One decision for each limit, if several limits apply. */
  limits?: Decision[];
  /** Whether this entry of `limits` belongs to a dry run. */
  shadow?: boolean;
  /** Every rule that was considered, if the request set `explain`. */
  explain?: RuleExplanation[];
  /** Set if the call failed. The `failOpen` option then decided, unless the error has `overloaded`. */
  error?: RinglimitError;
}

/** Whether one rule applies to a request, and why. */
export interface RuleExplanation {
  level: string;
  /** Where the rule is defined, such as `tier/free`. */
  of: string;
  name: string;
  routePattern?: string;
  by: string[];
  priority: number;
  unlimited?: boolean;
  shadow?: boolean;
  applies: boolean;
  outcome: string;
}

export interface LimitUsage {
  rule: string;
  limit: number;
  used: number;
  remaining: number;
  resetAt?: Date;
  inUse?: number;
  blockedUntil?: Date;
  shared?: boolean;
  regionShare?: number;
  /** How many units are used beyond the limit. */
  over?: number;
}

export interface Usage {
  limits: LimitUsage[];
  blocked: boolean;
  blockedUntil?: Date;
  exempt: boolean;
  /** The usage fits several tiers. Pass the tier that the client's requests name. */
  planUnknown?: boolean;
}

/** Selects one client's counter of a limit in code. Its fields must be the same as in the checks. */
export interface QuotaRequest extends CheckRequest {
  limit: Limit;
}

/** What a client has used of one limit in code. */
export interface Quota {
  /** It includes held units, and can exceed `limit`, for example after the limit was lowered. */
  used: number;
  /** It includes any raise. */
  limit: number;
  remaining: number;
  /** When all usage so far will have expired. For a calendar period, it is always the period's end. */
  resetAt: Date;
}

export interface ResetResult {
  rules: string[];
  unreachedNodes: string[];
  unreachedRegions: string[];
}
