import type { ConnectionOptions } from "node:tls";
import { Batcher, checksRoute, reservesRoute } from "./batcher.js";
import { Encoder } from "./encoder.js";
import { asError, clientClosed, invalid, overloadRetryMs, RinglimitError } from "./errors.js";
import { Group } from "./group.js";
import { DeniedError, Hold, type Reservation, ttlSecondsOf } from "./hold.js";
import { HoldBatches } from "./hold-batches.js";
import { namespacePrefix } from "./namespace.js";
import { booleanOption, functionOption, isUnset, listOption, numberOption, parseBoolean } from "./options.js";
import { sleep } from "./real-time.js";
import { type Refund, Refunds } from "./refunds.js";
import { isShadow } from "./shadow.js";
import { Cluster } from "./transport/cluster.js";
import type { Endpoint } from "./transport/endpoint.js";
import { Turns } from "./turns.js";
import type { CheckRequest, Decision, ExplainableRequest, Limit, Loose, ReserveRequest } from "./types.js";
import type { AccountRequest, Quota, QuotaRequest, ResetRequest, ResetResult, Usage } from "./types.js";
import { Asker } from "./wait/asker.js";
import type { WaitOptions } from "./wait/caller.js";
import { Waiter } from "./wait/waiter.js";
import { wishOf } from "./wait/wish.js";
import { throttledWarning } from "./warning.js";
import { decodeDecision, decodeQuota, decodeReset, decodeUsage } from "./wire.js";
import type { MiddlewareCheck, NamedRequest, WireDecision, WireReset, WireResponse, WireUsage } from "./wire.js";

/** Numbers, booleans and lists may also be strings, as they are in environment variables. */
export interface ClientOptions {
  /**
   * The HTTP addresses of the nodes, such as `10.0.0.1:7700` or `https://ringlimit.internal:7700`. The default port is
   * 7700, unless the address is a URL. Listing every node saves a hop.
   */
  addresses: readonly string[] | string;
  /**
   * The name of your service, which limits in code and stores need. The limit `api` of the namespace `shop` is called
   * `shop:api`, and with `none` it is called `api`. The variable RINGLIMIT_NAMESPACE replaces this option.
   */
  namespace?: string;
  /** The deadline for each call, including failover. The default is 1,000. A busy event loop or a burst extends it. */
  timeoutMs?: number | string;
  /** Whether to allow a request if the cluster is down, except during overload. A store has its own option. */
  failOpen?: boolean | string;
  /**
   * Receives each failure that is not thrown. It must not throw, because it also runs in the background. By default,
   * failures become process warnings, at most one every 10 seconds.
   */
  onError?: (error: Error) => void;
  /** The authentication token, if the nodes require one. */
  token?: string;
  /** Turns on TLS. The options are those of `tls.connect`, such as `ca`, `cert` and `key`. */
  tls?: ConnectionOptions | boolean | string;
}

/** A decision for middleware. It has no `response` if the call failed. */
export interface MiddlewareDecision extends Pick<Reservation, "allowed" | "delayMs" | "hold" | "error"> {
  response?: WireResponse;
  /** Whether the decision is that of a rule that counts by IP address. */
  byAddressRule?: boolean;
  /** Whether the hold has more than one unit of any limit, which suggests that the handler reports a cost. */
  awaitsCost?: boolean;
  refund?: Refund;
}

/** Marks the request of a store. The client's `failOpen` does not apply, because the store has its own option. */
export const fromStore: unique symbol = Symbol("fromStore");

const maxTimeoutMs = 2 ** 31 - 1; // the longest timer

/** A client for a ringlimit cluster. It batches concurrent checks, so share one client across your program. */
export class Client {
  readonly #encoder: Encoder;
  readonly #refunds: Refunds;
  readonly #cluster: Cluster;
  readonly #checks: Batcher;
  readonly #reserves: Batcher;
  readonly #holdBatches: HoldBatches;
  readonly #turns = new Map<string, Turns>();
  readonly #timeoutMs: number;
  readonly #failOpen: boolean;
  readonly #onError: (error: Error) => void;
  readonly #waiter: Waiter;
  #closed = false;
  #failedOpen = 0;

  constructor(options: ClientOptions) {
    this.#timeoutMs = numberOption("timeoutMs", options.timeoutMs) ?? 1000;
    if (!(this.#timeoutMs > 0 && this.#timeoutMs <= maxTimeoutMs)) {
      throw invalid("timeoutMs", `is ${this.#timeoutMs}; it must be from 1 to ${maxTimeoutMs}`);
    }
    this.#failOpen = booleanOption("failOpen", options.failOpen) ?? false;
    this.#onError = functionOption("onError", options.onError) ?? throttledWarning();
    const credentials = { token: options.token ?? undefined, tls: tlsOption(options.tls) };
    const addresses = listOption("addresses", options.addresses);
    this.#cluster = new Cluster(addresses, credentials, this.#timeoutMs);
    this.#checks = new Batcher(this.#cluster, checksRoute);
    this.#reserves = new Batcher(this.#cluster, reservesRoute);
    this.#holdBatches = new HoldBatches(this.#cluster, this.#timeoutMs);
    this.#encoder = new Encoder(namespacePrefix(options.namespace));
    const forOpenRequests = new Cluster(addresses, credentials, this.#timeoutMs);
    this.#waiter = new Waiter({
      asker: new Asker(this.#cluster, forOpenRequests, this.#timeoutMs, this.#failOpen),
      timeoutMs: this.#timeoutMs,
      holdCalls: this.#holdBatches,
      decideAfter: (error, request) => this.#decideAfter(error, request),
      report: this.report,
    });
    this.#refunds = new Refunds(this.#encoder, this.#turnsOf("/v1/refund"));
  }

  /** How many requests the `failOpen` of the client or a store has allowed without a decision from the cluster. */
  get failedOpen(): number {
    return this.#failedOpen;
  }

  /**
   * Decides whether a request is allowed, and if so counts its cost. It throws only if the request is invalid. After
   * any other failure, the decision has an `error`, and `failOpen` decides unless the cause is overload.
   * With a shadow limit, it never throws, and only a ban denies the request.
   */
  check(request: Loose<ExplainableRequest>): Promise<Decision> {
    return this.#check(request, false);
  }

  /** Like `check`, but counts nothing. */
  peek(request: Loose<ExplainableRequest>): Promise<Decision> {
    return this.#check(request, true);
  }

  /**
   * Like `check`, but waits in line until the request is allowed and any delay has passed. It throws a DeniedError as
   * soon as waiting cannot help, so the request may always go ahead if it returns. For a concurrency limit, use `withHold`.
   */
  async wait(request: Loose<CheckRequest>, options: WaitOptions = {}): Promise<Decision> {
    const decision = await this.#wait(request, false, options);
    if (!decision.allowed) {
      throw new DeniedError(decision);
    }
    return decision;
  }

  /** Returns a group of limits. Its calls wait until they fit into all of the limits, and then take them at once. */
  group(...limits: Loose<Limit>[]): Group {
    const pause = (body: string) => this.#post("/v1/pause", body, true);
    return new Group(limits, { encoder: this.#encoder, waiter: this.#waiter, pause, report: this.report });
  }

  /** Gives `cost` units back. Do not repeat a refund whose error has `mayHaveCounted`. */
  async refund(request: Loose<CheckRequest>): Promise<Decision> {
    return decodeDecision(await this.#post<WireDecision>("/v1/refund", this.#encoder.encode(request), false));
  }

  /** Gives a client or an account its whole quota back. */
  async reset(request: Loose<ResetRequest> | (AccountRequest & { rule?: string })): Promise<ResetResult> {
    refuseNullishKey(request);
    const namesItsLimit = "limit" in request && request.rule === request.limit?.name;
    const extra = { rule: namesItsLimit ? this.#encoder.fullName(request.rule, request.limit?.namespace) : request.rule };
    return decodeReset(await this.#post<WireReset>("/v1/reset", this.#encoder.encode(request, extra), true));
  }

  /** Reports how much of each limit a client or an account has used. */
  async usage(request: Loose<CheckRequest> | AccountRequest): Promise<Usage> {
    refuseNullishKey(request);
    return decodeUsage(await this.#post<WireUsage>("/v1/usage", this.#encoder.encode(request), true));
  }

  /**
   * Reports how much of one limit in code a client has used, and counts nothing. It throws if the owner of the counter
   * does not answer, whatever `failOpen` says.
   */
  async quota(request: Loose<QuotaRequest>): Promise<Quota> {
    const limit: unknown = request.limit; // JavaScript may leave it out
    if (!limit) {
      throw invalid("limit", "is missing; for the limits in the rules, call usage");
    }
    return decodeQuota(await this.#post<WireUsage>("/v1/usage", this.#encoder.encode(request, { literal: true }), true));
  }

  /**
   * Like `check`, but reserves the quota until you settle the hold or the hold expires. Call `hold.settle` or
   * `hold.renew` within `ttlSeconds`.
   *
   * With `maxWaitMs`, it waits in line as `wait` does, and returns a denial if waiting cannot help. The hold is then
   * renewed until you settle it, so a hold that you never settle keeps its slot until the process ends.
   */
  async reserve(request: Loose<ReserveRequest>, options: WaitOptions = {}): Promise<Reservation> {
    options.signal?.throwIfAborted();
    if (isUnset(options.maxWaitMs)) {
      return this.#reserve(request);
    }
    return this.#wait(request, true, options);
  }

  /**
   * Reserves quota, waits for any delay, and calls `work`. The hold is renewed until `work` returns or throws, and is
   * then settled with the `cost` that `work` has set. A denial throws a DeniedError. With `maxWaitMs`, it first waits in
   * line for a free slot or for quota. A failure to settle the hold goes to `onError`.
   */
  async withHold<Result>(
    request: Loose<ReserveRequest>,
    work: (hold: Pick<Hold, "cost">) => Result | Promise<Result>,
    options: WaitOptions = {},
  ): Promise<Result> {
    const { hold, ...decision } = await this.reserve(request, options);
    if (!decision.allowed) {
      throw new DeniedError(decision);
    }
    hold?.keepAlive(this.report);
    try {
      if (decision.delayMs) {
        await sleep(decision.delayMs);
      }
      return await work(hold ?? { cost: undefined });
    } finally {
      await hold?.settle().catch(this.report);
    }
  }

  /** For this package's middleware only. It holds what the rules require, and asks the node for the response. */
  async decideForMiddleware(request: MiddlewareCheck): Promise<MiddlewareDecision> {
    try {
      const ttlSeconds = ttlSecondsOf(request.ttlSeconds);
      const { estimate, preflight } = request;
      const json = this.#encoder.encode(request, { response: true, ttl_s: ttlSeconds, estimate, preflight });
      const wire = await this.#checks.send(json, this.#deadline(), request);
      const hold = this.#holdOf(wire, ttlSeconds);
      const refund = this.#refunds.prepare(request, wire, (body) => this.#postRefund(body, wire.answeredBy));
      const byAddressRule = wire.per_address?.includes(wire.rule ?? "");
      const awaitsCost = hold && (wire.limits ?? [wire]).some(({ held = 0 }) => held > 1);
      const { allowed, response } = wire;
      return { allowed, delayMs: wire.delay_ms, response, hold, byAddressRule, awaitsCost, refund };
    } catch (error) {
      return this.#decideAfter(error, request);
    }
  }

  /** For this package's stores only. It throws if the client has no namespace. */
  requireNamespace(): void {
    this.#encoder.requireNamePrefix();
  }

  /** For this package's stores only. It counts a request that a store's `failOpen` has allowed. */
  countFailedOpen(): void {
    this.#failedOpen++;
  }

  /** Passes a failure to `onError`. It is for background work, which has no caller to throw to. */
  readonly report = (error: unknown): void => {
    this.#onError(asError(error));
  };

  /**
   * Lets running calls finish, ends every wait with a `closed` error, and closes the connections. You can still renew
   * and settle holds. Idle connections never keep the process alive.
   */
  close(): void {
    this.#closed = true;
    this.#waiter.close();
    this.#cluster.close();
  }

  async #check(request: Loose<ExplainableRequest>, peek: boolean): Promise<Decision> {
    const { explain } = request;
    try {
      const extra = peek || explain ? { peek, explain } : undefined;
      const deadline = this.#deadline();
      const json = this.#encoder.encode(request, extra);
      // A node limits the explanations in a batch, and may refuse the whole batch because of an explanation.
      const call = explain ? this.#post<WireDecision>("/v1/check", json, false) : this.#checks.send(json, deadline, request);
      return decodeDecision(await call);
    } catch (error) {
      return this.#decideAfter(error, request);
    }
  }

  async #reserve(request: Loose<ReserveRequest>): Promise<Reservation> {
    try {
      const ttlSeconds = ttlSecondsOf(request.ttlSeconds);
      const body = this.#encoder.encode(request, { estimate: request.estimate, ttl_s: ttlSeconds });
      const wire = await this.#reserves.send(body, this.#deadline());
      return { ...decodeDecision(wire), hold: this.#holdOf(wire, ttlSeconds) };
    } catch (error) {
      return this.#decideAfter(error, request);
    }
  }

  async #wait(request: Loose<ReserveRequest>, holds: boolean, options: WaitOptions): Promise<Reservation> {
    try {
      return await this.#waiter.wait(wishOf(this.#encoder, request, holds), options);
    } catch (error) {
      if (!isShadow(request)) {
        throw error;
      }
      return this.#decideAfter(error, request);
    }
  }

  async #post<Body>(path: string, body: string, idempotent: boolean): Promise<Body> {
    this.#requireOpen();
    return this.#turnsOf(path).run((deadline) => this.#cluster.post({ path, body, deadline, idempotent, tried: [], failures: [] }));
  }

  /** Each path has its own turns, so that a burst of refunds delays no other kind of call. */
  #turnsOf(path: string): Turns {
    const turns = this.#turns.get(path) ?? new Turns(this.#cluster.clock, this.#timeoutMs);
    this.#turns.set(path, turns);
    return turns;
  }

  #holdOf({ hold }: WireDecision, ttlSeconds: number): Hold | undefined {
    return hold ? new Hold(hold, ttlSeconds, this.#holdBatches, this.report) : undefined;
  }

  /** Goes to the node that has allowed the request, because no other node can refund it during an outage. */
  #postRefund(body: string, first: Endpoint | undefined): Promise<unknown> {
    const deadline = this.#cluster.clock.now() + this.#timeoutMs;
    return this.#cluster.post({ path: "/v1/refund", body, deadline, idempotent: false, first, tried: [], failures: [] });
  }

  /** Returns the deadline for a new call, or throws if the client takes no more calls. */
  #deadline(): number {
    this.#requireOpen();
    return this.#cluster.clock.now() + this.#timeoutMs;
  }

  #requireOpen(): void {
    if (this.#closed) {
      throw clientClosed();
    }
  }

  #decideAfter(error: unknown, request: Partial<NamedRequest>): Decision {
    if (error instanceof RinglimitError && isShadow(request)) {
      this.report(error);
      return { allowed: true, error };
    }
    // An invalid request must never fail open, because an end user may be able to cause it.
    if (!(error instanceof RinglimitError) || error.code === "invalid") {
      throw error;
    }
    this.report(error);
    if (error.overloaded) {
      return { allowed: false, reason: "unavailable", retryAfterMs: overloadRetryMs, error };
    }
    if (!this.#failOpen || fromStore in request) {
      return { allowed: false, reason: "unavailable", error };
    }
    this.#failedOpen++;
    return { allowed: true, error };
  }
}

/** A node would treat such a key as omitted, so a failed lookup of one client could reset its whole account. */
function refuseNullishKey(request: { key?: unknown }): void {
  if ("key" in request && (request.key === undefined || request.key === null)) {
    throw invalid("key", `is ${request.key}; pass a string, or omit the key for a whole account`);
  }
}

function tlsOption(value: unknown): ConnectionOptions | undefined {
  if (value === undefined || value === null) {
    return undefined;
  }
  if (typeof value === "object") {
    const options: ConnectionOptions = value;
    const rejectUnauthorized = booleanOption("tls.rejectUnauthorized", options.rejectUnauthorized);
    return rejectUnauthorized === undefined ? options : { ...options, rejectUnauthorized };
  }
  const enabled = parseBoolean(value);
  if (enabled === undefined) {
    throw invalid("tls", "must be true, false or the options of tls.connect"); // the value may be a private key
  }
  return enabled ? {} : undefined;
}
