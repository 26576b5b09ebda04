// The JSON of the HTTP API, and its conversion to this package's types.
import { type Problem, RinglimitError } from "./errors.js";
import type { Endpoint } from "./transport/endpoint.js";
import type { CheckRequest, Decision, Limit, LimitUsage, Loose, ReserveRequest, ResetResult } from "./types.js";
import type { Quota, RuleExplanation, Usage } from "./types.js";

/** Holds the field `unverified_ip`, which keeps the request's IP address from earning an exemption. */
export const unverifiedIp: unique symbol = Symbol("unverifiedIp");

/** Holds the field `readable`, which restricts `secret` to nodes with `names: hashed`. */
export const readable: unique symbol = Symbol("readable");

export interface MiddlewareCheck extends Partial<Loose<ReserveRequest>> {
  [ownKey]?: string;
  [unverifiedIp]?: boolean;
  [readable]?: boolean;
  preflight?: boolean;
}

/** Holds the field `client`. It is a symbol, so that a property of an application's request cannot set the field. */
export const ownKey: unique symbol = Symbol("ownKey");

export interface LabeledLimit extends Limit {
  /** The name that people see. */
  label?: string;
}

/** A request in which a store tells the node what its library knows. */
export interface NamedRequest extends Loose<CheckRequest> {
  [ownKey]?: string;
  limit?: Loose<LabeledLimit>;
}

/** The transport adds the time on the node's clock to each response. */
export interface Timed {
  nodeTime?: number;
}

export interface WireDecision
  extends Timed, Pick<Decision, "allowed" | "rule" | "limit" | "remaining" | "held" | "reason" | "source" | "shadow"> {
  retry_after_ms?: number;
  reset_at?: string;
  delay_ms?: number;
  in_use?: number;
  limits?: WireDecision[];
  /** The number of the node that allowed the check, if that was another node. */
  owner?: number;
  hold?: string;
  explain?: WireExplanation[];
  response?: WireResponse;
  /** The rules that count by IP address. */
  per_address?: string[];
  /** The rules in whose queues the request waits. */
  delayed?: string[];
  error?: Problem;
  /** The batcher adds the node that has answered. */
  answeredBy?: Endpoint;
}

/** The answer to a waiting caller. */
export interface WireAnswer extends WireDecision {
  /** The hold of the slots, if the caller has asked for two holds. */
  slots_hold?: string;
  /** Whether waiting cannot help. */
  final?: boolean;
  ticket?: string;
  /** How many callers of the line may ask at once. */
  width?: number;
  retry_in_ms?: number;
  pace?: WirePace;
}

/** Says that n more units need at least (n - burst) * unit_ms. */
export interface WirePace {
  unit_ms: number;
  burst?: number;
  /** Whether each call is one unit, whatever it costs. */
  per_call?: boolean;
}

export interface WireBatch extends Timed {
  verdicts?: WireDecision[];
  results?: WireDecision[];
  /** The holds that a renewal has not found. */
  unknown?: string[];
  /** The number of the node that answered. */
  node?: number;
}

/** What middleware sends to its client. Only a denial has `status` and `body`. */
export interface WireResponse {
  headers: Record<string, string>;
  status?: number;
  body?: string;
}

interface WireExplanation extends Omit<RuleExplanation, "routePattern"> {
  route_pattern?: string;
}

interface WireLimitUsage extends Pick<LimitUsage, "rule" | "limit" | "used" | "remaining" | "shared" | "over"> {
  reset_at?: string;
  in_use?: number;
  blocked_until?: string;
  region_share?: number;
}

export interface WireUsage {
  limits?: WireLimitUsage[];
  blocked?: boolean;
  blocked_until?: string;
  exempt?: boolean;
  plan_unknown?: boolean;
}

export interface WireReset {
  rules?: string[];
  unreached_nodes?: string[];
  unreached_regions?: string[];
}

export function decodeDecision(wire: WireDecision, nodeTime: number = wire.nodeTime ?? Date.now()): Decision {
  const resetAt = decodeTime(wire.reset_at);
  return {
    allowed: wire.allowed,
    rule: wire.rule,
    limit: wire.limit,
    remaining: wire.remaining,
    retryAfterMs: wire.retry_after_ms,
    resetAt,
    resetAfterMs: resetAt && Math.max(resetAt.getTime() - nodeTime, 0),
    delayMs: wire.delay_ms,
    held: wire.held,
    inUse: wire.in_use,
    reason: wire.reason,
    source: wire.source,
    limits: wire.limits?.map((limit) => decodeDecision(limit, nodeTime)),
    shadow: wire.shadow,
    explain: wire.explain?.map(decodeExplanation),
  };
}

function decodeExplanation({ route_pattern, ...fields }: WireExplanation): RuleExplanation {
  return { ...fields, routePattern: route_pattern };
}

export function decodeUsage(wire: WireUsage): Usage {
  return {
    limits: (wire.limits ?? []).map(decodeLimitUsage),
    blocked: wire.blocked ?? false,
    blockedUntil: decodeTime(wire.blocked_until),
    exempt: wire.exempt ?? false,
    planUnknown: wire.plan_unknown,
  };
}

function decodeLimitUsage(wire: WireLimitUsage): LimitUsage {
  return {
    rule: wire.rule,
    limit: wire.limit,
    used: wire.used,
    remaining: wire.remaining,
    resetAt: decodeTime(wire.reset_at),
    inUse: wire.in_use,
    blockedUntil: decodeTime(wire.blocked_until),
    shared: wire.shared,
    regionShare: wire.region_share,
    over: wire.over,
  };
}

export function decodeQuota(wire: WireUsage): Quota {
  const own = wire.limits?.[0];
  if (own?.reset_at === undefined) {
    throw new RinglimitError("unavailable", "the node has not reported the usage");
  }
  return { used: own.used + (own.over ?? 0), limit: own.limit, remaining: own.remaining, resetAt: new Date(own.reset_at) };
}

export function decodeReset(wire: WireReset): ResetResult {
  return {
    rules: wire.rules ?? [],
    unreachedNodes: wire.unreached_nodes ?? [],
    unreachedRegions: wire.unreached_regions ?? [],
  };
}

function decodeTime(text: string | undefined): Date | undefined {
  return text === undefined ? undefined : new Date(text);
}
