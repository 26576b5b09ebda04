// The nodes decide who goes next. See internal/wait/DESIGN.md.
import { clientClosed, mayPass, RinglimitError } from "../errors.js";
import { Hold, type HoldCalls } from "../hold.js";
import type { Decision } from "../types.js";
import { decodeDecision, type NamedRequest, type WireAnswer } from "../wire.js";
import type { Asker } from "./asker.js";
import { Caller, type Grant, type Outcome, type WaitOptions } from "./caller.js";
import { Line } from "./line.js";
import { onAbort } from "./signals.js";
import { realTime, type Time } from "./time.js";
import type { Wish } from "./wish.js";

const firstBackoffMs = 100;
const lastBackoffMs = 1000;

/** What a waiter needs from its client. */
export interface WaiterParts {
  asker: Pick<Asker, "mayOpen" | "ask" | "close">;
  timeoutMs: number;
  holdCalls: HoldCalls;
  /** Returns the decision after a failure, or throws. */
  decideAfter: (error: unknown, request: Partial<NamedRequest>) => Decision;
  report: (error: unknown) => void;
}

/** Has the callers of one client wait. */
export class Waiter {
  readonly #lines = new Map<string, Line>();
  readonly #callers = new Set<Caller>();
  readonly #parts: WaiterParts;
  readonly #time: Time;
  #closed = false;

  constructor(parts: WaiterParts, time: Time = realTime) {
    this.#parts = parts;
    this.#time = time;
  }

  /** Waits until the wish is allowed and its turn has come. It returns a denial as soon as waiting is of no use. */
  async wait(wish: Wish, options: WaitOptions): Promise<Grant> {
    const { signal } = options;
    const caller = new Caller(wish, options, this.#time);
    signal?.throwIfAborted();
    if (this.#closed) {
      throw clientClosed();
    }
    const name = `${caller.priority} ${wish.name}`;
    const line = this.#lines.get(name) ?? new Line();
    this.#lines.set(name, line);
    this.#callers.add(caller);
    const stopListening = signal && onAbort(signal, () => caller.end({ thrown: signal.reason }));
    const stopTimer = this.#watchDeadline(caller, line);
    const outcome = await new Promise<Outcome>((resolve) => {
      caller.onEnd = (result) => {
        line.leave(caller);
        resolve(result);
      };
      line.join(caller, this.#time.now());
      this.#advance(name, line);
    });
    stopListening?.();
    stopTimer();
    this.#callers.delete(caller);
    this.#advance(name, line); // only now, when all callers with the same signal have left
    if ("thrown" in outcome) {
      throw outcome.thrown;
    }
    return outcome;
  }

  /** Ends every wait. */
  close(): void {
    this.#closed = true;
    for (const caller of this.#callers) {
      caller.end({ thrown: clientClosed() });
    }
    this.#parts.asker.close();
  }

  #advance(name: string, line: Line): void {
    for (let caller = line.next(); caller; caller = line.next()) {
      const running = caller;
      this.#run(running, name, line).catch((thrown: unknown) => running.end({ thrown }));
    }
    if (line.active.size === 0 && this.#lines.get(name) === line) {
      this.#lines.delete(name);
    }
  }

  async #run(caller: Caller, name: string, line: Line): Promise<void> {
    const { asker } = this.#parts;
    let backoffMs = firstBackoffMs;
    while (caller.mustAsk) {
      const isLastTry = caller.leftMs === 0;
      const isOpen = !isLastTry && asker.mayOpen && (caller.ticket !== undefined || line.denial !== undefined);
      const askedAt = this.#time.now();
      let answer: WireAnswer;
      try {
        answer = await asker.ask(caller, isOpen);
      } catch (error) {
        await this.#sitOut(error, caller, line, backoffMs);
        if (isLastTry && caller.hasEnded) {
          return; // the claims expire
        }
        backoffMs = Math.min(2 * backoffMs, lastBackoffMs);
        continue;
      }
      backoffMs = firstBackoffMs;
      line.setWidth(Math.max(answer.width ?? 1, 1), askedAt, this.#time.now());
      if (answer.allowed) {
        return this.#pass(answer, caller, name, line);
      }
      const denial = decodeDecision(answer);
      if (answer.final || isLastTry) {
        line.denial = denial;
        caller.end(denial);
        return;
      }
      caller.ticket = answer.ticket ?? "";
      if (!caller.hasEnded) {
        line.noteDenial(caller, denial, answer.pace, askedAt, this.#time.now());
      }
      // A node can wake only an open request, so a caller opens one as soon as it can.
      if (isOpen || !asker.mayOpen) {
        await caller.sleep(Math.min(answer.retry_in_ms ?? 0, caller.leftMs));
      }
    }
  }

  /** Sleeps after a failure that may pass. Any other failure ends the wait. */
  async #sitOut(error: unknown, caller: Caller, line: Line, backoffMs: number): Promise<void> {
    caller.isAsking = false;
    if (caller.hasEnded) {
      return;
    }
    const now = this.#time.now();
    const decision = this.#parts.decideAfter(error, caller.wish.dryRun ?? {});
    if (decision.allowed) {
      line.setWidth(Infinity, now, now); // otherwise each caller would wait for the timeouts of all callers ahead
    }
    if (decision.allowed || !mayPass(error) || caller.leftMs === 0) {
      caller.end(decision);
      return;
    }
    line.noteDenial(caller, decision, undefined, now, now);
    await caller.sleep(Math.min(backoffMs * (0.5 + Math.random() / 2), caller.leftMs));
  }

  /** Waits for the answer's delay. A caller that has given up leaves its hold to other callers. */
  async #pass(answer: WireAnswer, caller: Caller, name: string, line: Line): Promise<void> {
    const { report } = this.#parts;
    const hold = this.#holdOf(answer.hold, caller, name);
    const slots = this.#holdOf(answer.slots_hold, caller, name);
    if (caller.ticket === undefined) {
      line.denial = undefined;
    }
    line.leave(caller);
    this.#advance(name, line);
    await caller.sleep(answer.delay_ms ?? 0);
    if (!caller.end({ ...withoutDelay(decodeDecision(answer)), hold, ...(slots && { slots }) })) {
      void hold?.settle(0).catch(report);
      void slots?.settle(0).catch(report);
    }
  }

  /** The end of the hold wakes its line, whose first caller may be sleeping without an open request. */
  #holdOf(id: string | undefined, { wish }: Caller, name: string): Hold | undefined {
    if (!id) {
      return undefined;
    }
    const { holdCalls, report } = this.#parts;
    const wakeLine = () => this.#lines.get(name)?.active.forEach((caller) => caller.wake?.());
    const hold = new Hold(id, wish.ttlSeconds ?? 0, holdCalls, report, wakeLine);
    hold.keepAlive(report);
    return hold;
  }

  /**
   * Ends the wait of a caller that has not had its turn in time. If the line has met no denial, the caller is only waiting
   * for other callers' requests, and gets as much more time as a check has.
   */
  #watchDeadline(caller: Caller, line: Line): () => void {
    if (caller.deadline === Infinity) {
      return () => undefined;
    }
    const onTime = (isOverdue: boolean) => {
      if (line.denial && !caller.isAsking) {
        caller.end(line.denial);
      } else if (isOverdue && !caller.isAsking) {
        const error = new RinglimitError("timeout", "maxWaitMs passed before the call was sent", { overloaded: true });
        caller.end(this.#parts.decideAfter(error, caller.wish.dryRun ?? {}));
      } else {
        stop = this.#time.startTimer(() => onTime(true), this.#parts.timeoutMs);
      }
    };
    let stop = this.#time.startTimer(() => onTime(false), caller.leftMs);
    return () => stop();
  }
}

function withoutDelay(decision: Decision): Decision {
  return { ...decision, delayMs: undefined, limits: decision.limits?.map(withoutDelay) };
}
