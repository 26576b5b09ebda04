import type { Time } from "../../src/wait/time.js";

interface Timer {
  at: number;
  fire: () => void;
}

/** A clock that jumps to the next timer whenever nothing else can run. */
export class VirtualTime implements Time {
  #now = 0;
  readonly #timers = new Set<Timer>();

  readonly now = (): number => this.#now;

  get timers(): number {
    return this.#timers.size;
  }

  readonly startTimer = (fire: () => void, ms: number): (() => void) => {
    if (ms >= 2 ** 31) {
      throw new Error(`a real timer cannot run for ${ms} ms`);
    }
    const timer = { at: this.#now + ms, fire };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  };

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.startTimer(resolve, ms));
  }

  /** Lets time pass until `work` is done. */
  async run<Result>(work: Promise<Result>): Promise<Result> {
    const state = { isDone: false };
    const finish = () => (state.isDone = true);
    work.then(finish, finish);
    await new Promise(setImmediate);
    while (!state.isDone) {
      this.#fireNext();
      await new Promise(setImmediate);
    }
    return work;
  }

  #fireNext(): void {
    let next: Timer | undefined;
    for (const timer of this.#timers) {
      if (!next || timer.at < next.at) {
        next = timer;
      }
    }
    if (!next) {
      throw new Error("the work waits, but no timer is running");
    }
    this.#timers.delete(next);
    this.#now = next.at;
    next.fire();
  }
}
