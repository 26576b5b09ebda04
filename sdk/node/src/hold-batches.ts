import { Batcher, type Route } from "./batcher.js";
import { RinglimitError } from "./errors.js";
import type { HoldCalls } from "./hold.js";
import { Throttle } from "./throttle.js";
import type { Cluster } from "./transport/cluster.js";
import type { WireBatch, WireDecision } from "./wire.js";

const maxRunning = 4;
const settlesRoute: Route = { path: "/v1/settles", opening: '{"settles":[', idempotent: true, maxRunning };

interface Lane {
  batcher: Batcher;
  throttle: Throttle;
}

/** Settles and renews holds in batches. It works even after `close`, because the work that has a hold may still be running. */
export class HoldBatches implements HoldCalls {
  readonly #cluster: Cluster;
  readonly #timeoutMs: number;
  readonly #lanes = new Map<string, Lane>();

  constructor(cluster: Cluster, timeoutMs: number) {
    this.#cluster = cluster;
    this.#timeoutMs = timeoutMs;
  }

  async renew(id: string, ttlSeconds: number): Promise<boolean> {
    const route = { path: "/v1/renew", opening: `{"ttl_s":${ttlSeconds},"holds":[`, idempotent: true, maxRunning, resultsOf };
    const { allowed } = await this.#send(route, id, JSON.stringify(id));
    return allowed;
  }

  settle(id: string, cost: number | undefined): Promise<unknown> {
    return this.#send(settlesRoute, id, JSON.stringify({ hold: id, cost }));
  }

  /** A hold's ID begins with its node. Each node's holds have their own batches, so that a stalled node delays no others. */
  async #send(route: Route, id: string, json: string): Promise<WireDecision> {
    const name = route.opening + id.slice(0, id.lastIndexOf(".") + 1);
    const lane = this.#lanes.get(name) ?? this.#newLane(route);
    this.#lanes.set(name, lane);
    try {
      return await lane.throttle.run((deadline) => lane.batcher.send(json, deadline));
    } finally {
      if (lane.throttle.isIdle && this.#lanes.get(name) === lane) {
        this.#lanes.delete(name);
      }
    }
  }

  #newLane(route: Route): Lane {
    return { batcher: new Batcher(this.#cluster, route), throttle: new Throttle(this.#cluster.clock, this.#timeoutMs) };
  }
}

/** A hold that is renewed counts as allowed. */
function resultsOf({ unknown }: WireBatch, entries: string[]): WireDecision[] {
  if (!unknown) {
    throw new RinglimitError("lost", "the response does not say which holds were renewed");
  }
  const ended = new Set(unknown.map((id) => JSON.stringify(id)));
  return entries.map((json) => ({ allowed: !ended.has(json) }));
}
