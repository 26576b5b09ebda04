import { Batcher, type Route } from "../batcher.js";
import { errorOfProblem, RinglimitError } from "../errors.js";
import { setTimeout } from "../real-time.js";
import { Throttle } from "../throttle.js";
import type { Cluster } from "../transport/cluster.js";
import type { WireAnswer, WireBatch } from "../wire.js";
import type { Caller } from "./caller.js";

const route: Route = { path: "/v1/acquire", opening: '{"waiters":[', idempotent: false, maxRunning: 8 };

const maxOpenRequests = 32;
const longestOpenMs = 2000;
// A node allows a request only as it arrives. If that answer were lost, nobody could settle its hold.
const hangUpDelayMs = 50;
// A longer time does not fit into a node's durations, and is as good as none.
const longestWaitMs = 2 ** 31 - 1;

/** Sends the requests of waiting callers, either in batches, or alone so that a node can keep them open. */
export class Asker {
  readonly #batcher: Batcher;
  readonly #throttle: Throttle;
  readonly #forOpenRequests: Cluster;
  readonly #timeoutMs: number;
  readonly #fallsBack: boolean;
  #openRequests = 0;

  /** Open requests have their own view of the cluster, so that they cannot make a node look slow to other calls. */
  constructor(cluster: Cluster, forOpenRequests: Cluster, timeoutMs: number, fallsBack: boolean) {
    this.#batcher = new Batcher(cluster, route);
    this.#throttle = new Throttle(cluster.clock, timeoutMs);
    this.#forOpenRequests = forOpenRequests;
    this.#timeoutMs = timeoutMs;
    this.#fallsBack = fallsBack;
  }

  get mayOpen(): boolean {
    return this.#openRequests < maxOpenRequests;
  }

  ask(caller: Caller, isOpen: boolean): Promise<WireAnswer> {
    if (isOpen) {
      return this.#askOpenly(caller);
    }
    caller.isAsking = false;
    return this.#throttle.run(async (deadline) => {
      if (caller.hasEnded) {
        throw new RinglimitError("closed", "the caller has given up");
      }
      caller.isAsking = true;
      return this.#batcher.send(this.#encode(caller), deadline);
    });
  }

  close(): void {
    this.#forOpenRequests.close();
  }

  async #askOpenly(caller: Caller): Promise<WireAnswer> {
    const cluster = this.#forOpenRequests;
    const body = `{"open":true,"waiters":[${this.#encode(caller)}]}`;
    const openMs = Math.min(caller.leftMs, longestOpenMs);
    const deadline = cluster.clock.now() + openMs + this.#timeoutMs;
    const request = new AbortController();
    const call = { path: route.path, body, deadline, idempotent: false, openMs, signal: request.signal, tried: [], failures: [] };
    caller.isAsking = true;
    caller.hangUp = () => setTimeout(() => request.abort(), hangUpDelayMs);
    this.#openRequests++;
    try {
      return answerOf(await cluster.post<WireBatch>(call));
    } finally {
      this.#openRequests--;
      caller.hangUp = undefined;
    }
  }

  #encode({ wish, priority, leftMs, ticket }: Caller): string {
    const fields = JSON.stringify({
      cost: wish.cost,
      hold: wish.ttlSeconds !== undefined,
      split_hold: wish.splitsHold || undefined,
      ttl_s: wish.ttlSeconds,
      priority: priority || undefined,
      max_wait_ms: leftMs > longestWaitMs ? undefined : Math.floor(leftMs),
      fall_back: this.#fallsBack || undefined,
      ticket: ticket || undefined,
    });
    return `{"checks":[${wish.checks}],${fields.slice(1)}`;
  }
}

function answerOf({ results, nodeTime }: WireBatch): WireAnswer {
  const answer = results?.[0];
  if (!answer) {
    throw new RinglimitError("lost", "the response has no decision for the call", { mayHaveCounted: true });
  }
  if (answer.error) {
    throw errorOfProblem(answer.error);
  }
  return { ...answer, nodeTime };
}
