import type { Hold } from "../hold.js";
import type { Refund } from "../refunds.js";
import { joinLimits, type LimitLists, limitsIn, withLimits } from "./limit-lists.js";
import { waitAtMost } from "./wait-at-most.js";

type Headers = Record<string, string>;

/** Whom a middleware counts. */
export interface Subject {
  key?: string;
  /** The middleware, or the rule that has denied the request, counts every request by its IP address. */
  perAddress?: boolean;
  /** The application gives the middleware its keys. */
  namesUsers?: boolean;
  /** The middleware limits users, but has found none, as after a failed login. */
  anonymous?: boolean;
}

/** What a middleware has taken for a request that it has allowed. */
export interface Layer {
  subject: Subject;
  /** The headers that the middleware's caller has received. A caller may set them only after its handler has run. */
  headers: Headers;
  /** The quota that the headers stand for, even if the application has chosen not to send it. */
  remaining: number;
  /** The limits of this and all outer middlewares. The outermost has them only in its headers. */
  limits?: LimitLists;
  hold: Hold | undefined;
  refund: Refund | undefined;
  onError: (error: unknown) => void;
}

/** Where a framework keeps the headers that have been set so far. */
export interface HeaderStore {
  removeHeader(name: string): unknown;
}

// A denial waits this long for its refunds, so that the client's next request finds the quota.
const maxRefundWaitMs = 100;

// An application may load both the CommonJS and the ES module build, which share no variables.
const layersKey: unique symbol = Symbol.for("ringlimit.layers");

/** The middlewares that have allowed one request so far. */
export class Nesting {
  readonly #layers: Layer[];
  readonly #store: HeaderStore | undefined;

  /** `store` is undefined if the headers have been sent, or if there is no response yet. */
  constructor(request: object & { [layersKey]?: Layer[] }, store: HeaderStore | undefined) {
    request[layersKey] ??= [];
    this.#layers = request[layersKey];
    this.#store = store;
  }

  get hasHold(): boolean {
    return this.#layers.some(({ hold }) => hold);
  }

  /** Adds a middleware that has allowed the request. All layers get the same headers. */
  allow(layer: Layer): void {
    const outer = this.#layers.at(-1);
    if (outer) {
      const strictest = outer.remaining < layer.remaining ? outer : layer;
      layer.limits = joinLimits(outer.limits ?? limitsIn(outer.headers), limitsIn(layer.headers));
      layer.remaining = strictest.remaining;
      replace(layer.headers, withLimits(strictest.headers, layer.limits));
      this.#replaceOuterHeaders(layer);
    }
    this.#layers.push(layer);
  }

  /** Releases all holds, and refunds the layers that have the same key as the denial. It never rejects. */
  async deny(denied: Subject): Promise<void> {
    this.#replaceOuterHeaders({ headers: {}, remaining: Infinity });
    const calls = this.#layers.splice(0).flatMap((layer) => undo(layer, denied));
    if (calls.length > 0) {
      await waitAtMost(Promise.allSettled(calls), maxRefundWaitMs);
    }
  }

  /** Removes the middleware that has received these headers, so that no later denial refunds a request that it has served. */
  leave(headers: Headers): void {
    const index = this.#layers.findIndex((layer) => layer.headers === headers);
    if (index >= 0) {
      this.#layers.splice(index, 1);
    }
  }

  #replaceOuterHeaders({ headers, remaining }: Pick<Layer, "headers" | "remaining">): void {
    for (const layer of this.#layers) {
      for (const name of Object.keys(layer.headers)) {
        this.#store?.removeHeader(name);
      }
      replace(layer.headers, headers);
      layer.remaining = remaining;
    }
  }
}

function undo({ subject, hold, refund, onError }: Layer, denied: Subject): Promise<void>[] {
  const calls: Promise<void>[] = [];
  if (hold) {
    hold.cost ??= 0; // if this call fails, the end of the response settles the hold again
    calls.push(hold.settle().catch(onError));
  }
  if (refund && isRefunded(subject, denied)) {
    calls.push(refund(denied.perAddress === true).catch(onError));
  }
  return calls;
}

/** An outer limit protects the authentication, even if the limit behind it falls back to the same key. */
function isRefunded(outer: Subject, denied: Subject): boolean {
  if (denied.anonymous && !outer.namesUsers) {
    return false;
  }
  return outer.key === denied.key && (denied.perAddress === true || !outer.perAddress);
}

/** Headers without a counter come after those with a counter, and no headers come last. */
export function remainingIn(headers: Headers): number {
  const units = headers["RateLimit-Remaining"];
  if (units !== undefined) {
    return Number(units);
  }
  return "RateLimit-Policy" in headers ? Number.MAX_VALUE : Infinity;
}

function replace(target: Headers, source: Headers): void {
  for (const name of Object.keys(target)) {
    Reflect.deleteProperty(target, name);
  }
  Object.assign(target, source);
}
