import { asError, isOverload, RinglimitError } from "../errors.js";
import type { LoopClock } from "./clock.js";
import { Connection, type Target, Timeout } from "./connection.js";
import type { Response } from "./response.js";

const maxDials = 8;
const maxPatienceMs = 500;
// A dial is slow once it has taken this many times as long as the last successful dial.
const slownessFactor = 4;

/** A connection that is ready for a call. */
export interface Opened {
  connection: Connection;
  /** How long the node took to answer the greeting on this connection. */
  greetingMs: number;
}

/** How a dial has ended. */
type Outcome = { connection: Connection; startedAt: number } & ({ response: Response } | { error: unknown });

/** The dials of one call that have not ended yet. */
type Dials = Map<Connection, Promise<Outcome>>;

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

  /** With `redials`, a slow or failed dial is followed by others, which a load balancer may send to another node. */
  constructor(target: Target, headers: string, clock: LoopClock, redials: boolean) {
    this.#target = target;
    this.#greeting = `GET /livez?greeting HTTP/1.1\r\n${headers}\r\n`;
    this.#clock = clock;
    this.#redials = redials;
  }

  /** `idle` is an old connection to greet before any new one. A slow dial continues while the next dials run. */
  async open(timeoutMs: number, idle?: Connection): Promise<Opened> {
    const dials: Dials = new Map();
    try {
      const opened = await this.#race(dials, timeoutMs, idle);
      this.#unreachable = false;
      return opened;
    } catch (error) {
      this.#unreachable = true;
      throw asUnsent(error);
    } finally {
      for (const connection of dials.keys()) {
        connection.expire();
      }
    }
  }

  async #race(dials: Dials, timeoutMs: number, idle: Connection | undefined): Promise<Opened> {
    const deadline = this.#clock.now() + timeoutMs;
    let dialsLeft = this.#redials && !this.#unreachable ? maxDials - 1 : 0;
    this.#dial(dials, deadline, idle);
    for (;;) {
      const outcome = await this.#nextOutcome(dials, dialsLeft > 0 ? this.#patience(timeoutMs) : Infinity);
      const now = this.#clock.now();
      if (outcome && "response" in outcome) {
        const hasTime = deadline - now > slownessFactor * (now - outcome.startedAt);
        const { closes, draining } = outcome.response;
        if (!(closes && draining && dialsLeft > 0 && hasTime)) {
          return this.#accept(outcome, deadline);
        }
        outcome.connection.close(); // the next connection may reach a node that is not stopping
      }
      this.#target.rotation++;
      const failure = outcome && "error" in outcome ? outcome : undefined;
      if (now >= deadline || isOverload(failure?.error)) {
        dialsLeft = 0;
      }
      if (dialsLeft > 0) {
        dialsLeft--;
        this.#dial(dials, deadline);
      } else if (dials.size === 0) {
        throw asError(failure?.error);
      }
    }
  }

  #dial(dials: Dials, deadline: number, idle?: Connection): void {
    const startedAt = this.#clock.now();
    const connection = idle ?? new Connection(this.#target, this.#clock, deadline - startedAt);
    const outcome = this.#greet(connection, deadline - startedAt).then(
      (response) => ({ connection, startedAt, response }),
      (error: unknown) => ({ connection, startedAt, error }),
    );
    dials.set(connection, outcome);
  }

  async #greet(connection: Connection, timeoutMs: number): Promise<Response> {
    const response = await connection.send(this.#greeting, timeoutMs);
    if (isServerError(response)) {
      connection.close();
      throw new RinglimitError("unavailable", `the response with status ${response.status} is not from ringlimit`);
    }
    return response;
  }

  /** Removes the first dial that ends, and returns its outcome. It returns undefined if none ends in time. */
  async #nextOutcome(dials: Dials, timeoutMs: number): Promise<Outcome | undefined> {
    const outcome = await new Promise<Outcome | undefined>((resolve) => {
      const alarm = this.#clock.after(timeoutMs, () => resolve(undefined));
      void Promise.race(dials.values()).then((first) => {
        this.#clock.cancel(alarm);
        resolve(first);
      });
    });
    if (outcome) {
      dials.delete(outcome.connection);
    }
    return outcome;
  }

  #accept({ connection, startedAt, response }: Outcome & { response: Response }, deadline: number): Opened {
    const now = this.#clock.now();
    this.#lastDialMs = now - startedAt;
    if (response.closes) {
      // A stopping node still decides checks, but answers only one request on each connection. So do some proxies.
      connection.close();
      return { connection: new Connection(this.#target, this.#clock, deadline - now), greetingMs: 0 };
    }
    return { connection, greetingMs: now - Math.max(startedAt, connection.establishedAt) };
  }

  /** Returns how long to wait for a connection before trying another. */
  #patience(timeoutMs: number): number {
    if (this.#lastDialMs === undefined) {
      return timeoutMs / 2;
    }
    return Math.max(Math.min(timeoutMs / maxDials, maxPatienceMs), slownessFactor * this.#lastDialMs);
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
