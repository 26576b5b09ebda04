import { asError, isOverload, RinglimitError } from "../errors.js";
import type { LoopClock } from "./clock.js";
import { Connection, type Target, Timeout } from "./connection.js";
import type { Response } from "./response.js";

const maxDials = 8;
const maxPatienceMs = 500;
// A connection gets at least this many times as long as the last one took.
const slownessFactor = 4;

/** Reports whether a proxy has answered in place of a node, or the node cannot serve. */
export function isServerError({ status, overloaded }: Response): boolean {
  return status >= 500 && !overloaded;
}

/**
 * Opens connections on which a node has answered a greeting. A sidecar accepts connections even if its node is dead,
 * and a check that is lost there could not be sent again.
 */
export class Dialer {
  readonly #target: Target;
  readonly #greeting: string;
  readonly #clock: LoopClock;
  readonly #redials: boolean;
  #lastDialMs: number | undefined;
  #unreachable = false;

  /** With `redials`, a failed connection is followed by others, which a load balancer may send to another node. */
  constructor(target: Target, headers: string, clock: LoopClock, redials: boolean) {
    this.#target = target;
    this.#greeting = `GET /livez?greeting HTTP/1.1\r\n${headers}\r\n`;
    this.#clock = clock;
    this.#redials = redials;
  }

  async open(timeoutMs: number): Promise<Connection> {
    const deadline = this.#clock.now() + timeoutMs;
    const dials = this.#redials && !this.#unreachable ? maxDials : 1;
    for (let dial = 1; ; dial++) {
      const startedAt = this.#clock.now();
      const patienceMs = dial < dials ? this.#patience(timeoutMs) : Infinity;
      try {
        const connection = await this.#dial(Math.min(patienceMs, deadline - startedAt));
        this.#lastDialMs = this.#clock.now() - startedAt;
        this.#unreachable = false;
        return connection;
      } catch (error) {
        if (dial === dials || isOverload(error) || this.#clock.now() >= deadline) {
          this.#unreachable = true;
          throw asUnsent(error);
        }
      }
    }
  }

  /** Returns how long to wait for a connection before trying another. */
  #patience(timeoutMs: number): number {
    if (this.#lastDialMs === undefined) {
      return timeoutMs / 2;
    }
    return Math.max(Math.min(timeoutMs / maxDials, maxPatienceMs), slownessFactor * this.#lastDialMs);
  }

  async #dial(timeoutMs: number): Promise<Connection> {
    const connection = new Connection(this.#target, this.#clock, timeoutMs);
    const response = await connection.send(this.#greeting, timeoutMs);
    if (isServerError(response)) {
      connection.close();
      throw new RinglimitError("unavailable", `the response with status ${response.status} is not from ringlimit`);
    }
    if (response.closes) {
      // A stopping node still decides checks, but answers only one request on each connection.
      connection.close();
      return new Connection(this.#target, this.#clock, timeoutMs);
    }
    return connection;
  }
}

/** Only the greeting was sent, so the call cannot have been counted. */
function asUnsent(error: unknown): RinglimitError {
  const { message } = asError(error);
  if (error instanceof Timeout) {
    return new Timeout("unavailable", message);
  }
  return new RinglimitError("unavailable", message, { overloaded: isOverload(error) });
}
