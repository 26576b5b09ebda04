import type { Request, RequestHandler } from "express";
import type { Client } from "../client.js";
import { Gate, type MiddlewareOptions } from "./gate.js";

export type { MiddlewareOptions, RequestFields } from "./gate.js";

/** Returns Express middleware that applies the cluster's rules. A request's hold is in `res.locals.ringlimitHold`. */
export function ringlimit(client: Client, options: MiddlewareOptions<Request> = {}): RequestHandler {
  const gate = new Gate(client, options);
  return (request, response, next) => {
    gate
      .admit(request, request, response, request.originalUrl)
      .then(({ headers, refusal, hold }) => {
        response.set(headers);
        if (refusal) {
          response.status(refusal.status).end(refusal.body);
          return;
        }
        response.locals.ringlimitHold = hold;
        next();
      })
      .catch(next);
  };
}
