// Converts between this package's types and the JSON of the HTTP API.
import { attributesAsText } from "./attributes.js";
import { invalid, type Problem } from "./errors.js";
import type { Endpoint } from "./transport/endpoint.js";
import type { CheckRequest, Decision, Limit, LimitUsage, ReserveRequest, ResetResult } from "./types.js";
import type { RuleExplanation, Usage } from "./types.js";

export interface MiddlewareCheck extends Partial<ReserveRequest> {
  preflight?: boolean;
}

/** Holds the field `client`. It is a symbol, so that a property of an application's request cannot set the field. */
export const ownKey: unique symbol = Symbol("ownKey");

export interface LabeledLimit extends Limit {
  /** The name that people see. */
  label?: string;
}

/** A request in which a store tells the node what its library knows. */
export interface NamedRequest extends CheckRequest {
  [ownKey]?: string;
  limit?: LabeledLimit;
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
  /** The rules that count by IP address. Nodes of version 0.5.0 send neither this list nor `delayed`. */
  per_address?: string[];
  /** The rules in whose queues the request waits. */
  delayed?: string[];
  error?: Problem;
  /** The batcher adds the node that has answered. */
  answeredBy?: Endpoint;
}

export interface WireBatch extends Timed {
  verdicts?: WireDecision[];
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

interface ExtraFields {
  response?: boolean;
  preflight?: boolean;
  peek?: boolean;
  explain?: boolean;
  estimate?: number;
  ttl_s?: number;
  rule?: string;
  only?: string[];
}

const maxRequestLength = 64 * 1024;

// JSON.stringify writes a surrogate as an escape only if the surrogate is unpaired.
const unpairedSurrogate = /(?<!\\)(?:\\\\)*\\ud[89a-f]/;

// Matches printable ASCII without quotes and backslashes. The test is cheaper than a call of JSON.stringify.
const needsNoEscapes = /^[ !#-[\]-~]*$/;

/** Encodes a request. It refuses input for which a node would reject the whole batch. */
export function encodeRequest(request: Partial<NamedRequest>, extra?: ExtraFields): string {
  let json = "";
  json = appendField(json, "key", request.key);
  json = appendField(json, "client", request[ownKey]);
  json = appendField(json, "route", request.route);
  json = appendField(json, "cost", request.cost);
  json = appendField(json, "tier", request.tier);
  json = appendField(json, "ip", request.ip);
  json = appendField(json, "attributes", request.attributes && attributesAsText(request.attributes));
  json = appendField(json, "secret", request.secret);
  json = appendField(json, "claimed", request.claimed);
  if (extra) {
    for (const [name, value] of Object.entries(extra)) {
      json = appendField(json, name, value);
    }
  }
  if (request.limit) {
    json = appendEncoded(json, "limit", encodeLimit(request.limit));
  }
  json = `{${json}}`;
  if (json.length > maxRequestLength) {
    throw invalid("request", `is too large; at most ${maxRequestLength} bytes are allowed`);
  }
  return json;
}

function appendField(json: string, name: string, value: unknown): string {
  return value === undefined || value === false ? json : appendEncoded(json, name, encodeValue(name, value));
}

function appendEncoded(json: string, name: string, encoded: string): string {
  return json === "" ? `"${name}":${encoded}` : `${json},"${name}":${encoded}`;
}

function encodeValue(name: string, value: unknown): string {
  switch (typeof value) {
    case "boolean":
      return String(value);
    case "number":
      if (!Number.isFinite(value)) {
        throw invalid(name, `is ${value}; it must be an integer`); // JSON would make it null, which means the default
      }
      return String(value);
    case "string":
      return needsNoEscapes.test(value) ? `"${value}"` : stringify(value);
    case "object":
      return stringify(value);
    default:
      throw invalid(name, `must not be a ${typeof value}`);
  }
}

function stringify(value: unknown): string {
  const json = JSON.stringify(value);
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
    const { onFailure, nominalLimit, ...fields } = limit;
    json = stringify({ ...fields, on_failure: onFailure, nominal_limit: nominalLimit });
    if (Object.isFrozen(limit)) {
      encodedLimits.set(limit, json);
    }
  }
  return json;
}

/** Removes `nominal_limit` from an encoded request, where it is always the last field. */
export function withoutNominalLimit(json: string): string {
  return json.replace(/,"nominal_limit":\d+}}$/, "}}");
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
