import { randomInt } from "node:crypto";
import { maxKeyBytes } from "../key.js";
import type { NamedRequest, WireDecision } from "../wire.js";
import type { Endpoint } from "./endpoint.js";
import { HashTable, maxValue } from "./hash-table.js";

/** A larger batch needs every node anyway, and splitting it by owner would cost more than the hops that it saves. */
const maxDirectedChecks = 8;

/**
 * Remembers which node owns each key's counter. A check that goes straight to the owner saves a hop. An entry is only
 * a hint: any node answers for any key, and names the owner if it had to forward the check.
 */
export class Owners {
  readonly #endpoints: readonly Endpoint[];
  readonly #table = new HashTable(); // the values are indexes of endpoints, plus 1
  readonly #seed = randomInt(2 ** 31);

  constructor(endpoints: readonly Endpoint[]) {
    this.#endpoints = endpoints.slice(0, maxValue);
  }

  /** Returns the hash under which a request's owner is remembered. Each named limit has its own counter. */
  hashOf({ key, limit }: Partial<NamedRequest>): number {
    return mix(mix(this.#seed, key?.toString()), limit?.name);
  }

  /** Returns the node that owns the most of these counters, if the batch is small and any owner is known. */
  choose(checks: readonly { hash: number }[]): Endpoint | undefined {
    if (checks.length > maxDirectedChecks) {
      return undefined;
    }
    const votes: number[] = [];
    let best = 0;
    let bestVotes = 0;
    for (const { hash } of checks) {
      const value = this.#table.get(hash);
      const count = (votes[value] ?? 0) + 1;
      votes[value] = count;
      if (value !== 0 && count > bestVotes) {
        best = value;
        bestVotes = count;
      }
    }
    return best === 0 ? undefined : this.#endpoints[best - 1];
  }

  /**
   * Remembers the owner that has allowed a check, which `asked` has answered. Any other decision makes it forget the
   * owner. Every node can repeat a denial, and a flood should not fall on one node. A hold is safer on a node that
   * does not own its counter, because two nodes then know of it.
   */
  learn(hash: number, decision: WireDecision | undefined, asked: Endpoint): void {
    const usable = decision?.allowed && decision.source === "owner" && !decision.hold;
    const index = usable ? this.#indexOf(decision.owner, asked) : -1;
    if (index < 0) {
      this.forget(hash);
    } else {
      this.#table.set(hash, index + 1);
    }
  }

  forget(hash: number): void {
    this.#table.delete(hash);
  }

  #indexOf(owner: number | undefined, asked: Endpoint): number {
    if (owner === undefined) {
      return this.#endpoints.indexOf(asked);
    }
    return this.#endpoints.findIndex((endpoint) => endpoint.number === owner && endpoint.healthy);
  }
}

/** Adds a text to a hash. A collision costs only a hop, so the hash need not be strong. */
function mix(hash: number, text: unknown): number {
  if (typeof text !== "string") {
    return hash;
  }
  const length = Math.min(text.length, maxKeyBytes);
  for (let i = 0; i < length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x5bd1e995);
    hash ^= hash >>> 15;
  }
  return hash;
}
