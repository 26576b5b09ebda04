import { errorOfProblem, invalid, type Problem, RinglimitError } from "../errors.js";
import { type Credentials, Endpoint } from "./endpoint.js";
import type { Response } from "./response.js";

export interface Call {
  path: string;
  body: string;
  /** When to give up, on the clock of performance.now. */
  deadline: number;
  /** Whether the call is safe to repeat after it may have taken effect. */
  idempotent: boolean;
  /** The nodes that have already failed this call. Cluster.post adds each node that it tries. */
  tried: Endpoint[];
  /** Why those nodes have failed the call. */
  failures: string[];
}

/** Sends each call to one of the nodes, and fails over to the other nodes when that is safe. */
export class Cluster {
  readonly #endpoints: Endpoint[];
  #turn = 0;

  constructor(addresses: readonly string[], credentials: Credentials) {
    if (addresses.length === 0) {
      throw invalid("addresses", "is empty; list at least one node");
    }
    this.#endpoints = addresses.map((address) => new Endpoint(address, credentials));
  }

  /** Returns the parsed body of the response. */
  async post<Body>(call: Call): Promise<Body> {
    const { failures } = call;
    let mayHaveCounted = false;
    let unauthorized: RinglimitError | undefined;
    for (;;) {
      const leftMs = call.deadline - performance.now();
      if (leftMs <= 0) {
        throw new RinglimitError("timeout", ["the deadline passed", ...failures].join("; "), { mayHaveCounted });
      }
      const endpoint = this.#choose(call.tried);
      if (!endpoint && unauthorized && !mayHaveCounted) {
        throw unauthorized;
      }
      if (!endpoint) {
        throw new RinglimitError("unavailable", ["no node is available", ...failures].join("; "), { mayHaveCounted });
      }
      const shareMs = leftMs / (this.#endpoints.length - call.tried.length); // leaves time for the other nodes
      call.tried.push(endpoint);
      try {
        const response = await endpoint.post(call.path, call.body, call.idempotent ? shareMs : leftMs, shareMs);
        return bodyOf(response) as Body;
      } catch (error) {
        if (error instanceof RinglimitError && error.status === 401) {
          unauthorized = error; // another node may know the token, for example while tokens are rotated
          failures.push(`${endpoint.address}: ${error.message}`);
          continue;
        }
        if (!(error instanceof RinglimitError) || error.code === "invalid" || error.code === "rejected") {
          throw error;
        }
        endpoint.avoid();
        failures.push(`${endpoint.address}: ${error.message}`);
        mayHaveCounted ||= error.mayHaveCounted;
        if (mayHaveCounted && !call.idempotent) {
          throw new RinglimitError(error.code, failures.join("; "), { mayHaveCounted });
        }
      }
    }
  }

  close(): void {
    for (const endpoint of this.#endpoints) {
      endpoint.close();
    }
  }

  /** Returns the best node that has not been tried. Nodes that are equally good take turns. */
  #choose(tried: Endpoint[]): Endpoint | undefined {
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
    return best;
  }
}

function isBetter(a: Endpoint, b: Endpoint): boolean {
  return a.healthy === b.healthy ? a.running < b.running : a.healthy;
}

function bodyOf({ status, body }: Response): unknown {
  const json = parseObject(body);
  if (status === 200 && json) {
    return json;
  }
  const problem = json as Partial<Problem> | undefined;
  if (problem?.status === status) {
    if (status === 404 && !problem.field) {
      throw new RinglimitError("unavailable", "the path does not exist; check that this is the node's HTTP port");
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
