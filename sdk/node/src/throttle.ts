import { isOverload } from "./errors.js";
import { Queue } from "./queue.js";
import type { LoopClock } from "./transport/clock.js";

const minWindow = 16;
const firstWindow = 256;
const maxWindow = 4000;

/**
 * Runs only as many calls at once as the nodes can answer in time. It is for calls that may come late but must not fail.
 * If they all began at once, most would time out, and repeating them would keep the nodes overloaded.
 */
export class Throttle {
  readonly #clock: Pick<LoopClock, "now">;
  readonly #timeoutMs: number;
  readonly #queue = new Queue<() => void>();
  #window = firstWindow;
  #running = 0;

  constructor(clock: Pick<LoopClock, "now">, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** `call` receives its deadline, which counts from the start of its turn. */
  async run<Result>(call: (deadline: number) => Promise<Result>): Promise<Result> {
    if (this.#running < this.#window) {
      this.#running++;
    } else {
      await new Promise<void>((resolve) => this.#queue.add(resolve));
    }
    const startedAt = this.#clock.now();
    try {
      const result = await call(startedAt + this.#timeoutMs);
      if (this.#queue.size > 0 && this.#clock.now() - startedAt < this.#timeoutMs / 5) {
        this.#window = Math.min(this.#window + 1, maxWindow);
      }
      return result;
    } catch (error) {
      if (isOverload(error)) {
        this.#window = Math.max(this.#window - 1, minWindow);
      }
      throw error;
    } finally {
      this.#running--;
      this.#admit();
    }
  }

  #admit(): void {
    while (this.#running < this.#window && this.#queue.size > 0) {
      this.#running++;
      this.#queue.take()?.();
    }
  }
}
