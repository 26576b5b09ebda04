import { DeniedError } from "../hold.js";
import { functionOption, isNumeric, numberOption } from "../options.js";
import { performance } from "../real-time.js";
import type { Key } from "../types.js";
import { type Grant, maxWaitMsOf, type WaitOptions } from "../wait/caller.js";
import { AnswerTimes } from "./answer-times.js";
import { Attempt } from "./attempt.js";
import { observe } from "./body.js";
import { pauseMsOf } from "./retry-after.js";
import { currentScope } from "./scope.js";

export interface FetchOptions extends Omit<WaitOptions, "signal"> {
  /** The key of every request. The default is the URL's host. */
  key?: Key;
  /**
   * How long the caller waits for a response before it aborts the request. A request that has waited so long that its
   * response would come too late is not sent, but throws a DeniedError. A timeout that the library states in the header
   * `X-Stainless-Timeout` also counts.
   */
  timeoutMs?: number | string;
  /** Sends the requests. The default is the global `fetch`. */
  fetch?: typeof fetch;
}

/** What the wrapper needs from its group. */
interface Limits {
  wait: (key: Key, splitsHold: boolean, options: WaitOptions) => Promise<Grant>;
  pause: (key: Key, ms: number) => Promise<void>;
  report: (error: unknown) => void;
}

type Input = Parameters<typeof fetch>[0];

/** Sends requests within a group's limits. */
export class LimitedFetch {
  readonly #options: FetchOptions;
  readonly #limits: Limits;
  readonly #maxWaitMs: number;
  readonly #timeoutMs: number;
  readonly #send: typeof fetch | undefined;
  readonly #answerTimes = new AnswerTimes();

  constructor(options: FetchOptions, limits: Limits) {
    this.#options = { ...options };
    this.#limits = limits;
    this.#maxWaitMs = maxWaitMsOf(options.maxWaitMs);
    this.#timeoutMs = numberOption("timeoutMs", options.timeoutMs) ?? Infinity;
    this.#send = functionOption("fetch", options.fetch);
  }

  async fetch(input: Input, init: RequestInit | undefined): Promise<Response> {
    const request = typeof input === "object" && "url" in input ? input : undefined;
    const { host, protocol } = new URL(request?.url ?? (input as string | URL));
    const send = this.#send ?? fetch;
    if (!protocol.startsWith("http")) {
      return send(input, init); // libraries fetch a data: URL to find out which classes go with this function
    }
    const key = this.#options.key ?? host;
    const signal = (init?.signal === undefined ? request?.signal : init.signal) ?? undefined;
    const timeoutMs = Math.min(this.#timeoutMs, statedTimeoutMs(init?.headers ?? request?.headers));
    const scope = currentScope();
    void scope?.release();
    const attempt = await this.#wait(key, scope !== undefined, timeoutMs, signal);
    const sentAt = performance.now();
    try {
      const response = await send(input, init);
      if (response.ok) {
        this.#answerTimes.noteAnswer(performance.now() - sentAt);
      }
      await this.#obey(response, key, attempt);
      scope?.adopt(attempt);
      return observe(response, attempt);
    } catch (error) {
      if (signal?.aborted) {
        this.#answerTimes.noteAbort(performance.now() - sentAt);
      }
      void attempt.end();
      throw error;
    }
  }

  async #wait(key: Key, awaitsCost: boolean, timeoutMs: number, signal: AbortSignal | undefined): Promise<Attempt> {
    const startedAt = performance.now();
    const neededMs = this.#answerTimes.neededMs;
    const maxWaitMs = Math.max(Math.min(this.#maxWaitMs, timeoutMs - neededMs), 0);
    const { hold, slots } = await this.#limits.wait(key, awaitsCost, { maxWaitMs, priority: this.#options.priority, signal });
    const { report } = this.#limits;
    // Without a report to wait for, one hold has both the slots and the tokens.
    const attempt = awaitsCost ? new Attempt(slots, hold, report) : new Attempt(hold, undefined, report);
    // A backlog begins to wait before the first answers show how long an answer takes.
    const neededNowMs = this.#answerTimes.neededMs;
    if (neededNowMs > neededMs && neededNowMs < timeoutMs && performance.now() - startedAt > timeoutMs - neededNowMs) {
      void attempt.end(0);
      throw new DeniedError({ allowed: false });
    }
    return attempt;
  }

  /** The pause comes first, because the freed slot would otherwise start another call. */
  async #obey({ status, headers }: Response, key: Key, attempt: Attempt): Promise<void> {
    const pauseMs = status === 429 || status === 503 ? pauseMsOf(headers, Date.now()) : 0;
    if (pauseMs > 0) {
      await this.#limits.pause(key, pauseMs).catch(this.#limits.report);
    }
    if (status === 429) {
      await attempt.end(0);
    }
  }
}

/** A signal does not tell when it will be aborted, but the libraries of OpenAI and Anthropic can state that in whole seconds. */
function statedTimeoutMs(headers: RequestInit["headers"]): number {
  const seconds = new Headers(headers).get("X-Stainless-Timeout");
  return isNumeric(seconds) && Number(seconds) > 0 ? Number(seconds) * 1000 : Infinity;
}
