import net from "node:net";
import tls from "node:tls";
import { asError, RinglimitError } from "../errors.js";
import type { Alarm, LoopClock } from "./clock.js";
import { rotatedLookup } from "./lookup.js";
import { parseResponse, type Response } from "./response.js";
import { isShortage } from "./shortage.js";

export interface Target {
  host: string;
  port: number;
  /** Undefined for a plain-text connection. */
  tls: tls.ConnectionOptions | undefined;
  /** Selects which of the host's addresses is tried first. It grows with each connection that finds no node. */
  rotation: number;
}

/** A node did not react in time. It may be down, or only busy. */
export class Timeout extends RinglimitError {}

const readBuffer = Buffer.allocUnsafe(64 * 1024); // shared by all connections

interface Exchange {
  message: string;
  sent: boolean;
  deadline: Alarm;
  resolve: (response: Response) => void;
  reject: (error: RinglimitError) => void;
}

/**
 * An HTTP/1.1 connection that carries one request at a time. It uses a socket directly, because node:http needs several
 * times as much CPU. A request is written only once the connection is established, so every error can say whether the
 * node may have received the request.
 */
export class Connection {
  /** When the connection was established, on the loop's clock. */
  establishedAt = 0;

  readonly #socket: net.Socket;
  readonly #clock: LoopClock;
  readonly #connectDeadline: Alarm;
  #established = false;
  #hasAnswered = false;
  #exchange: Exchange | undefined;
  #received: Buffer | undefined;

  constructor(target: Target, clock: LoopClock, connectTimeoutMs: number) {
    const { host, port } = target;
    const servername = net.isIP(host) === 0 ? host : undefined;
    // Bun 1.3 passes its own buffer instead of filling ours.
    const callback = (length: number, buffer: Uint8Array) => this.#read((buffer as Buffer).subarray(0, length));
    const onread = { buffer: readBuffer, callback };
    const lookup = target.rotation > 0 ? { lookup: rotatedLookup(target.rotation) } : {};
    const options = { host, port, onread, ...lookup }; // onread bypasses the socket's stream
    const socket = target.tls ? tls.connect({ servername, ...target.tls, ...options }) : net.connect(options);
    this.#socket = socket;
    socket.setNoDelay(true);
    this.#clock = clock;
    this.#connectDeadline = clock.after(connectTimeoutMs, () => {
      this.#fail(new Timeout("unavailable", "connecting timed out"));
    });
    socket.once(target.tls ? "secureConnect" : "connect", () => {
      clock.cancel(this.#connectDeadline);
      this.#established = true;
      this.establishedAt = clock.now();
      this.#write();
    });
    socket.on("data", (bytes: Buffer) => this.#read(bytes)); // for runtimes that ignore onread
    socket.on("error", (error: NodeJS.ErrnoException) => this.#break(describe(error), isShortage(error)));
    socket.on("end", () => {
      const advice = this.#hasAnswered ? "" : "; check that this is the node's HTTP port";
      this.#break(`the node closed the connection${advice}`);
    });
  }

  get open(): boolean {
    return !this.#socket.destroyed;
  }

  send(message: string, timeoutMs: number): Promise<Response> {
    return new Promise((resolve, reject) => {
      const deadline = this.#clock.after(timeoutMs, () => this.expire());
      this.#exchange = { message, sent: false, deadline, resolve, reject };
      this.#socket.ref();
      if (this.#established) {
        this.#write();
      }
    });
  }

  /** Stops waiting for the response. */
  expire(): void {
    this.#fail(new Timeout("timeout", "no response arrived in time", { mayHaveCounted: this.#exchange?.sent }));
  }

  /** Stops waiting for the response once the signal is aborted. It returns a function that undoes this. */
  expireOn(signal: AbortSignal): () => void {
    const expire = () => this.expire();
    signal.addEventListener("abort", expire);
    return () => signal.removeEventListener("abort", expire);
  }

  /** Lets the process exit while the response is outstanding. */
  unref(): void {
    this.#socket.unref();
  }

  close(): void {
    this.#clock.cancel(this.#connectDeadline);
    this.#socket.destroy();
  }

  #write(): void {
    if (this.#exchange) {
      this.#exchange.sent = true;
      this.#socket.write(this.#exchange.message);
    }
  }

  /** The bytes are valid only during the call. It returns true, so that the socket continues to read. */
  #read(bytes: Buffer): true {
    if (!this.#exchange) {
      this.close();
      return true;
    }
    const received = this.#received ? Buffer.concat([this.#received, bytes]) : bytes;
    try {
      const response = parseResponse(received);
      if (response) {
        this.#hasAnswered = true;
        this.#endExchange()?.resolve(response);
      } else {
        this.#received = received === bytes ? Buffer.from(bytes) : received;
      }
    } catch (error) {
      this.#break(asError(error).message);
    }
    return true;
  }

  #break(message: string, overloaded = false): void {
    const sent = this.#exchange?.sent;
    this.#fail(new RinglimitError(sent ? "lost" : "unavailable", message, { mayHaveCounted: sent, overloaded }));
  }

  #fail(error: RinglimitError): void {
    this.close();
    this.#endExchange()?.reject(error);
  }

  #endExchange(): Exchange | undefined {
    const exchange = this.#exchange;
    if (exchange) {
      this.#clock.cancel(exchange.deadline);
    }
    this.#socket.unref(); // an idle connection does not keep the process alive
    this.#exchange = undefined;
    this.#received = undefined;
    return exchange;
  }
}

function describe({ code, message }: NodeJS.ErrnoException): string {
  if (code === "ERR_SSL_WRONG_VERSION_NUMBER") {
    return "the port does not use TLS";
  }
  return message.trim() || String(code);
}
