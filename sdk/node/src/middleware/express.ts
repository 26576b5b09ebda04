import type { NextFunction, Request, RequestHandler, Response } from "express";
import type { Client } from "../client.js";
import { booleanOption, functionOption } from "../options.js";
import { type Denial, denialOf } from "./denial.js";
import { Gate, type MiddlewareOptions } from "./gate.js";
import { warnOfUnknownOptions } from "./known-options.js";
import { NodeExchange } from "./node-exchange.js";

export type { Denial } from "./denial.js";
export type { MiddlewareOptions, RequestClient, RequestFields } from "./gate.js";

interface ExpressOptions extends MiddlewareOptions<Request> {
  /** Writes the response to a denied request. The status and the rate limit headers are already set. */
  handler?: (request: Request, response: Response, next: NextFunction, denial: Denial) => unknown;
}

/** Returns Express middleware that applies the cluster's rules. A request's hold is in `res.locals.ringlimitHold`. */
export function ringlimit(client: Client, options: ExpressOptions = {}): RequestHandler {
  warnOfUnknownOptions(options, ["handler"]);
  const handler = functionOption("handler", options.handler);
  const gate = new Gate(client, options);
  // A Router ignores case even if its application does not.
  const lowercasePath = booleanOption("lowercasePath", options.lowercasePath) ?? true;
  const routing = { lowercasePath, semicolonEndsPath: false };
  return (request, response, next) => {
    gate
      .admit(request, new NodeExchange(request, response, request.originalUrl, routing))
      .then(async (admission) => {
        const { headers, status, body, hold } = admission;
        if (response.writableEnded) {
          return; // other middleware, such as a timeout, has answered during the check
        }
        const denial = handler && denialOf(admission);
        if (denial) {
          await handler(request, response.status(denial.status).set(denial.headers), next, denial);
          return;
        }
        // Earlier middleware may have begun a stream. An allowed request then continues without the headers.
        if (status !== undefined || !response.headersSent) {
          for (const [name, value] of Object.entries(headers)) {
            response.setHeader(name, value);
          }
        }
        if (status !== undefined) {
          response.status(status).end(request.method === "HEAD" ? undefined : body); // an adapter may send any body
          return;
        }
        if (hold) {
          response.locals.ringlimitHold = hold;
        }
        next();
      })
      .catch(next);
  };
}
