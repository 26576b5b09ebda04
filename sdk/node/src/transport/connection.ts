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

const readBuffer = Buffer.allocUnsafe(64 * 1024); // shared by all connections

interface Exchange {
  message: string;
  sent: boolean;
  deadline: number;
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
  #hasAnswered = false;
  #exchange: Exchange | undefined;
  #received: Buffer | undefined;
  #watchdog: { timer: NodeJS.Timeout; at: number } | undefined;

  constructor(target: Target, connectTimeoutMs: number) {
    const { host, port } = target;
    const servername = net.isIP(host) === 0 ? host : undefined;
    const onread = { buffer: readBuffer, callback: (length: number) => this.#read(readBuffer.subarray(0, length)) };
    const options = { host, port, onread }; // onread bypasses the socket's stream
    const socket = target.tls ? tls.connect({ servername, ...target.tls, ...options }) : net.connect(options);
    this.#socket = socket;
    socket.setNoDelay(true);
    const connectTimer = afterPendingInput(connectTimeoutMs, () => {
      if (!this.#established) {
        this.#fail("unavailable", "connecting timed out");
      }
    });
    socket.once(target.tls ? "secureConnect" : "connect", () => {
      clearTimeout(connectTimer);
      this.#established = true;
      this.#write();
    });
    socket.on("error", (error: NodeJS.ErrnoException) => this.#break(describe(error)));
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
      const deadline = performance.now() + timeoutMs;
      this.#exchange = { message, sent: false, deadline, resolve, reject };
      this.#socket.ref();
      this.#watch(deadline);
      if (this.#established) {
        this.#write();
      }
    });
  }

  close(): void {
    this.#stopWatching();
    this.#socket.destroy();
  }

  #write(): void {
    if (this.#exchange) {
      this.#exchange.sent = true;
      this.#socket.write(this.#exchange.message);
    }
  }

  /** Looks at the running exchange by this time. Exchanges share the timer, because a timer each would be costly. */
  #watch(deadline: number): void {
    if (this.#watchdog && this.#watchdog.at <= deadline) {
      return;
    }
    clearTimeout(this.#watchdog?.timer);
    const timer = afterPendingInput(deadline - performance.now(), () => this.#enforceDeadline());
    this.#watchdog = { timer, at: deadline };
  }

  #enforceDeadline(): void {
    this.#stopWatching();
    if (!this.#exchange) {
      return;
    }
    if (performance.now() < this.#exchange.deadline) {
      this.#watch(this.#exchange.deadline);
    } else {
      this.#fail("timeout", "no response arrived in time");
    }
  }

  #stopWatching(): void {
    clearTimeout(this.#watchdog?.timer);
    this.#watchdog = undefined;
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

/**
 * Like setTimeout, but lets the event loop read its sockets first. After the application has blocked the loop, timers
 * run before input, although the response may have arrived in time.
 */
function afterPendingInput(ms: number, callback: () => void): NodeJS.Timeout {
  return setTimeout(() => setImmediate(callback), Math.max(1, Math.ceil(ms))).unref();
}
