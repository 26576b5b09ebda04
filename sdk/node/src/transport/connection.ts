import net from "node:net";
import tls from "node:tls";
import { asError, RinglimitError } from "../errors.js";
import { parseResponse, type Response } from "./response.js";

export interface Target {
  host: string;
  port: number;
  /** Undefined for a plain-text connection. */
  tls: tls.ConnectionOptions | undefined;
}

interface Exchange {
  message: string;
  sent: boolean;
  timer: NodeJS.Timeout;
  resolve: (response: Response) => void;
  reject: (error: RinglimitError) => void;
}

/**
 * An HTTP/1.1 connection that carries one request at a time. It uses a socket directly, because node:http needs several
 * times as much CPU. A request is written only once the connection is established, so every error can say whether the
 * node may have received the request.
 */
export class Connection {
  readonly #socket: net.Socket;
  #established = false;
  #exchange: Exchange | undefined;
  #received: Buffer | undefined;

  constructor(target: Target, connectTimeoutMs: number) {
    const { host, port } = target;
    const servername = net.isIP(host) === 0 ? host : undefined;
    const socket = target.tls ? tls.connect({ servername, ...target.tls, host, port }) : net.connect(port, host);
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.unref(); // the timer of a running exchange keeps the process alive
    const connectTimer = afterPendingInput(connectTimeoutMs, () => {
      if (!this.#established) {
        this.#fail("unavailable", "connecting timed out");
      }
    }).unref();
    socket.once(target.tls ? "secureConnect" : "connect", () => {
      clearTimeout(connectTimer);
      this.#established = true;
      this.#write();
    });
    socket.on("data", (bytes: Buffer) => this.#read(bytes));
    socket.on("error", (error: NodeJS.ErrnoException) => this.#break(error.message || String(error.code)));
    socket.on("end", () => this.#break("the node closed the connection"));
  }

  get open(): boolean {
    return !this.#socket.destroyed;
  }

  send(message: string, timeoutMs: number): Promise<Response> {
    return new Promise((resolve, reject) => {
      const timer = afterPendingInput(timeoutMs, () => {
        if (this.#exchange === exchange) {
          this.#fail("timeout", "no response arrived in time");
        }
      });
      const exchange: Exchange = { message, sent: false, timer, resolve, reject };
      this.#exchange = exchange;
      if (this.#established) {
        this.#write();
      }
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #write(): void {
    if (this.#exchange) {
      this.#exchange.sent = true;
      this.#socket.write(this.#exchange.message);
    }
  }

  #read(bytes: Buffer): void {
    if (!this.#exchange) {
      this.close();
      return;
    }
    this.#received = this.#received ? Buffer.concat([this.#received, bytes]) : bytes;
    try {
      const response = parseResponse(this.#received);
      if (response) {
        this.#endExchange()?.resolve(response);
      }
    } catch (error) {
      this.#break(asError(error).message);
    }
  }

  #break(message: string): void {
    this.#fail(this.#exchange?.sent ? "lost" : "unavailable", message);
  }

  #fail(code: "lost" | "unavailable" | "timeout", message: string): void {
    this.close();
    const exchange = this.#endExchange();
    exchange?.reject(new RinglimitError(code, message, { mayHaveCounted: exchange.sent }));
  }

  #endExchange(): Exchange | undefined {
    const exchange = this.#exchange;
    clearTimeout(exchange?.timer);
    this.#exchange = undefined;
    this.#received = undefined;
    return exchange;
  }
}

/**
 * Like setTimeout, but lets the event loop read its sockets first. After the application has blocked the loop, timers
 * run before input, although the response may have arrived in time.
 */
function afterPendingInput(ms: number, callback: () => void): NodeJS.Timeout {
  return setTimeout(() => setImmediate(callback), Math.ceil(ms));
}
