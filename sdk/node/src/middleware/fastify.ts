import type { FastifyReply, FastifyRequest } from "fastify";
import type { Client } from "../client.js";
import type { Hold } from "../hold.js";
import { booleanOption } from "../options.js";
import { Gate, type MiddlewareOptions } from "./gate.js";

export type { MiddlewareOptions, RequestClient, RequestFields } from "./gate.js";

declare module "fastify" {
  interface FastifyRequest {
    /** The request's hold, if a rule holds quota for the request. */
    ringlimitHold?: Hold;
  }
}

type Hook = (request: FastifyRequest, reply: FastifyReply, done: (error?: Error) => void) => void;

/** Returns a Fastify hook, for `onRequest` or `preHandler`, that applies the cluster's rules. */
export function ringlimit(client: Client, options: MiddlewareOptions<FastifyRequest> = {}): Hook {
  const gate = new Gate(client, options);
  const configuredLowercase = booleanOption("lowercasePath", options.lowercasePath);
  return (request, reply, done) => {
    const lowercasePath = configuredLowercase ?? ignoresCase(request);
    const routing = { lowercasePath, semicolonEndsPath: endsPathAtSemicolon(request) };
    const target = request.originalUrl;
    gate
      .admit(request, { request: request.raw, response: reply.raw, headerStore: reply, target, routing })
      .then(({ headers, status, body = "", hold }) => {
        if (reply.sent) {
          return; // other code, such as a timeout, has answered during the check
        }
        void reply.headers(headers);
        if (status !== undefined) {
          void reply.code(status).send(Buffer.from(body)); // for a string, Fastify would change the Content-Type
          return;
        }
        if (hold) {
          request.ringlimitHold = hold;
        }
        done();
      })
      .catch(done);
  };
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
