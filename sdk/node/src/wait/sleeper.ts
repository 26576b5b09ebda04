import { RinglimitError } from "../errors.js";
import { clearTimeout, performance, setTimeout } from "../real-time.js";

/** The time of waiting callers, in milliseconds. */
export interface Time {
  now: () => number;
  /** Returns a function that stops the timer. */
  startTimer: (fire: () => void, ms: number) => () => void;
}

export const realTime: Time = {
  now: () => performance.now(),
  startTimer(fire, ms) {
    const timer = setTimeout(fire, ms);
    return () => clearTimeout(timer);
  },
};

/** Has a function that ends a sleep early, while that sleep lasts. */
export interface Alarm {
  wake?: () => void;
}

const maxTimerMs = 2 ** 31 - 1;

/** Lets callers sleep. Those who share a signal share one listener, because a signal is slow with many listeners. */
export class Sleeper {
  readonly #time: Time;
  readonly #bySignal = new Map<AbortSignal | undefined, Set<() => void>>();
  #closed = false;

  constructor(time: Time) {
    this.#time = time;
  }

  /** Sleeps for `ms`, which may be infinite. It throws if the signal is aborted or the sleeper is closed. */
  async sleep(ms: number, signal: AbortSignal | undefined, alarm: Alarm = {}): Promise<void> {
    this.#throwIfEnded(signal);
    await new Promise<void>((resolve) => {
      const wake = () => {
        stopTimer();
        this.#remove(wake, signal);
        alarm.wake = undefined;
        resolve();
      };
      const stopTimer = this.#startLongTimer(wake, Math.ceil(ms));
      this.#add(wake, signal);
      alarm.wake = wake;
    });
    this.#throwIfEnded(signal);
  }

  close(): void {
    this.#closed = true;
    for (const signal of this.#bySignal.keys()) {
      this.#wakeAll(signal);
    }
  }

  #startLongTimer(fire: () => void, ms: number): () => void {
    if (ms === Infinity) {
      return () => undefined;
    }
    if (ms <= maxTimerMs) {
      return this.#time.startTimer(fire, ms);
    }
    let stop = this.#time.startTimer(() => {
      stop = this.#startLongTimer(fire, ms - maxTimerMs);
    }, maxTimerMs);
    return () => stop();
  }

  #add(wake: () => void, signal: AbortSignal | undefined): void {
    const sleepers = this.#bySignal.get(signal);
    if (sleepers) {
      sleepers.add(wake);
      return;
    }
    this.#bySignal.set(signal, new Set([wake]));
    signal?.addEventListener("abort", this.#onAbort);
  }

  #remove(wake: () => void, signal: AbortSignal | undefined): void {
    const sleepers = this.#bySignal.get(signal);
    sleepers?.delete(wake);
    if (sleepers?.size === 0) {
      this.#bySignal.delete(signal);
      signal?.removeEventListener("abort", this.#onAbort);
    }
  }

  readonly #onAbort = (event: Event): void => {
    this.#wakeAll(event.target as AbortSignal);
  };

  #wakeAll(signal: AbortSignal | undefined): void {
    for (const wake of this.#bySignal.get(signal) ?? []) {
      wake();
    }
  }

  #throwIfEnded(signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    if (this.#closed) {
      throw new RinglimitError("closed", "the client is closed");
    }
  }
}
