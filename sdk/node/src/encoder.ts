import { allowanceOf, costOf, isGiven, maxAmount, unitsOf } from "./amounts.js";
import { attributesAsText } from "./attributes.js";
import { invalid } from "./errors.js";
import { directKey } from "./key.js";
import { missingNamespace, ownPrefix } from "./namespace.js";
import { booleanOption, numberOption } from "./options.js";
import type { Amount, Loose } from "./types.js";
import { type LabeledLimit, type MiddlewareCheck, type NamedRequest, ownKey, readable, unverifiedIp } from "./wire.js";

interface ExtraFields {
  response?: boolean;
  preflight?: boolean;
  literal?: boolean;
  peek?: boolean;
  explain?: boolean;
  estimate?: Amount;
  ttl_s?: number;
  rule?: string;
  only?: string[];
}

const maxRequestLength = 64 * 1024;
const maxBurst = maxAmount - 1;

// JSON.stringify writes a surrogate as an escape only if the surrogate is unpaired.
const unpairedSurrogate = /(?<!\\)(?:\\\\)*\\ud[89a-f]/;

// Matches printable ASCII without quotes and backslashes. The test is cheaper than a call of JSON.stringify.
const needsNoEscapes = /^[ !#-[\]-~]*$/;

/** Writes requests as the JSON of the HTTP API. */
export class Encoder {
  readonly #namePrefix: string | undefined;
  // A store sends the same frozen limit with every check.
  readonly #frozenLimits = new WeakMap<object, string>();

  constructor(namePrefix: string | undefined) {
    this.#namePrefix = namePrefix;
  }

  /** Encodes a request. It refuses input for which a node would reject the whole batch. */
  encode(request: Partial<NamedRequest> & MiddlewareCheck, extra?: ExtraFields): string {
    // A node that is too old refuses this field. Without it, such a node would count differently.
    let json = request[readable] ? '"readable":true' : '"readable":false';
    json = appendField(json, "key", directKey(request.key));
    json = appendField(json, "client", request[ownKey]);
    json = appendField(json, "route", request.route);
    json = appendField(json, "cost", isGiven(request.cost) ? costOf("cost", request.cost) : undefined);
    json = appendField(json, "tier", request.tier);
    json = appendField(json, "ip", request.ip);
    json = appendField(json, "unverified_ip", request[unverifiedIp]);
    json = appendField(json, "attributes", request.attributes && attributesAsText(request.attributes));
    json = appendField(json, "secret", request.secret);
    json = appendField(json, "claimed", request.claimed);
    if (extra) {
      for (const [name, value] of Object.entries(extra)) {
        json = appendField(json, name, name === "estimate" ? unitsOf(name, value) : value);
      }
    }
    if (request.limit) {
      json = appendEncoded(json, "limit", this.#encodeLimit(request.limit));
    }
    json = `{${json}}`;
    if (json.length > maxRequestLength) {
      throw invalid("request", `is too large; at most ${maxRequestLength} bytes are allowed`);
    }
    return json;
  }

  /** Returns the name by which the cluster knows a limit. A name that is missing or empty stays invalid. */
  fullName(name: string | undefined, namespace?: string): string | undefined {
    return typeof name === "string" && name !== "" ? (ownPrefix(namespace) ?? this.requireNamePrefix()) + name : name;
  }

  /** Throws if the client has no namespace. */
  requireNamePrefix(): string {
    if (this.#namePrefix === undefined) {
      throw missingNamespace();
    }
    return this.#namePrefix;
  }

  #encodeLimit(limit: Loose<LabeledLimit>): string {
    let json = this.#frozenLimits.get(limit);
    if (json === undefined) {
      json = stringify(this.#wireLimitOf(limit));
      if (Object.isFrozen(limit)) {
        this.#frozenLimits.set(limit, json);
      }
    }
    return json;
  }

  #wireLimitOf({ namespace, shadow, onFailure, nominalLimit, billingDay, ...fields }: Loose<LabeledLimit>): object {
    return {
      ...fields,
      shadow: booleanOption("limit.shadow", shadow),
      name: this.fullName(fields.name, namespace),
      label: this.fullName(fields.label, namespace),
      limit: allowanceOf("limit.limit", fields.limit),
      burst: burstOf(fields.burst),
      estimate: unitsOf("limit.estimate", fields.estimate),
      on_failure: onFailure,
      billing_day: billingDayOf(billingDay),
      nominal_limit: isGiven(nominalLimit) ? allowanceOf("limit.nominal_limit", nominalLimit) : undefined,
    };
  }
}

function burstOf(burst: unknown): number | undefined {
  return isGiven(burst) ? Math.min(allowanceOf("limit.burst", burst), maxBurst) : undefined;
}

function billingDayOf(value: unknown): number | undefined {
  const day = numberOption("limit.billing_day", value);
  if (day !== undefined && !Number.isFinite(day)) {
    throw invalid("limit.billing_day", `is ${day}; it must be a day of the month`); // JSON would make it null
  }
  return day;
}

function appendField(json: string, name: string, value: unknown): string {
  return value === undefined || value === false ? json : appendEncoded(json, name, encodeValue(name, value));
}

function appendEncoded(json: string, name: string, encoded: string): string {
  return `${json},"${name}":${encoded}`;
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
