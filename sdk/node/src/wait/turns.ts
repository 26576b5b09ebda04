import type { Decision } from "../types.js";

/** A place in a leaky bucket's queue that has been paid for. */
export interface Turn {
  at: number;
  decision: Decision;
}

const maxTurns = 10_000;
const sweepEveryMs = 1000;

/**
 * Keeps the turns of callers that have given up, for later callers with the same request. A refund cannot return a
 * turn, because it frees the last turn of the queue, which may belong to a caller that is still waiting.
 */
export class SpareTurns {
  readonly #byRequest = new Map<string, Turn[]>(); // earliest first
  #count = 0;
  #sweptAt = -Infinity;

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  giveBack(request: string, turn: Turn, now: number): void {
    this.#sweep(now);
    if (this.#count >= maxTurns || turn.decision.source !== "owner") {
      return;
    }
    const turns = [...(this.#byRequest.get(request) ?? []), turn];
    turns.sort((a, b) => a.at - b.at);
    this.#set(request, turns);
  }

  has(request: string, now: number): boolean {
    this.#sweep(now);
    return this.#coming(request, now).length > 0;
  }

  /** Removes the earliest turn, if it is no later than `latest`. `preview` is the answer to a peek. */
  take(request: string, preview: Decision, now: number, latest: number): Turn | undefined {
    const limits = [preview, ...(preview.limits ?? [])];
    if (preview.error || preview.source === "fallback" || limits.some(({ reason }) => reason)) {
      return undefined;
    }
    const queueEnd = preview.allowed ? now + (preview.delayMs ?? 0) : Infinity;
    const turns = this.#coming(request, now).filter(({ at }) => at < queueEnd); // a reset ends the queue earlier
    const [first, ...rest] = turns;
    if (!first || first.at > latest) {
      this.#set(request, turns);
      return undefined;
    }
    this.#set(request, rest);
    return first;
  }

  #coming(request: string, now: number): Turn[] {
    return this.#byRequest.get(request)?.filter(({ at }) => at >= now) ?? [];
  }

  #set(request: string, turns: Turn[]): void {
    this.#count += turns.length - (this.#byRequest.get(request)?.length ?? 0);
    if (turns.length > 0) {
      this.#byRequest.set(request, turns);
    } else {
      this.#byRequest.delete(request);
    }
  }

  #sweep(now: number): void {
    if (now - this.#sweptAt < sweepEveryMs) {
      return;
    }
    this.#sweptAt = now;
    for (const request of this.#byRequest.keys()) {
      this.#set(request, this.#coming(request, now));
    }
  }
}
