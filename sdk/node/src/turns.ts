import { RinglimitError } from "./errors.js";
import { Queue } from "./queue.js";
import type { LoopClock } from "./transport/clock.js";

const maxRunning = 8;
// A call is dropped if it has waited for this many times the client's timeout.
const maxQueuedTimeouts = 10;

/** Runs a few calls at a time, oldest first. It is for calls that cannot be batched, and so each need a connection. */
export class Turns {
  readonly #clock: Pick<LoopClock, "now">;
  readonly #timeoutMs: number;
  readonly #queue = new Queue<() => void>();
  #running = 0;
  #succeededAt = -Infinity;

  constructor(clock: Pick<LoopClock, "now">, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * `call` receives its deadline, which may have passed. The timeout of a waiting call starts again whenever another call
   * succeeds, so a burst may outlast the timeout, but a cluster that hangs fails every call in time.
   */
  async run<Result>(call: (deadline: number) => Promise<Result>): Promise<Result> {
    const queuedAt = this.#clock.now();
    if (this.#running < maxRunning) {
      this.#running++;
    } else {
      await new Promise<void>((resolve) => this.#queue.add(resolve));
    }
    try {
      if (this.#clock.now() - queuedAt > maxQueuedTimeouts * this.#timeoutMs) {
        throw new RinglimitError("timeout", "the call was not sent, because too many calls are waiting", { overloaded: true });
      }
      const result = await call(Math.max(queuedAt, this.#succeededAt) + this.#timeoutMs);
      this.#succeededAt = this.#clock.now();
      return result;
    } finally {
      this.#passTurn();
    }
  }

  #passTurn(): void {
    const next = this.#queue.take();
    if (next) {
      next();
    } else {
      this.#running--;
    }
  }
}
