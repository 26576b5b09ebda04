import type { Request, RequestHandler } from "express";
import type { Client } from "../client.js";
import { booleanOption } from "../options.js";
import { Gate, type MiddlewareOptions } from "./gate.js";

export type { MiddlewareOptions, RequestClient, RequestFields } from "./gate.js";

/** Returns Express middleware that applies the cluster's rules. A request's hold is in `res.locals.ringlimitHold`. */
export function ringlimit(client: Client, options: MiddlewareOptions<Request> = {}): RequestHandler {
  const gate = new Gate(client, options);
  // A Router ignores case even if its application does not.
  const lowercasePath = booleanOption("lowercasePath", options.lowercasePath) ?? true;
  const routing = { lowercasePath, semicolonEndsPath: false };
  return (request, response, next) => {
    gate
      .admit(request, { request, response, target: request.originalUrl, routing })
      .then(({ headers, status, body, hold }) => {
        if (response.writableEnded) {
          return; // other middleware, such as a timeout, has answered during the check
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
