import type { IncomingMessage, ServerResponse } from "node:http";
import type { Hold } from "../hold.js";
import type { Exchange } from "./exchange.js";
import type { HeaderStore } from "./nesting.js";
import { keepRepeatedHeaders } from "./repeated-headers.js";
import type { Routing } from "./route.js";
import { settleAtEnd } from "./settle.js";

/** A request to Node's HTTP server. */
export class NodeExchange implements Exchange {
  constructor(
    readonly request: IncomingMessage,
    readonly response: ServerResponse,
    readonly target: string,
    readonly routing: Routing,
    readonly headerStore: HeaderStore = response,
  ) {
    // A mock may lack the method.
    if ((response as Partial<ServerResponse>).getHeaderNames?.().length === 0) {
      keepRepeatedHeaders(response);
    }
  }

  get head(): IncomingMessage {
    return this.request;
  }

  get headersSent(): boolean {
    return this.response.headersSent;
  }

  get hasLostItsAddress(): boolean {
    const { socket } = this.request;
    return socket.remoteAddress === undefined && (socket.destroyed || socket.localAddress !== undefined);
  }

  get hasEnded(): boolean {
    return this.request.socket.destroyed || this.response.writableEnded;
  }

  settleAtEnd(hold: Hold, onError: (error: unknown) => void, awaitsCost?: boolean): void {
    settleAtEnd(hold, this.request, this.response, onError, awaitsCost);
  }
}
