import { isIPv6 } from "node:net";
import type { Client } from "../client.js";
import { asError, invalid } from "../errors.js";
import { networkOf } from "../middleware/address.js";
import { booleanOption } from "../options.js";
import { type Count, Counters } from "./counters.js";
import { Denials } from "./denials.js";
import { type Durability, type DurabilityOption, durabilityOption } from "./durability.js";
import { type FailOpenOption, FailurePolicy, requireClient } from "./failure.js";
import { labelOf } from "./label.js";
import { reportDenial } from "./report-denial.js";
import { type Subject, subjectOf } from "./subject.js";
import { Timers } from "./timers.js";
import { claimUnnamed } from "./unnamed.js";

type Callback = (error: Error | null, result?: { current: number; ttl: number }) => void;

/** The plugin's options, or those of one route. */
interface Settings {
  timeWindow?: unknown;
  max?: unknown;
  continueExceeding?: unknown;
  exponentialBackoff?: unknown;
  ban?: number | null;
  groupId?: string;
  ipv6Subnet?: number;
  routeInfo?: { method?: string | string[]; url?: string };
}

export interface Store {
  incr(key: string, callback: Callback, timeWindow: number, max: number): void;
  read(key: string, callback: Callback, timeWindow: number, max: number): void;
  decr(key: string, callback: Callback, timeWindow: number, max: number): void;
  child(settings: object): Store;
}

export interface RinglimitStoreOptions extends FailOpenOption, DurabilityOption {
  /** Keeps the counters of different registrations apart. One of them can use the default, `fastify-rate-limit-`. */
  prefix?: string;
}

/** What the stores of all routes have in common. */
interface Common {
  client: Client;
  failures: FailurePolicy;
  durability: Durability | undefined;
}

const defaultPrefix = "fastify-rate-limit-";

class PrefixedStore implements Store {
  readonly #common: Common;
  readonly #prefix: string;
  readonly #label: string;
  readonly #penalties: Timers | undefined; // for continueExceeding
  readonly #counters: Counters;
  readonly #settings: Settings;
  readonly #denials = new Denials();

  constructor(common: Common, prefix: string, name: string, settings: Settings) {
    const { client, durability } = common;
    const continueExceeding = booleanOption("continueExceeding", settings.continueExceeding);
    const exponentialBackoff = booleanOption("exponentialBackoff", settings.exponentialBackoff);
    // Both options need a count that lasts as long as the penalty, but a counter's end cannot be moved.
    if (exponentialBackoff && !continueExceeding) {
      throw invalid("exponentialBackoff", "is not supported by the ringlimit store; use continueExceeding instead");
    }
    if (continueExceeding && (settings.ban ?? -1) >= 0) {
      throw invalid("ban", "is not supported by the ringlimit store together with continueExceeding");
    }
    this.#common = common;
    this.#prefix = prefix;
    this.#settings = settings;
    const fixedWindow = fixedWindowOf(settings);
    const label = labelOf(client, name, settings.max, fixedWindow);
    this.#label = label;
    this.#counters = new Counters(client, "fastify-rate-limit", { label, windowMs: fixedWindow, durability });
    this.#counters.declareLimit(prefix, settings.max);
    this.#penalties = continueExceeding
      ? new Timers(client, "fastify-rate-limit-penalty", `${label} penalty`)
      : undefined;
  }

  incr(key: string, callback: Callback, first: number, second?: number): void {
    const { timeWindow, max } = limitOf(this.#settings, first, second);
    answer(callback, this.#orFallback(this.#decide(this.#subject(key), timeWindow, max), timeWindow, max));
  }

  read(key: string, callback: Callback, timeWindow: number, max: number): void {
    answer(callback, this.#orFallback(this.#read(this.#subject(key), timeWindow, max), timeWindow, max));
  }

  decr(key: string, callback: Callback, timeWindow: number, max: number): void {
    answer(callback, this.#decrement(this.#subject(key), timeWindow, max));
  }

  child(settings: Settings): Store {
    const { method = "", url = "" } = settings.routeInfo ?? {};
    if (!method && !url) {
      return this.#childWithoutRoute(settings);
    }
    const prefix = `${this.#prefix}${String(method)}${url}-`;
    return new PrefixedStore(this.#common, prefix, `${String(method)} ${url}`, settings);
  }

  /** The plugin gives the limiters of `rateLimit()` and `createRateLimit()` no name, and ignores their `groupId`. */
  #childWithoutRoute(settings: Settings): Store {
    const ownGroupId = settings.groupId === this.#settings.groupId ? undefined : settings.groupId;
    const child = new PrefixedStore(this.#common, `${this.#prefix}${ownGroupId ?? ""}-`, ownGroupId ?? "", settings);
    if (!ownGroupId) {
      claimUnnamed(this, String(fixedWindowOf(settings)), "groupId");
    }
    return child;
  }

  #subject(key: string): Subject {
    return subjectOf(this.#prefix + key, clientOf(key, this.#settings));
  }

  /** A denial's count is just over the limit, because the plugin bans a client that is far over it. */
  #orFallback(count: Promise<Count>, timeWindow: number, max: number): Promise<Count> {
    return count.catch((error: unknown) => this.#common.failures.countAfter(error, timeWindow, max + 1));
  }

  /** The plugin bans a client whose count keeps growing, so every request counts until the ban has begun. */
  async #decide(subject: Subject, timeWindow: number, max: number): Promise<Count> {
    const threshold = max + Math.max(this.#settings.ban ?? 0, 0);
    const denied = this.#denials.repeat(subject.key, threshold);
    if (denied) {
      this.#counters.noteUncounted(subject);
      return denied;
    }
    const count = await this.#increment(subject, timeWindow, max);
    this.#denials.note(subject.key, count, threshold);
    return count;
  }

  async #increment(subject: Subject, timeWindow: number, max: number): Promise<Count> {
    const counting = this.#counters.add(subject, 1, { limit: max, rememberFrom: max, windowMs: timeWindow });
    if (!this.#penalties) {
      return counting;
    }
    const reading = this.#penalties.read(subject);
    const [count] = await Promise.all([counting, Promise.allSettled([reading])]);
    if (count.total <= max && (await reading) === 0) {
      return count;
    }
    try {
      await this.#penalties.move(subject, await reading, timeWindow);
    } catch (error) {
      this.#common.client.report(error); // throwing would let skipOnError allow a request that is over the limit
    }
    if (count.total <= max) {
      await reportDenial(this.#common.client, subject, this.#label);
    }
    return penalized(count, timeWindow, max);
  }

  async #read(subject: Subject, timeWindow: number, max: number): Promise<Count> {
    const reading = this.#counters.read(subject, timeWindow);
    const [count, penaltyMs] = await Promise.all([reading, this.#penalties?.read(subject)]);
    return penaltyMs ? penalized(count, penaltyMs, max) : count;
  }

  async #decrement(subject: Subject, timeWindow: number, max: number): Promise<Count> {
    const count = await this.#counters.undo(subject, timeWindow);
    if (count.total < max) {
      this.#denials.forget(subject.key);
    }
    const penaltyMs = await this.#penalties?.read(subject);
    return penaltyMs ? penalized(count, penaltyMs, max) : count;
  }
}

function fixedWindowOf({ timeWindow }: Settings): number | undefined {
  return typeof timeWindow === "number" ? timeWindow : undefined;
}

/**
 * Returns the client in a key. The plugin appends the route's `groupId`, and names an IPv6 network by its first address.
 * Nodes take such an address for a /64, so any other network needs its length.
 */
function clientOf(key: string, { groupId, ipv6Subnet = 64, routeInfo }: Settings): string {
  const suffix = routeInfo?.url ? groupId : undefined; // without a route, the same ending is a part of the client's name
  const client = suffix && key.endsWith(suffix) ? key.slice(0, -suffix.length) : key;
  if (ipv6Subnet === 64 || ipv6Subnet === 128 || !isIPv6(client) || client.includes("%")) {
    return client;
  }
  return networkOf(client, ipv6Subnet) === client ? `${client}/${ipv6Subnet}` : client;
}

/**
 * Reads the last arguments of `incr`. Since version 10, the plugin passes the window and the maximum. Version 9 passes
 * the maximum and `ban`, and version 8 only the maximum. Their windows are always fixed.
 */
function limitOf(settings: Settings, first: unknown, second: unknown): { timeWindow: number; max: number } {
  const { timeWindow, max, ban } = settings;
  if (typeof timeWindow !== "number") {
    return { timeWindow: Number(first), max: Number(second) }; // the application's functions may return strings
  }
  const secondIsBan = second === ban && second !== max;
  const passesWindow = first === timeWindow && second !== undefined && !secondIsBan;
  return { timeWindow, max: Number(passesWindow ? second : first) };
}

/** A penalty can outlast the counter's window, and the client stays over the limit until the penalty ends. */
function penalized({ total }: Count, leftMs: number, max: number): Count {
  return { total: Math.max(total, max + 1), leftMs };
}

function answer(callback: Callback, count: Promise<Count>): void {
  count.then(
    ({ total, leftMs }) => callback(null, { current: total, ttl: leftMs }),
    (error: unknown) => callback(asError(error)),
  );
}

/** Returns a class for the `store` option of @fastify/rate-limit. */
export function ringlimitStore(
  client: Client,
  { prefix, failOpen, durability }: RinglimitStoreOptions = {},
): new (settings: object) => Store {
  requireClient("client", client);
  const failures = new FailurePolicy(client, failOpen);
  const common = { client, failures, durability: durabilityOption(durability) };
  const name = prefix === defaultPrefix ? "" : (prefix ?? "");
  return class extends PrefixedStore {
    constructor(settings: Settings) {
      super(common, prefix ?? defaultPrefix, name, settings);
      if (prefix === undefined) {
        claimUnnamed(client, `fastify-rate-limit ${fixedWindowOf(settings)}`, "prefix");
      }
    }
  };
}
