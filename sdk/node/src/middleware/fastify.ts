import type { FastifyReply, FastifyRequest } from "fastify";
import type { Client } from "../client.js";
import type { Hold } from "../hold.js";
import { Gate, type MiddlewareOptions } from "./gate.js";

export type { MiddlewareOptions, RequestFields } from "./gate.js";

declare module "fastify" {
  interface FastifyRequest {
    /** The request's hold, if the option `holds` is set. */
    ringlimitHold?: Hold;
  }
}

type Hook = (request: FastifyRequest, reply: FastifyReply, done: (error?: Error) => void) => void;

/** Returns a Fastify hook, for `onRequest` or `preHandler`, that applies the cluster's rules. */
export function ringlimit(client: Client, options: MiddlewareOptions<FastifyRequest> = {}): Hook {
  const gate = new Gate(client, options);
  return (request, reply, done) => {
    gate
      .admit(request, request.raw, reply.raw, request.originalUrl)
      .then(({ headers, refusal, hold }) => {
        void reply.headers(headers);
        if (refusal) {
          void reply.code(refusal.status).send(Buffer.from(refusal.body));
          return;
        }
        request.ringlimitHold = hold;
        done();
      })
      .catch(done);
  };
}
