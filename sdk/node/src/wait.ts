import { invalid, RinglimitError } from "./errors.js";
import { DeniedError } from "./hold.js";
import { numberOption } from "./options.js";
import { clearTimeout, performance, setTimeout } from "./real-time.js";
import { RetryBudget } from "./retry-budget.js";
import { SpareTurns } from "./turns.js";
import type { Decision } from "./types.js";

export interface WaitOptions {
  /** The longest time to wait. By default, there is no limit. */
  maxWaitMs?: number | string;
  /** Ends the wait, which then throws the signal's reason. */
  signal?: AbortSignal;
}

/** Decides the request that is waiting. A peek counts nothing. */
export interface Checker {
  check: () => Promise<Decision>;
  peek: () => Promise<Decision>;
  /** Returns a text that is equal for requests that may take each other's turns. */
  name?: () => string;
}

type StartTimer = (wake: () => void, ms: number) => NodeJS.Timeout | undefined;

const maxJitterMs = 10_000;
const maxSpareMs = 1000;
const maxTimerMs = 2 ** 31 - 1;

// Nobody knows when running requests will end. Most end soon, and the pause doubles for the others.
const firstHoldPauseMs = 100;
const lastHoldPauseMs = 1000;

/** Repeats checks until they are allowed, with the same pauses as the Go client. */
export class Waiter {
  readonly #budget: RetryBudget;
  readonly #sleepers = new Set<() => void>();
  readonly #spareTurns = new SpareTurns();
  readonly #now: () => number;
  readonly #startTimer: StartTimer;
  #closed = false;

  constructor(retryReserve?: number, now = (): number => performance.now(), startTimer: StartTimer = setTimeout) {
    this.#budget = new RetryBudget(retryReserve);
    this.#now = now;
    this.#startTimer = startTimer;
  }

  async wait(checker: Checker, { maxWaitMs, signal }: WaitOptions): Promise<Decision> {
    const deadline = this.#now() + millisecondsOf(maxWaitMs);
    signal?.throwIfAborted();
    this.#budget.earn(this.#now());
    let decision = await this.#checkInTime(checker, deadline);
    for (let denials = 0; !decision.allowed; denials++) {
      const pauseMs = pauseAfter(decision, denials, deadline - this.#now());
      if (pauseMs === undefined || !this.#budget.spend(this.#now())) {
        throw new DeniedError(decision);
      }
      try {
        await this.#sleep(pauseMs, signal);
      } catch (error) {
        this.#budget.giveBack();
        throw error;
      }
      decision = await this.#checkInTime(checker, deadline);
      if (decision.allowed) {
        this.#budget.giveBack();
      }
    }
    const at = this.#now() + (decision.delayMs ?? 0);
    try {
      return await this.#awaitTurn(decision, deadline, signal);
    } catch (error) {
      if (checker.name) {
        this.#spareTurns.giveBack(checker.name(), { at, decision }, this.#now());
      }
      throw error;
    }
  }

  /** Ends every wait. */
  close(): void {
    this.#closed = true;
    for (const wake of this.#sleepers) {
      wake();
    }
  }

  /** Checks the request, unless its turn would come too late. It prefers the turn of a caller that has given up. */
  async #checkInTime({ check, peek, name }: Checker, deadline: number): Promise<Decision> {
    const request = this.#spareTurns.isEmpty ? undefined : name?.();
    const hasSpareTurn = request !== undefined && this.#spareTurns.has(request, this.#now());
    if (deadline === Infinity && !hasSpareTurn) {
      return check();
    }
    const preview = await peek();
    if (preview.error) {
      return preview;
    }
    // Under overload, every caller gets nearly the latest turn that it accepts. Without spare time, the time that the
    // check takes would make all of them too late.
    const now = this.#now();
    const leftMs = deadline - now;
    const maxDelayMs = leftMs - Math.min(leftMs / 10, maxSpareMs);
    const turn = hasSpareTurn ? this.#spareTurns.take(request, preview, now, now + maxDelayMs) : undefined;
    if (turn) {
      return { ...turn.decision, delayMs: Math.ceil(turn.at - now) };
    }
    if (preview.delayMs && preview.delayMs > maxDelayMs) {
      throw lateTurn(preview.delayMs, false);
    }
    return check();
  }

  async #awaitTurn(decision: Decision, deadline: number, signal?: AbortSignal): Promise<Decision> {
    if (!decision.delayMs) {
      return decision;
    }
    if (decision.delayMs > deadline - this.#now()) {
      throw lateTurn(decision.delayMs, true);
    }
    await this.#sleep(decision.delayMs, signal);
    return withoutDelay(decision);
  }

  async #sleep(ms: number, signal?: AbortSignal): Promise<void> {
    this.#throwIfEnded(signal);
    for (let leftMs = ms; leftMs > 0; leftMs -= maxTimerMs) {
      await this.#sleepUnlessWoken(Math.min(leftMs, maxTimerMs), signal);
      this.#throwIfEnded(signal);
    }
  }

  #sleepUnlessWoken(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", wake);
        this.#sleepers.delete(wake);
        resolve();
      };
      const timer = this.#startTimer(wake, ms);
      signal?.addEventListener("abort", wake);
      this.#sleepers.add(wake);
    });
  }

  #throwIfEnded(signal?: AbortSignal): void {
    signal?.throwIfAborted();
    if (this.#closed) {
      throw new RinglimitError("closed", "the client is closed");
    }
  }
}

function lateTurn(delayMs: number, mayHaveCounted: boolean): RinglimitError {
  const message = `the request's turn comes in ${delayMs} ms, which is too late for maxWaitMs`;
  return new RinglimitError("timeout", message, { mayHaveCounted });
}

function millisecondsOf(maxWaitMs: WaitOptions["maxWaitMs"]): number {
  const ms = numberOption("maxWaitMs", maxWaitMs) ?? Infinity;
  if (!(ms >= 0)) {
    throw invalid("maxWaitMs", `is ${ms}; it must be at least 0`);
  }
  return ms;
}

/** Returns how long to sleep after a denial, or undefined if waiting cannot help within `leftMs`. */
function pauseAfter({ reason, retryAfterMs = 0 }: Decision, denials: number, leftMs: number): number | undefined {
  if (reason === "in_use" || reason === "too_many_holds") {
    const pauseMs = Math.min(firstHoldPauseMs * 2 ** denials, lastHoldPauseMs);
    return withJitter(pauseMs, pauseMs, leftMs);
  }
  if (reason === undefined || (reason === "blocked" && retryAfterMs > 0)) {
    const pauseMs = Math.max(retryAfterMs, 1);
    // Repeated denials mean that more callers are waiting than the limit allows, so they must spread out.
    return withJitter(pauseMs, Math.min(pauseMs * 2 ** denials, maxJitterMs), leftMs);
  }
  return undefined;
}

function withJitter(pauseMs: number, jitterMs: number, leftMs: number): number | undefined {
  const spareMs = leftMs - pauseMs;
  if (spareMs <= 0) {
    return undefined;
  }
  return pauseMs + Math.floor(Math.random() * Math.min(jitterMs, spareMs / 2)); // the other half is for the check
}

function withoutDelay(decision: Decision): Decision {
  return { ...decision, delayMs: undefined, limits: decision.limits?.map(withoutDelay) };
}
