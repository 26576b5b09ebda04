// Converts between this package's types and the JSON of the HTTP API.
import { invalid, type Problem } from "./errors.js";
import type { CheckRequest, Decision, Limit, LimitUsage, ResetResult, Usage } from "./types.js";

export interface WireDecision extends Pick<
  Decision,
  "allowed" | "rule" | "limit" | "remaining" | "held" | "reason" | "source" | "shadow"
> {
  retry_after_ms?: number;
  reset_at?: string;
  delay_ms?: number;
  in_use?: number;
  limits?: WireDecision[];
  hold?: string;
  error?: Problem;
}

interface WireLimitUsage extends Pick<LimitUsage, "rule" | "limit" | "used" | "remaining" | "shared"> {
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
}

export interface WireReset {
  rules?: string[];
  unreached_nodes?: string[];
  unreached_regions?: string[];
}

interface ExtraFields {
  peek?: boolean;
  estimate?: number;
  ttl_s?: number;
  rule?: string;
}

const maxRequestLength = 64 * 1024;

// JSON.stringify writes a surrogate as an escape only if the surrogate is unpaired.
const unpairedSurrogate = /(?<!\\)(?:\\\\)*\\ud[89a-f]/;

/** Encodes a request. It refuses input for which a node would reject the whole batch. */
export function encodeRequest(request: CheckRequest, extra?: ExtraFields): string {
  const { key, route, cost, tier, ip, attributes, secret, claimed } = request;
  let json = JSON.stringify({ key, route, cost, tier, ip, attributes, secret, claimed, ...extra });
  if (request.limit && json !== "{}") {
    json = `${json.slice(0, -1)},"limit":${encodeLimit(request.limit)}}`;
  }
  if (json.length > maxRequestLength) {
    throw invalid("request", `is too large; at most ${maxRequestLength} bytes are allowed`);
  }
  if (json.includes("\\ud") && unpairedSurrogate.test(json)) {
    throw invalid("request", "contains a string that is not valid Unicode");
  }
  return json;
}

// A store sends the same frozen limit with every check.
const encodedLimits = new WeakMap<Limit, string>();

function encodeLimit(limit: Limit): string {
  let json = encodedLimits.get(limit);
  if (json === undefined) {
    const { onFailure, ...fields } = limit;
    json = JSON.stringify({ ...fields, on_failure: onFailure });
    if (Object.isFrozen(limit)) {
      encodedLimits.set(limit, json);
    }
  }
  return json;
}

export function decodeDecision(wire: WireDecision): Decision {
  return {
    allowed: wire.allowed,
    rule: wire.rule,
    limit: wire.limit,
    remaining: wire.remaining,
    retryAfterMs: wire.retry_after_ms,
    resetAt: decodeTime(wire.reset_at),
    delayMs: wire.delay_ms,
    held: wire.held,
    inUse: wire.in_use,
    reason: wire.reason,
    source: wire.source,
    limits: wire.limits?.map(decodeDecision),
    shadow: wire.shadow,
  };
}

export function decodeUsage(wire: WireUsage): Usage {
  return {
    limits: (wire.limits ?? []).map(decodeLimitUsage),
    blocked: wire.blocked ?? false,
    blockedUntil: decodeTime(wire.blocked_until),
    exempt: wire.exempt ?? false,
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
  };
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
