import type { IncomingMessage, ServerResponse } from "node:http";
import type { Client } from "../client.js";
import { booleanOption } from "../options.js";
import { type Admission, Gate, type MiddlewareOptions } from "./gate.js";
import { warnOfUnknownOptions } from "./known-options.js";
import { NodeExchange } from "./node-exchange.js";

export type { Admission, MiddlewareOptions, RequestClient, RequestFields } from "./gate.js";

/** Decides a request and waits for any delay. The `request` option receives `context`. */
export type Admit<Context> = (
  context: Context,
  request: IncomingMessage,
  response: ServerResponse,
) => Promise<Admission>;

/**
 * Returns the core of the middleware, for any framework that runs on Node's HTTP server. The caller must send the
 * admission's `headers`. If the admission has a `status`, the caller must answer with that status and the `body`.
 */
export function ringlimit<Context>(client: Client, options: MiddlewareOptions<Context> = {}): Admit<Context> {
  warnOfUnknownOptions(options);
  const gate = new Gate(client, options);
  const lowercasePath = booleanOption("lowercasePath", options.lowercasePath) ?? true;
  const routing = { lowercasePath, semicolonEndsPath: false };
  return (context, request, response) => {
    return gate.admit(context, new NodeExchange(request, response, request.url ?? "/", routing));
  };
}
