import { errorOfProblem, RinglimitError } from "./errors.js";
import { afterIo, beforeIo } from "./real-time.js";
import type { Call, Cluster } from "./transport/cluster.js";
import { crowdSize } from "./transport/liveness.js";
import type { Owners } from "./transport/owners.js";
import type { NamedRequest, WireBatch, WireDecision } from "./wire.js";

const maxBatchChecks = 1000;
const maxBatchLength = 1024 * 1024; // a node accepts 4 MiB, and a UTF-16 code unit takes at most 3 bytes

/** An endpoint of the HTTP API that takes a list. */
export interface Route {
  path: string;
  /** The body up to the first entry of the list. */
  opening: string;
  idempotent: boolean;
  /** The most batches that run at once. Each needs a connection. */
  maxRunning: number;
  /** Returns one result for each entry, if the response has no list of results. */
  resultsOf?: (response: WireBatch, entries: string[]) => WireDecision[];
}

export const checksRoute: Route = { path: "/v1/checks", opening: '{"checks":[', idempotent: false, maxRunning: 32 };
export const reservesRoute: Route = { path: "/v1/reserves", opening: '{"reserves":[', idempotent: false, maxRunning: 8 };

interface Check {
  json: string;
  /** Identifies the counter in the table of owners. */
  hash: number;
  deadline: number;
  resolve: (decision: WireDecision) => void;
  reject: (error: unknown) => void;
}

/** Sends concurrent checks, or concurrent calls of another kind, in one request. */
export class Batcher {
  readonly #cluster: Cluster;
  readonly #route: Route;
  readonly #owners: Owners | undefined;
  readonly #queue: Check[] = [];
  #scheduled = false;
  #running = 0;
  #checksInFlight = 0;
  #lastBatchSize = 0;

  constructor(cluster: Cluster, route: Route) {
    this.#cluster = cluster;
    this.#route = route;
    this.#owners = route === checksRoute ? cluster.owners : undefined;
  }

  /** `json` is the encoded entry. The `request` of a check leads it to its counter's owner. */
  send(json: string, deadline: number, request?: Partial<NamedRequest>): Promise<WireDecision> {
    const hash = (request && this.#owners?.hashOf(request)) ?? 0;
    return new Promise((resolve, reject) => {
      this.#queue.push({ json, hash, deadline, resolve, reject });
      this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#scheduled || this.#queue.length === 0) {
      return;
    }
    this.#scheduled = true;
    if (this.#running === 0 && this.#lastBatchSize === 1) {
      beforeIo(() => this.#flush()); // at low load, waiting for other sockets' checks would only cost CPU
    } else {
      afterIo(() => this.#flush());
    }
  }

  #flush(): void {
    this.#scheduled = false;
    if (this.#queue.length + this.#checksInFlight >= crowdSize) {
      this.#cluster.noteCrowd();
    }
    this.#rejectExpired();
    while (this.#queue.length > 0 && this.#running < this.#route.maxRunning) {
      void this.#run(this.#takeBatch());
    }
  }

  #rejectExpired(): void {
    const now = this.#cluster.clock.now();
    const firstLive = this.#queue.findIndex((check) => check.deadline > now);
    if (firstLive === 0) {
      return;
    }
    for (const check of this.#queue.splice(0, firstLive < 0 ? this.#queue.length : firstLive)) {
      const overloaded = !this.#cluster.isOutage();
      check.reject(new RinglimitError("timeout", "the deadline passed before the check was sent", { overloaded }));
    }
  }

  #takeBatch(): Check[] {
    let count = 0;
    let length = 0;
    for (const check of this.#queue) {
      length += check.json.length;
      if (count === maxBatchChecks || length > maxBatchLength) {
        break;
      }
      count++;
    }
    return this.#queue.splice(0, count);
  }

  async #run(batch: Check[]): Promise<void> {
    const deadline = batch[0]?.deadline ?? 0; // the oldest check comes first
    const { path, opening, idempotent, resultsOf } = this.#route;
    const call: Call = { path, body: "", deadline, idempotent, tried: [], failures: [] };
    call.preferred = this.#owners?.choose(batch);
    let undecided = batch;
    this.#running++;
    this.#checksInFlight += batch.length;
    this.#lastBatchSize = batch.length;
    try {
      while (undecided.length > 0) {
        call.body = encodeBatch(opening, undecided);
        const response = await this.#cluster.post<WireBatch>(call);
        this.#learnOwners(undecided, response, call);
        const verdicts = response.verdicts ?? response.results ?? resultsOf?.(response, undecided.map(({ json }) => json));
        undecided = deliver(undecided, verdicts, response.nodeTime, call);
        if (undecided.length > 0 && verdicts?.some(isShed)) {
          this.#cluster.noteOverload(call);
        }
      }
    } catch (error) {
      for (const check of undecided) {
        this.#owners?.forget(check.hash);
        check.reject(error);
      }
    }
    this.#running--;
    this.#checksInFlight -= batch.length;
    this.#schedule();
  }

  #learnOwners(checks: Check[], { verdicts, node }: WireBatch, call: Call): void {
    const owners = this.#owners;
    const asked = call.tried.at(-1);
    if (!owners || !asked) {
      return;
    }
    asked.number = node;
    checks.forEach((check, i) => owners.learn(check.hash, verdicts?.[i], asked));
  }
}

function encodeBatch(opening: string, checks: Check[]): string {
  let list = "";
  for (const { json } of checks) {
    list += list ? `,${json}` : json;
  }
  return `${opening}${list}]}`;
}

/** Gives each check its result. It returns the checks that the node declined, which another node may decide. */
function deliver(checks: Check[], verdicts: WireDecision[] | undefined, nodeTime: number | undefined, call: Call): Check[] {
  const declined: Check[] = [];
  let failure: string | undefined;
  checks.forEach((check, i) => {
    const verdict = verdicts?.[i];
    if (!verdict) {
      check.reject(new RinglimitError("lost", "the response has no decision for the check", { mayHaveCounted: true }));
    } else if (!verdict.error) {
      verdict.nodeTime = nodeTime;
      verdict.answeredBy = call.tried.at(-1);
      check.resolve(verdict);
    } else {
      const error = errorOfProblem(verdict.error);
      if (error.code === "unavailable") {
        declined.push(check);
        failure = error.message;
      } else {
        check.reject(error);
      }
    }
  });
  if (failure !== undefined) {
    call.failures.push(`${call.tried.at(-1)?.address ?? ""}: ${failure}`);
  }
  return declined;
}

function isShed({ error }: WireDecision): boolean {
  return error !== undefined && errorOfProblem(error).overloaded;
}
