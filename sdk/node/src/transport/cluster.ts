import { type ErrorCode, errorOfProblem, invalid, isUnknownPath, type Problem, RinglimitError } from "../errors.js";
import { performance } from "../real-time.js";
import type { Timed } from "../wire.js";
import { LoopClock } from "./clock.js";
import { Timeout } from "./connection.js";
import { type Credentials, Endpoint, overdueShare } from "./endpoint.js";
import { Liveness } from "./liveness.js";
import { nodeTimeOf } from "./node-time.js";
import { Owners } from "./owners.js";
import type { Response } from "./response.js";

export interface Call {
  path: string;
  body: string;
  /** When to give up, on the cluster's clock. */
  deadline: number;
  /** Whether the call is safe to repeat after it may have taken effect. */
  idempotent: boolean;
  /** How long the node may keep the call on purpose, without looking slow. */
  openMs?: number;
  /** Closes the call's connection. */
  signal?: AbortSignal;
  /** The node to try first, provided that it answers promptly. */
  preferred?: Endpoint;
  /** The node to try first even if it is slow, provided that it is healthy. */
  first?: Endpoint;
  /** The nodes that have already failed this call. Cluster.post adds each node that it tries. */
  tried: Endpoint[];
  /** Why those nodes have failed the call. */
  failures: string[];
  /** Whether a node has shed the call, or this process lacked the resources to send it. */
  overloaded?: boolean;
  /** Whether the call or one of its attempts has run out of time. */
  timedOut?: boolean;
}

/** Sends each call to one of the nodes, and fails over to the other nodes when that is safe. */
export class Cluster {
  readonly clock: LoopClock;
  /** Undefined if there is only one address to choose from. */
  readonly owners: Owners | undefined;

  readonly #liveness: Liveness;
  readonly #timeoutMs: number;
  readonly #endpoints: Endpoint[];
  #turn = 0;

  constructor(addresses: readonly string[], credentials: Credentials, timeoutMs: number) {
    if (addresses.length === 0) {
      throw invalid("addresses", "is empty; list at least one node");
    }
    this.clock = new LoopClock(timeoutMs);
    this.#liveness = new Liveness(timeoutMs);
    this.#timeoutMs = timeoutMs;
    const timing = { timeoutMs, clock: this.clock, liveness: this.#liveness, alone: addresses.length === 1 };
    this.#endpoints = addresses.map((address) => new Endpoint(address, credentials, timing));
    this.owners = addresses.length > 1 ? new Owners(this.#endpoints) : undefined;
  }

  /** Returns the parsed body of the response, with the time on the node's clock. */
  async post<Body>(call: Call): Promise<Body> {
    const { failures, openMs = 0 } = call;
    let mayHaveCounted = false;
    let refusal: RinglimitError | undefined;
    for (;;) {
      const leftMs = call.deadline - this.clock.now();
      if (leftMs <= 0) {
        call.timedOut = true;
        throw this.#errorOf(call, "timeout", ["the deadline passed", ...failures], mayHaveCounted);
      }
      const endpoint = this.#choose(call);
      if (!endpoint && call.timedOut && !this.isOutage()) {
        await this.#waitForProbes(leftMs);
      }
      if (!endpoint && refusal && !mayHaveCounted && !this.#isOverloaded(call)) {
        throw refusal;
      }
      if (!endpoint) {
        throw this.#errorOf(call, "unavailable", ["no node is available", ...failures], mayHaveCounted);
      }
      const shareMs = Math.min(leftMs, this.#timeoutMs) / (this.#endpoints.length - call.tried.length); // leaves time for the other nodes
      call.tried.push(endpoint);
      const startedAt = performance.now();
      const overdue = this.clock.after(openMs + this.#timeoutMs * overdueShare, () => suspect(endpoint, call));
      try {
        const response = await endpoint.post(call.path, call.body, call.idempotent ? shareMs : leftMs, shareMs, call.signal);
        if (response.overloaded) {
          this.noteOverload(call);
        }
        const body = bodyOf(response) as Body & Timed;
        body.nodeTime = nodeTimeOf(response.date, Date.now(), performance.now() - startedAt);
        return body;
      } catch (error) {
        call.signal?.throwIfAborted();
        if (error instanceof RinglimitError && error.nodeStatus === 401) {
          refusal = error; // another node may know the token, for example while tokens are rotated
          failures.push(`${endpoint.address}: ${error.message}`);
          continue;
        }
        if (!(error instanceof RinglimitError) || error.code === "invalid" || error.code === "rejected") {
          throw error;
        }
        this.#noteFailure(call, endpoint, error, performance.now() - startedAt - openMs);
        failures.push(`${endpoint.address}: ${error.message}`);
        if (isUnknownPath(error)) {
          refusal = new RinglimitError("unavailable", failures.join("; "), { status: 404 }); // waiting would not help
        }
        mayHaveCounted ||= error.mayHaveCounted;
        if (mayHaveCounted && !call.idempotent) {
          throw this.#errorOf(call, error.code, failures, mayHaveCounted);
        }
      } finally {
        this.clock.cancel(overdue);
      }
    }
  }

  noteCrowd(): void {
    this.#liveness.noteCrowd(performance.now());
  }

  noteOverload(call: Call): void {
    call.overloaded = true;
    this.#liveness.noteOverload(performance.now());
  }

  /** Reports whether calls that time out now do so because a node is down. Otherwise the cause is overload. */
  isOutage(): boolean {
    return this.#liveness.isOutage(performance.now());
  }

  close(): void {
    for (const endpoint of this.#endpoints) {
      endpoint.close();
    }
  }

  /** A node that is only busy keeps its connections and its share of the calls. */
  #noteFailure(call: Call, endpoint: Endpoint, error: RinglimitError, elapsedMs: number): void {
    // A node closes a connection on which a blocked event loop has sent nothing, so a late error is a timeout too.
    const timedOut = error instanceof Timeout || elapsedMs > this.#timeoutMs;
    if (error.overloaded) {
      this.noteOverload(call);
    } else if (timedOut) {
      suspect(endpoint, call);
      call.timedOut = true;
    } else if (!call.idempotent || error.nodeStatus !== 503) {
      // Every node answers a settle with 503 while the hold's node is silent, so that says nothing about this node.
      endpoint.avoid();
    }
  }

  /** A call can run out of nodes before the probe has shown whether its timeout was an outage. */
  #waitForProbes(maxMs: number): Promise<void> {
    const probes = this.#endpoints.flatMap((endpoint) => endpoint.livenessProbe ?? []);
    return new Promise((resolve) => {
      const alarm = this.clock.after(maxMs, resolve);
      void Promise.all(probes).then(() => {
        this.clock.cancel(alarm);
        resolve();
      });
    });
  }

  #isOverloaded({ overloaded = false, timedOut = false }: Call): boolean {
    return overloaded || (timedOut && !this.isOutage());
  }

  #errorOf(call: Call, code: ErrorCode, reasons: string[], mayHaveCounted: boolean): RinglimitError {
    return new RinglimitError(code, reasons.join("; "), { mayHaveCounted, overloaded: this.#isOverloaded(call) });
  }

  /** Returns the best node that has not been tried. Nodes that are equally good take turns. */
  #choose({ tried, preferred, first }: Call): Endpoint | undefined {
    if (tried.length === 0 && first?.healthy) {
      return first;
    }
    const count = this.#endpoints.length;
    this.#turn = (this.#turn + 1) % count;
    let best: Endpoint | undefined;
    for (let i = 0; i < count; i++) {
      const endpoint = this.#endpoints[(this.#turn + i) % count];
      if (!endpoint || tried.includes(endpoint)) {
        continue;
      }
      if (!endpoint.healthy) {
        endpoint.probe();
      }
      if (!best || isBetter(endpoint, best)) {
        best = endpoint;
      }
    }
    return tried.length === 0 && preferred?.isPrompt() ? preferred : best;
  }
}

/** Only a call's first slow node counts. Otherwise failing over from busy nodes to a hung one would fail open. */
function suspect(endpoint: Endpoint, call: Call): void {
  if (!call.timedOut && !call.overloaded) {
    endpoint.suspect();
  }
}

function isBetter(a: Endpoint, b: Endpoint): boolean {
  return a.healthy === b.healthy ? a.running < b.running : a.healthy;
}

function bodyOf({ status, body, overloaded }: Response): unknown {
  const json = parseObject(body);
  if (status === 200 && json) {
    return json;
  }
  if (overloaded) {
    throw new RinglimitError("unavailable", "the node is overloaded", { status, overloaded });
  }
  const problem = json as Partial<Problem> | undefined;
  if (problem?.status === status) {
    if (status === 404 && !problem.field) {
      const advice = "check that this is the node's HTTP port, and upgrade the servers before their clients";
      throw new RinglimitError("unavailable", `the path does not exist; ${advice}`, { status });
    }
    throw errorOfProblem({ ...problem, status });
  }
  // A proxy may have written this response after it passed the call on.
  throw new RinglimitError("lost", `the response with status ${status} is not from ringlimit`, {
    mayHaveCounted: true,
  });
}

function parseObject(text: string): object | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
