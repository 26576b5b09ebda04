// The design is that of Go's Wait. See docs/internals/waiting.md.
import type { Encoder } from "../encoder.js";
import { invalid, RinglimitError } from "../errors.js";
import type { Reservation } from "../hold.js";
import { numberOption } from "../options.js";
import { isShadow } from "../shadow.js";
import type { Decision, Loose, ReserveRequest } from "../types.js";
import { type Caller, counterOf, demandOf, isFree } from "./caller.js";
import { lateTurn, TimelyChecker, type Waiting } from "./checker.js";
import { Line, type Place } from "./line.js";
import { concurrencyRuleOf, gatheringMs, paceOf } from "./pace.js";
import { leastPauseMs, pauseMs } from "./pause.js";
import { realTime, Sleeper, type Time } from "./sleeper.js";

export interface WaitOptions {
  /** The longest time to wait, or `Infinity`. Without it, `wait` has no limit, and `reserve` and `withHold` do not wait. */
  maxWaitMs?: number | string;
  /** Ends the wait, which then throws the signal's reason. */
  signal?: AbortSignal;
}

/** Has the callers of one client wait, in one line for each counter. */
export class Waiter {
  readonly #lines = new Map<string, Line>();
  readonly #encoder: Encoder;
  readonly #report: (error: unknown) => void;
  readonly #time: Time;
  readonly #sleeper: Sleeper;
  readonly #checker: TimelyChecker;

  constructor(encoder: Encoder, report: (error: unknown) => void, time: Time = realTime) {
    this.#encoder = encoder;
    this.#report = report;
    this.#time = time;
    this.#sleeper = new Sleeper(time);
    this.#checker = new TimelyChecker(encoder, time);
  }

  /** Checks until the request is allowed and its turn has come. It returns a denial as soon as waiting is of no use. */
  async wait(caller: Caller, { maxWaitMs, signal }: WaitOptions): Promise<Reservation> {
    const deadline = this.#time.now() + millisecondsOf(maxWaitMs);
    const { request, holds } = caller;
    signal?.throwIfAborted();
    if (isShadow(request)) {
      return caller.check();
    }
    if (!holds && request.limit?.algorithm === "concurrency") {
      throw keepsNoSlot(request.limit.name, false);
    }
    if (isFree(caller)) {
      return caller.check();
    }
    const counter = counterOf(request, this.#encoder);
    const waiting = { ...caller, counter, pace: request.limit && paceOf(request.limit), deadline, signal };
    const decision = await this.#waitInLine(waiting);
    const concurrencyRule = holds || request.limit ? undefined : concurrencyRuleOf(decision);
    if (concurrencyRule !== undefined) {
      throw keepsNoSlot(concurrencyRule, true);
    }
    return decision.allowed ? this.#awaitTurn(waiting, decision) : decision;
  }

  /** Wakes the line of a request whose hold this process has settled. */
  free(request: Partial<Loose<ReserveRequest>>): void {
    if (this.#lines.size > 0) {
      this.#lines.get(counterOf(request, this.#encoder))?.free();
    }
  }

  /** Ends every wait. */
  close(): void {
    this.#sleeper.close();
  }

  async #waitInLine(caller: Waiting): Promise<Reservation> {
    const line = this.#lines.get(caller.counter) ?? new Line(caller.pace);
    const place = line.join(demandOf(caller), this.#time.now());
    this.#lines.set(caller.counter, line);
    let last: Reservation | undefined;
    try {
      last = await this.#checkUntilAllowed(caller, line, place);
      return last;
    } finally {
      line.leave(place, last);
      if (line.length === 0) {
        this.#lines.delete(caller.counter);
      }
    }
  }

  async #checkUntilAllowed(caller: Waiting, line: Line, place: Place): Promise<Reservation> {
    let denials = 0;
    let afterSettle = false;
    for (;;) {
      const refusal = place.isReleased ? undefined : await this.#awaitRelease(caller, line, place);
      if (refusal) {
        return refusal;
      }
      const decision = await this.#checker.check(caller);
      const leastMs = decision.allowed ? undefined : leastPauseMs(decision, line.isWaiting);
      const now = this.#time.now();
      const leftMs = caller.deadline - now;
      if (leastMs === undefined || leastMs >= leftMs) {
        return decision;
      }
      const isFirst = line.noteDenial(place, decision, now);
      if (!isFirst) {
        continue;
      }
      const { length, recentShare, pace } = line;
      const retry = { denials, afterSettle, hasFollowers: length > 1, recentShare, gatheringMs: gatheringMs(pace, decision) };
      const isFreed = await this.#sleepUnlessFreed(pauseMs(retry, decision, leastMs, leftMs), caller, line, place);
      denials = isFreed ? 0 : denials + 1;
      afterSettle ||= isFreed;
    }
  }

  /** Waits until the caller may check. If that would take too long, it returns a denial as soon as it knows. */
  async #awaitRelease({ deadline, signal }: Waiting, line: Line, place: Place): Promise<Decision | undefined> {
    let seemedTooLate = false;
    while (!place.isReleased) {
      const now = this.#time.now();
      const denial = line.expectedDenial(place, now);
      const isOverdue = !denial && now >= deadline; // nothing suggests that it would be denied
      if (isOverdue || line.mayNeverFit(place)) {
        line.release(place);
        break;
      }
      const isTooLate = denial !== undefined && denial.retryAfterMs >= deadline - now;
      if (isTooLate && seemedTooLate) {
        return denial;
      }
      seemedTooLate = isTooLate;
      // The shortest sleep lets those callers ahead leave who are giving up at this moment.
      await this.#sleeper.sleep(isTooLate ? 0 : deadline - now, signal, place);
    }
    return undefined;
  }

  /** Reports whether this process has settled a hold on the line's counter, which ends the sleep. */
  async #sleepUnlessFreed(ms: number, { signal }: Waiting, line: Line, place: Place): Promise<boolean> {
    signal?.throwIfAborted();
    if (line.takeFreed()) {
      return true;
    }
    await this.#sleeper.sleep(ms, signal, place);
    return line.takeFreed();
  }

  /** Waits for the decision's delay. A caller that gives up leaves its turn or its hold to other callers. */
  async #awaitTurn(caller: Waiting, decision: Reservation): Promise<Reservation> {
    const { delayMs = 0, hold } = decision;
    const at = this.#time.now() + delayMs;
    try {
      caller.signal?.throwIfAborted();
      if (delayMs === 0) {
        return decision;
      }
      if (at > caller.deadline) {
        throw lateTurn(delayMs, true);
      }
      await this.#sleeper.sleep(delayMs, caller.signal);
      return withoutDelay(decision);
    } catch (error) {
      this.#checker.giveBack(caller, decision, at);
      void hold?.settle(0).catch(this.#report);
      throw error;
    }
  }
}

function keepsNoSlot(name: string, mayHaveCounted: boolean): RinglimitError {
  const message = `wait cannot keep a slot of the concurrency limit "${name}"; use withHold with the option maxWaitMs`;
  return new RinglimitError("invalid", message, { mayHaveCounted });
}

function millisecondsOf(maxWaitMs: WaitOptions["maxWaitMs"]): number {
  const ms = numberOption("maxWaitMs", maxWaitMs) ?? Infinity;
  if (!(ms >= 0)) {
    throw invalid("maxWaitMs", `is ${ms}; it must be at least 0`);
  }
  return ms;
}

function withoutDelay(decision: Reservation): Reservation {
  return { ...decision, delayMs: undefined, limits: decision.limits?.map(withoutDelay) };
}
