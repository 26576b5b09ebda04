import type { ConnectionOptions } from "node:tls";
import { invalid, isOverload } from "../errors.js";
import { performance } from "../real-time.js";
import type { LoopClock } from "./clock.js";
import { Connection, type Target, Timeout } from "./connection.js";
import { Dialer, isServerError } from "./dialer.js";
import type { Liveness } from "./liveness.js";
import type { Response } from "./response.js";

// A stopping node closes idle connections after its shutdown_delay, 7 seconds by default, and a request that is written
// at that moment is lost. Behind a sidecar, the connection may even outlive the node. So a connection that has been
// idle for this long is greeted again.
const greetAfterMs = 4000;
// Nodes close a connection after two idle minutes.
const maxIdleMs = 60_000;
const defaultPort = 7700;
const probeIntervalMs = 1000;
const probeTimeoutMs = 1000;

// These shares of the client's timeout add up to less than 1, so that a hung node is found before the call ends.
export const overdueShare = 0.1;
const livenessProbeShare = 0.6;

// A failed probe waits this much longer, because a late answer shows that the node was only overloaded.
const lateAnswerMs = 5000;

// A node that keeps a request waiting for this long may hang, so it gets no checks just for owning their counters.
const promptMs = 10;
// Nor does a node for this long after it has shed a call.
const shedMemoryMs = 2000;

/** What the endpoints of a cluster have in common. */
export interface Timing {
  timeoutMs: number;
  clock: LoopClock;
  liveness: Liveness;
  /** Whether there is no other address to fail over to. */
  alone: boolean;
}

export interface Credentials {
  token?: string;
  tls?: ConnectionOptions;
}

/** One node: its connections, and whether it should get calls. */
export class Endpoint {
  /** False from a failure or a sign of shutdown until the node reports that it is ready. */
  healthy = true;
  /** The number by which other nodes name this node as an owner, from its last response to a batch. */
  number: number | undefined;
  /** The running probe that `suspect` has started. */
  livenessProbe: Promise<void> | undefined;

  readonly #target: Target;
  readonly #headers: string;
  readonly #dialer: Dialer;
  readonly #idle: { connection: Connection; since: number }[] = [];
  readonly #timing: Timing;
  readonly #requests: number[] = []; // when each running request began, oldest first
  #shedAt = -Infinity;
  #greetingMs = 0; // how long the latest greeting took
  #nextProbe = 0;
  #awaitsLateAnswer = false;
  #closed = false;

  constructor(
    readonly address: string,
    { token, tls }: Credentials,
    timing: Timing,
  ) {
    this.#timing = timing;
    const url = parseAddress(address, tls !== undefined);
    const secure = url.protocol === "https:";
    this.#target = {
      host: url.hostname.replace(/^\[|\]$/g, ""),
      port: Number(url.port || (secure ? 443 : 80)),
      tls: secure ? (tls ?? {}) : undefined,
      rotation: 0,
    };
    this.#headers = `Host: ${url.host}\r\n`;
    if (token !== undefined) {
      if (!/^[!-~]+$/.test(token)) {
        throw invalid("token", "must consist of printable ASCII characters, without spaces or line breaks");
      }
      this.#headers += `Ringlimit-Token: ${token}\r\n`;
    }
    this.#dialer = new Dialer(this.#target, this.#headers, timing.clock, timing.alone);
  }

  get running(): number {
    return this.#requests.length;
  }

  /** Reports whether the node is healthy and keeps up with its calls. */
  isPrompt(): boolean {
    const now = performance.now();
    const oldest = this.#requests[0] ?? now;
    return this.healthy && now - oldest < promptMs && now - this.#shedAt > shedMemoryMs;
  }

  post(path: string, body: string, timeoutMs: number, connectTimeoutMs: number, signal?: AbortSignal): Promise<Response> {
    const bodyHeaders = `Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n`;
    const message = `POST ${path} HTTP/1.1\r\n${this.#headers}${bodyHeaders}\r\n${body}`;
    const hasTimeToGreet = 2 * this.#greetingMs <= timeoutMs;
    const idle = hasTimeToGreet ? this.#takeRecent() : this.#takeIdle();
    return idle ? this.#send(idle, message, timeoutMs, signal) : this.#dialAndSend(message, timeoutMs, connectTimeoutMs, signal);
  }

  /** Finds out in the background whether a node that keeps a call waiting is down or only busy. */
  suspect(): void {
    this.#timing.liveness.noteOverdueCall(this.address, performance.now());
    this.livenessProbe ??= this.#probeLiveness();
  }

  /** Keeps calls away from the node while another node is healthy. */
  avoid(): void {
    this.healthy = false;
    this.#closeIdle();
  }

  /** Asks in the background whether the node is ready again, at most once a second. */
  probe(): void {
    const now = performance.now();
    if (now < this.#nextProbe) {
      return;
    }
    this.#nextProbe = now + probeIntervalMs;
    const message = `GET /readyz?serving=joined HTTP/1.1\r\n${this.#headers}\r\n`;
    this.#send(this.#connection(probeTimeoutMs), message, probeTimeoutMs).then(
      (response) => (this.healthy = response.status === 200 && !response.draining),
      () => (this.healthy = false),
    );
  }

  /** Closes each connection as soon as it is idle. */
  close(): void {
    this.#closed = true;
    this.#closeIdle();
  }

  async #probeLiveness(): Promise<void> {
    const { liveness } = this.#timing;
    const startedAt = performance.now();
    if (await this.#failsLivenessProbe()) {
      liveness.noteFailedProbe(this.address, startedAt);
    }
    this.livenessProbe = undefined;
    if (liveness.isDown(this.address)) {
      this.avoid();
    }
  }

  #failsLivenessProbe(): Promise<boolean> {
    const { clock } = this.#timing;
    const timeoutMs = this.#timing.timeoutMs * livenessProbeShare;
    const startedAt = clock.now();
    const connection = this.#connection(timeoutMs);
    const message = `GET /livez HTTP/1.1\r\n${this.#headers}\r\n`;
    const answer = this.#send(connection, message, timeoutMs + lateAnswerMs);
    return new Promise((resolve) => {
      const due = clock.after(timeoutMs, () => {
        resolve(true);
        void this.#awaitLateAnswer(connection, answer, startedAt);
      });
      void answer
        .then(
          ({ status }) => resolve(status !== 200),
          (error: unknown) => resolve(!isOverload(error)),
        )
        .finally(() => clock.cancel(due));
    });
  }

  /** Only one probe waits at a time, so that a hung node does not collect connections. */
  async #awaitLateAnswer(connection: Connection, answer: Promise<Response>, startedAt: number): Promise<void> {
    if (this.#awaitsLateAnswer) {
      connection.expire();
      return;
    }
    const { clock, liveness } = this.#timing;
    this.#awaitsLateAnswer = true;
    connection.unref();
    const response = await answer.catch(() => undefined);
    this.#awaitsLateAnswer = false;
    if (response?.status === 200) {
      liveness.noteLateAnswer(performance.now(), clock.now() - startedAt);
    }
  }

  #connection(connectTimeoutMs: number): Connection {
    return this.#takeRecent() ?? new Connection(this.#target, this.#timing.clock, connectTimeoutMs);
  }

  async #dialAndSend(message: string, timeoutMs: number, connectTimeoutMs: number, signal?: AbortSignal): Promise<Response> {
    const { clock } = this.#timing;
    const deadline = clock.now() + timeoutMs;
    const startedAt = performance.now();
    this.#requests.push(startedAt);
    const { connection, greetingMs } = await this.#dialer.open(connectTimeoutMs, this.#takeIdle()).finally(() => {
      this.#requests.splice(this.#requests.indexOf(startedAt), 1);
    });
    this.#greetingMs = greetingMs;
    const leftMs = deadline - clock.now();
    if (greetingMs > 0 && leftMs < greetingMs) {
      // The call would be counted but time out, and its connection would be closed. Then no call would ever succeed.
      this.#keep(connection, performance.now());
      throw new Timeout("unavailable", "connecting left too little time for the call");
    }
    if (signal?.aborted) {
      this.#keep(connection, performance.now());
      signal.throwIfAborted();
    }
    return this.#send(connection, message, leftMs, signal);
  }

  async #send(connection: Connection, message: string, timeoutMs: number, signal?: AbortSignal): Promise<Response> {
    const startedAt = performance.now();
    this.#requests.push(startedAt);
    const stopListening = signal && connection.expireOn(signal);
    try {
      const response = await connection.send(message, timeoutMs);
      const now = performance.now();
      if (response.status === 200 || response.overloaded) {
        this.#timing.liveness.noteAnswer(this.address, now);
      }
      if (response.overloaded) {
        this.#shedAt = now;
      }
      if (response.draining) {
        this.avoid();
      }
      if (response.closes || response.draining || isServerError(response)) {
        connection.close();
      } else {
        this.#keep(connection, now);
      }
      return response;
    } finally {
      stopListening?.();
      this.#requests.splice(this.#requests.indexOf(startedAt), 1);
    }
  }

  #keep(connection: Connection, now: number): void {
    if (this.#closed) {
      connection.close();
    } else {
      this.#idle.push({ connection, since: now });
    }
  }

  /** Returns an idle connection that needs no greeting. */
  #takeRecent(): Connection | undefined {
    const oldest = performance.now() - greetAfterMs;
    for (let idle = this.#idle.at(-1); idle && idle.since > oldest; idle = this.#idle.at(-1)) {
      this.#idle.pop();
      if (idle.connection.open) {
        return idle.connection;
      }
    }
    return undefined;
  }

  #takeIdle(): Connection | undefined {
    for (let idle = this.#idle.pop(); idle; idle = this.#idle.pop()) {
      if (idle.connection.open && performance.now() - idle.since < maxIdleMs) {
        return idle.connection;
      }
      idle.connection.close();
    }
    return undefined;
  }

  #closeIdle(): void {
    for (const { connection } of this.#idle.splice(0)) {
      connection.close();
    }
  }
}

export function parseAddress(address: string, secure: boolean): URL {
  const hostAndPort = /:\d+\/?$/.test(address) ? address : `${address}:${defaultPort}`;
  const text = address.includes("://") ? address : `${secure ? "https" : "http"}://${hostAndPort}`;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`) {
    throw invalid("addresses", "each address must look like host:7700 or https://host:7700");
  }
  if (secure && url.protocol === "http:") {
    throw invalid("addresses", `${address} is plain text, but the option tls is set`);
  }
  return url;
}
