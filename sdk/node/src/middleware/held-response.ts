import type { Hold } from "../hold.js";
import { sleep } from "../real-time.js";
import { waitAtMost } from "./wait-at-most.js";

// A response's end waits this long for the settlement, so that the client's next request finds the slot free.
const maxSettleWaitMs = 100;

// A body that is canceled has this long to stop its work and report the cost.
const maxCancelWaitMs = 2000;

// A slow client can pause between two reads for any time. So only the garbage collector can tell that other code has
// dropped a body without canceling it.
const droppedBodies = new FinalizationRegistry<HeldResponse>((held) => void held.cancel(new Error("the body was dropped")));

/** Keeps a hold while a handler runs, and then until the body of its response ends. */
export class HeldResponse {
  readonly #hold: Hold;
  readonly #request: Request; // the signal of a Request stops working once the Request is garbage collected
  readonly #onError: (error: unknown) => void;
  #source: ReadableStreamDefaultReader<unknown> | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #ending: Promise<void> | undefined;
  #canceled: { reason: unknown } | undefined;

  constructor(hold: Hold, request: Request, onError: (error: unknown) => void) {
    this.#hold = hold;
    this.#request = request;
    this.#onError = onError;
    request.signal.addEventListener("abort", this.#onAbort);
  }

  /** Settles the hold, once. It never rejects. */
  end(): Promise<void> {
    this.#ending ??= this.#settle();
    return this.#ending;
  }

  /** Returns the body to send instead of the handler's. It reads the handler's body only on demand. */
  async follow(body: ReadableStream<unknown>): Promise<ReadableStream> {
    const source = body.getReader();
    this.#source = source;
    if (this.#request.method === "HEAD") {
      await this.cancel(undefined);
      return bodyOfUnknownLength();
    }
    if (this.#request.signal.aborted) {
      this.#onAbort();
    } else {
      this.#awaitReader();
    }
    source.closed.catch(() => this.end()); // a body can fail while nobody reads it
    const followed = new ReadableStream(
      { pull: (stream) => this.#pull(source, stream), cancel: (reason) => this.cancel(reason) },
      { highWaterMark: 0 },
    );
    droppedBodies.register(followed, this, this);
    return followed;
  }

  /** Keeps the hold for a body that the server sends and cancels itself. */
  endAfter(sending: Promise<void>): void {
    const end = async () => {
      await sending;
      if (this.#request.signal.aborted) {
        await sleep(maxCancelWaitMs);
      }
      await this.end();
    };
    end().catch(this.#onError);
  }

  /**
   * A handler that has not returned may keep working, and a client could use that to exceed a concurrency limit or to
   * avoid the cost. So the handler keeps the hold, at most for one more lifetime.
   */
  readonly #onAbort = (): void => {
    if (this.#source) {
      void this.cancel(this.#request.signal.reason);
    } else {
      this.#afterLifetime(() => this.end());
    }
  };

  /** A body that nobody begins to read must not keep its slot. It is canceled, so that it cannot continue without the slot. */
  #awaitReader(): void {
    this.#afterLifetime(() => this.cancel(new Error(`nobody read the response for ${this.#hold.ttlSeconds} s`)));
  }

  #afterLifetime(action: () => Promise<void>): void {
    clearTimeout(this.#deadline);
    this.#deadline = setTimeout(() => void action(), this.#hold.ttlSeconds * 1000).unref();
  }

  async #pull(source: ReadableStreamDefaultReader<unknown>, stream: ReadableStreamDefaultController): Promise<void> {
    clearTimeout(this.#deadline);
    const { done, value } = await source.read();
    if (this.#canceled) {
      stream.error(this.#canceled.reason); // the reader must not take a part of the body for the whole
    } else if (done) {
      await this.end();
      stream.close();
    } else {
      stream.enqueue(value);
    }
  }

  /** Cancels the handler's body, and then ends the hold. It never rejects. */
  async cancel(reason: unknown): Promise<void> {
    clearTimeout(this.#deadline);
    if (this.#canceled) {
      return; // a server may both abort the request and cancel the body
    }
    this.#canceled = { reason };
    await waitAtMost(Promise.allSettled([this.#source?.cancel(reason)]), maxCancelWaitMs);
    await this.end();
  }

  #settle(): Promise<void> {
    clearTimeout(this.#deadline);
    droppedBodies.unregister(this);
    this.#request.signal.removeEventListener("abort", this.#onAbort);
    return waitAtMost(this.#hold.settle().catch(this.#onError), maxSettleWaitMs);
  }
}

/** A server describes a response to HEAD by its body. It would send a length of 0 for a body that ends at once. */
function bodyOfUnknownLength(): ReadableStream {
  return new ReadableStream({ pull: (stream) => sleep(1).then(() => stream.close()) }, { highWaterMark: 0 });
}
