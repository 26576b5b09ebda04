import { costOf } from "../amounts.js";
import type { Hold } from "../hold.js";
import { clearTimeout, setTimeout } from "../real-time.js";
import type { Amount } from "../types.js";
import type { BodyObserver } from "./body.js";

// A body can outlast its scope. Its cost then has this long to arrive.
const lateReportMs = 10_000;

/** The holds of one request to a provider. The slots end with the response, and the tokens stay held for the real cost. */
export class Attempt implements BodyObserver {
  readonly #slots: Hold | undefined;
  readonly #tokens: Hold | undefined;
  readonly #onError: (error: unknown) => void;
  #cost: number | undefined;
  #isReceived = false;
  #isRead = false;
  #isOutOfScope = false;
  #timer: NodeJS.Timeout | undefined;
  #slotsSettled: Promise<void> | undefined;
  #tokensSettled: Promise<void> | undefined;

  constructor(slots: Hold | undefined, tokens: Hold | undefined, onError: (error: unknown) => void) {
    this.#slots = slots;
    this.#tokens = tokens;
    this.#onError = onError;
  }

  /** Settles both holds now. Without a cost, the estimate is counted. */
  async end(cost: number | undefined = this.#cost): Promise<void> {
    clearTimeout(this.#timer);
    this.#tokensSettled ??= this.#tokens?.settle(cost).catch(this.#onError);
    this.#freeSlots(cost);
    await Promise.all([this.#tokensSettled, this.#slotsSettled]);
  }

  onReceived(): void {
    this.#isReceived = true;
    this.#freeSlots();
    this.#awaitLateReport();
  }

  onRead(): void {
    this.#isRead = true;
    if (this.#cost !== undefined) {
      void this.end();
    }
  }

  /** Until the body has been read, a later report replaces this one. */
  report(cost: Amount): void {
    this.#cost = costOf("cost", cost);
    if (this.#isRead) {
      void this.end();
    }
  }

  async leaveScope(): Promise<void> {
    this.#isOutOfScope = true;
    if (this.#isRead || (this.#isReceived && this.#cost !== undefined)) {
      await this.end();
    } else {
      this.#awaitLateReport();
    }
  }

  #freeSlots(cost?: number): void {
    this.#slotsSettled ??= this.#slots?.settle(cost).catch(this.#onError);
  }

  #awaitLateReport(): void {
    if (this.#tokens && !this.#tokensSettled && this.#isReceived && this.#isOutOfScope) {
      this.#timer ??= setTimeout(() => void this.end(), lateReportMs).unref();
    }
  }
}
