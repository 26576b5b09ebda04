import type { FastifyReply, FastifyRequest } from "fastify";
import type { Client } from "../client.js";
import type { Hold } from "../hold.js";
import { booleanOption, functionOption } from "../options.js";
import { type Denial, denialOf } from "./denial.js";
import { Gate, type MiddlewareOptions } from "./gate.js";
import { warnOfUnknownOptions } from "./known-options.js";
import { NodeExchange } from "./node-exchange.js";

export type { Denial } from "./denial.js";
export type { MiddlewareOptions, RequestClient, RequestFields } from "./gate.js";

declare module "fastify" {
  interface FastifyRequest {
    /** The request's hold, if a rule holds quota for the request. */
    ringlimitHold?: Hold;
  }
}

type Hook = (request: FastifyRequest, reply: FastifyReply, done: (error?: Error) => void) => void;

interface FastifyOptions extends MiddlewareOptions<FastifyRequest> {
  /** Sends or returns the reply to a denied request. The status and the rate limit headers are already set. */
  handler?: (request: FastifyRequest, reply: FastifyReply, denial: Denial) => unknown;
}

/** Returns a Fastify hook, for `onRequest` or `preHandler`, that applies the cluster's rules. */
export function ringlimit(client: Client, options: FastifyOptions = {}): Hook {
  warnOfUnknownOptions(options, ["handler"]);
  const handler = functionOption("handler", options.handler);
  const gate = new Gate(client, options);
  const configuredLowercase = booleanOption("lowercasePath", options.lowercasePath);
  return (request, reply, done) => {
    const lowercasePath = configuredLowercase ?? ignoresCase(request);
    const routing = { lowercasePath, semicolonEndsPath: endsPathAtSemicolon(request) };
    gate
      .admit(request, new NodeExchange(request.raw, reply.raw, request.originalUrl, routing, reply))
      .then(async (admission) => {
        const { headers, status, body = "", hold } = admission;
        if (reply.sent) {
          return; // other code, such as a timeout, has answered during the check
        }
        const denial = handler && denialOf(admission);
        if (denial) {
          const payload = await handler(request, reply.code(denial.status).headers(denial.headers), denial);
          sendResult(reply, payload);
          return;
        }
        void reply.headers(headers);
        if (status !== undefined) {
          void reply.code(status).send(Buffer.from(body)); // for a string, Fastify would change the Content-Type
          return;
        }
        if (!reply.raw.headersSent) {
          for (const [name, value] of Object.entries(headers)) {
            reply.raw.setHeader(name, value); // for a handler that writes to reply.raw
          }
        }
        if (hold) {
          request.ringlimitHold = hold;
        }
        done();
      })
      .catch(done);
  };
}

/** Like a route's handler, the handler of a denial may return its payload. */
function sendResult(reply: FastifyReply, payload: unknown): void {
  if (payload !== undefined && !reply.sent) {
    void reply.send(payload);
  }
}

function ignoresCase({ server }: FastifyRequest): boolean {
  const { caseSensitive, routerOptions } = server.initialConfig;
  return caseSensitive === false || routerOptions?.caseSensitive === false;
}

/** Old releases of Fastify have no such option, and always end a path at a semicolon. */
function endsPathAtSemicolon({ server }: FastifyRequest): boolean {
  const { useSemicolonDelimiter, routerOptions } = server.initialConfig;
  const router = routerOptions as { useSemicolonDelimiter?: boolean } | undefined; // Fastify's type omits the option
  return useSemicolonDelimiter !== false || router?.useSemicolonDelimiter === true;
}
