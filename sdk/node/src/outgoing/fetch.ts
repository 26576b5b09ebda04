import { invalid } from "../errors.js";
import { DeniedError } from "../hold.js";
import { functionOption, isNumeric, numberOption } from "../options.js";
import type { Key } from "../types.js";
import { type Grant, maxWaitMsOf, type WaitOptions } from "../wait/caller.js";
import { realTime, sleep, type Time } from "../wait/time.js";
import { AnswerTimes } from "./answer-times.js";
import { Attempt } from "./attempt.js";
import { observe } from "./body.js";
import { HiddenTimeout, toleranceMs } from "./hidden-timeout.js";
import { pauseMsOf } from "./retry-after.js";
import { currentScope } from "./scope.js";

export interface FetchOptions extends Omit<WaitOptions, "signal"> {
  /** The key of every request. The default is the URL's host. */
  key?: Key;
  /**
   * How long the caller waits for a response before it aborts the request. A request that has waited so long that its
   * response would come too late is not sent, but throws a DeniedError. By default, the timeout is read from the header
   * `X-Stainless-Timeout`, or is learned from the first requests that are aborted.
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

interface Call {
  key: Key;
  signal: AbortSignal | undefined;
  /** It is infinite if neither the option nor a header states it. */
  timeoutMs: number;
  awaitsCost: boolean;
  startedAt: number;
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
  readonly #hiddenTimeout = new HiddenTimeout();
  readonly #time: Time;

  constructor(options: FetchOptions, limits: Limits, time: Time = realTime) {
    this.#time = time;
    this.#options = { ...options };
    this.#limits = limits;
    this.#maxWaitMs = maxWaitMsOf(options.maxWaitMs);
    this.#timeoutMs = numberOption("timeoutMs", options.timeoutMs) ?? Infinity;
    if (!(this.#timeoutMs > 0)) {
      throw invalid("timeoutMs", `is ${this.#timeoutMs}; it must be more than 0`);
    }
    this.#send = functionOption("fetch", options.fetch);
  }

  async fetch(input: Input, init: RequestInit | undefined): Promise<Response> {
    const request = typeof input === "object" && "url" in input ? input : undefined;
    const { host, protocol } = new URL(request?.url ?? input);
    const send = this.#send ?? fetch;
    if (!protocol.startsWith("http")) {
      return send(input, init); // libraries fetch a data: URL to find out which classes go with this function
    }
    const key = this.#options.key ?? host;
    const signal = (init?.signal === undefined ? request?.signal : init.signal) ?? undefined;
    const timeoutMs = Math.min(this.#timeoutMs, statedTimeoutMs(init?.headers ?? request?.headers));
    const scope = currentScope();
    void scope?.release();
    const call = { key, signal, timeoutMs, awaitsCost: scope !== undefined, startedAt: this.#time.now() };
    try {
      const attempt = await this.#wait(call);
      const response = await this.#run(() => send(input, init), call, attempt);
      scope?.adopt(attempt);
      return response;
    } catch (error) {
      if (signal?.aborted && timeoutMs === Infinity) {
        this.#hiddenTimeout.noteAbort(call.startedAt, this.#time.now());
      }
      throw error;
    }
  }

  /** A hidden timeout is only a guess, so it never fails a call. A call that seems too late sits out its last moments. */
  async #wait(call: Call): Promise<Attempt> {
    const guessedMs = this.#hiddenTimeout.ms;
    if (!call.signal || call.timeoutMs < Infinity || guessedMs >= this.#maxWaitMs) {
      return this.#waitWithin(call, call.timeoutMs);
    }
    try {
      return await this.#waitWithin(call, guessedMs);
    } catch (error) {
      if (!(error instanceof DeniedError)) {
        throw error;
      }
    }
    await sleep(this.#time, call.startedAt + guessedMs + 2 * toleranceMs - this.#time.now(), call.signal);
    this.#hiddenTimeout.forget();
    return this.#waitWithin(call, Infinity);
  }

  async #waitWithin({ key, signal, awaitsCost, startedAt }: Call, timeoutMs: number): Promise<Attempt> {
    const waitedMs = () => this.#time.now() - startedAt;
    const neededMs = this.#answerTimes.neededMs;
    const maxWaitMs = Math.max(Math.min(this.#maxWaitMs, timeoutMs - neededMs) - waitedMs(), 0);
    const { hold, slots } = await this.#limits.wait(key, awaitsCost, { maxWaitMs, priority: this.#options.priority, signal });
    const { report } = this.#limits;
    // Without a report to wait for, one hold has both the slots and the tokens.
    const attempt = awaitsCost ? new Attempt(slots, hold, report) : new Attempt(hold, undefined, report);
    // A backlog begins to wait before the first answers show how long an answer takes.
    const neededNowMs = this.#answerTimes.neededMs;
    if (neededNowMs > neededMs && neededNowMs < timeoutMs && waitedMs() > timeoutMs - neededNowMs) {
      void attempt.end(0);
      throw new DeniedError({ allowed: false });
    }
    return attempt;
  }

  async #run(send: () => Promise<Response>, { key, signal }: Call, attempt: Attempt): Promise<Response> {
    const sentAt = this.#time.now();
    try {
      const response = await send();
      if (response.ok) {
        this.#answerTimes.noteAnswer(this.#time.now() - sentAt);
      }
      await this.#obey(response, key, attempt);
      return observe(response, attempt);
    } catch (error) {
      if (signal?.aborted) {
        this.#answerTimes.noteAbort(this.#time.now() - sentAt);
      }
      void attempt.end();
      throw error;
    }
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

/** Many providers' libraries state their timeout, rounded down to whole seconds. */
function statedTimeoutMs(headers: RequestInit["headers"]): number {
  const seconds = new Headers(headers).get("X-Stainless-Timeout");
  return isNumeric(seconds) && Number(seconds) > 0 ? Number(seconds) * 1000 : Infinity;
}
