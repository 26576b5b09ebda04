import type { IncomingHttpHeaders } from "node:http";
import type { Hold } from "../hold.js";
import type { HeaderStore } from "./nesting.js";
import type { Routing } from "./route.js";

/** The part of an IncomingMessage that identifies a client. */
export interface RequestHead {
  method?: string;
  headers: IncomingHttpHeaders;
  /** Serverless adapters and mock requests set only `headers`. */
  rawHeaders?: string[];
  socket: { remoteAddress?: string };
  httpVersionMajor?: number;
}

/** A request and its response, without the framework. */
export interface Exchange {
  /** The object that nested middlewares share. */
  readonly request: object;
  readonly head: RequestHead;
  /** The request's target, as the client sent it. */
  readonly target: string;
  readonly routing: Routing;
  /** Where the response's headers are kept, if they can be set before the handler runs. */
  readonly headerStore?: HeaderStore;
  readonly headersSent: boolean;
  /** A TCP connection that its client has reset has no remote address, and must not pass for a Unix socket. */
  readonly hasLostItsAddress: boolean;
  /** The client has left, or other code has answered. */
  readonly hasEnded: boolean;
  /** Takes over the hold of an allowed request. */
  settleAtEnd(hold: Hold, onError: (error: unknown) => void, awaitsCost?: boolean): void;
}
