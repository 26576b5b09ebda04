import { errorOfProblem, RinglimitError } from "./errors.js";
import type { Cluster } from "./transport/cluster.js";
import type { Endpoint } from "./transport/endpoint.js";
import type { Decision } from "./types.js";
import { decodeDecision, type WireDecision } from "./wire.js";

const maxBatchChecks = 1000;
const maxBatchLength = 1024 * 1024; // a node accepts 4 MiB, and a UTF-16 code unit takes at most 3 bytes
const maxRunningBatches = 32;

interface Check {
  json: string;
  deadline: number;
  resolve: (decision: Decision) => void;
  reject: (error: unknown) => void;
}

/** Sends concurrent checks in one request. */
export class Batcher {
  readonly #cluster: Cluster;
  readonly #queue: Check[] = [];
  #scheduled = false;
  #running = 0;
  #lastBatchSize = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  check(json: string, deadline: number): Promise<Decision> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ json, deadline, resolve, reject });
      this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#scheduled || this.#queue.length === 0) {
      return;
    }
    this.#scheduled = true;
    if (this.#running === 0 && this.#lastBatchSize === 1) {
      process.nextTick(() => this.#flush()); // at low load, waiting for other sockets' checks would only cost CPU
    } else {
      setImmediate(() => this.#flush());
    }
  }

  #flush(): void {
    this.#scheduled = false;
    this.#rejectExpired();
    while (this.#queue.length > 0 && this.#running < maxRunningBatches) {
      void this.#run(this.#takeBatch());
    }
  }

  #rejectExpired(): void {
    const now = performance.now();
    const firstLive = this.#queue.findIndex((check) => check.deadline > now);
    for (const check of this.#queue.splice(0, firstLive < 0 ? this.#queue.length : firstLive)) {
      check.reject(new RinglimitError("timeout", "the deadline passed before the check was sent"));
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
    const tried: Endpoint[] = [];
    let undecided = batch;
    this.#running++;
    this.#lastBatchSize = batch.length;
    try {
      while (undecided.length > 0) {
        undecided = await this.#send(undecided, tried);
      }
    } catch (error) {
      for (const check of undecided) {
        check.reject(error);
      }
    }
    this.#running--;
    this.#schedule();
  }

  /** Returns the checks that the node declined with status 503, which another node may decide. */
  async #send(checks: Check[], tried: Endpoint[]): Promise<Check[]> {
    const body = `{"checks":[${checks.map((check) => check.json).join(",")}]}`;
    const deadline = checks[0]?.deadline ?? 0; // the oldest check comes first
    const call = { path: "/v1/checks", body, deadline, idempotent: false, tried };
    const { verdicts } = await this.#cluster.post<{ verdicts?: WireDecision[] }>(call);
    const declined: Check[] = [];
    checks.forEach((check, i) => {
      const verdict = verdicts?.[i];
      if (!verdict) {
        check.reject(
          new RinglimitError("lost", "the response has no decision for the check", { mayHaveCounted: true }),
        );
      } else if (!verdict.error) {
        check.resolve(decodeDecision(verdict));
      } else if (verdict.error.status === 503) {
        declined.push(check);
      } else {
        check.reject(errorOfProblem(verdict.error));
      }
    });
    return declined;
  }
}
