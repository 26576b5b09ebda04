// The Node.js service of TestMatrix in examples/gateways. Its argument is its address. The query of each request names a
// way of counting, the node's host, and how to identify the client.
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import fastifyRateLimit from "@fastify/rate-limit";
import { getRequestListener } from "@hono/node-server";
import { Reflector } from "@nestjs/core";
import { ExecutionContextHost } from "@nestjs/core/helpers/execution-context-host.js";
import { ThrottlerException, ThrottlerGuard } from "@nestjs/throttler";
import express, { type Request, type RequestHandler } from "express";
import { ipKeyGenerator, rateLimit } from "express-rate-limit";
import { slowDown } from "express-slow-down";
import Fastify, { type FastifyInstance } from "fastify";
import { RateLimiterRes } from "rate-limiter-flexible";
import { Client } from "../../src/index.js";
import { ringlimit as forExpress } from "../../src/middleware/express.js";
import { ringlimit as forFastify } from "../../src/middleware/fastify.js";
import { ringlimit as forFetch } from "../../src/middleware/fetch.js";
import { ringlimit as forHttp } from "../../src/middleware/http.js";
import { RinglimitStore } from "../../src/stores/express-rate-limit.js";
import { ringlimitStore } from "../../src/stores/fastify-rate-limit.js";
import { RinglimitThrottlerStorage } from "../../src/stores/nestjs-throttler.js";
import { RateLimiterRinglimit } from "../../src/stores/rate-limiter-flexible.js";

const limit = 5;
const hour = 3_600_000;
const inCode = { name: "login", limit, window: "1h" };

interface Setup {
  client: Client;
  byName: boolean;
  /** The size of an IPv6 client's network, unless the default applies. */
  prefix?: number;
}

type Application = (request: IncomingMessage, response: ServerResponse) => unknown;

function parameter(request: { url?: string }, name: string): string {
  return new URL(request.url ?? "", "http://service").searchParams.get(name) ?? "";
}

function nameOf(request: { url?: string }): string {
  return parameter(request, "name");
}

/** Returns the key as an application would choose it: the name, the network, or the address as it has arrived. */
function keyOf(request: Request, { byName, prefix }: Setup): string {
  const address = request.ip ?? "";
  if (byName) {
    return nameOf(request);
  }
  return prefix === undefined ? address : ipKeyGenerator(address, prefix);
}

function inExpress(middleware: RequestHandler): Application {
  const app = express().set("trust proxy", "loopback").set("env", "test");
  return app.use(middleware, (_, response) => void response.end());
}

async function inFastify(addLimits: (app: FastifyInstance) => unknown): Promise<Application> {
  const app = Fastify({ trustProxy: "loopback" });
  await addLimits(app);
  await app.get("/", () => "ok").ready();
  return (request, response) => app.routing(request, response);
}

/** Makes middleware of a library that throws if it denies a request. */
function deniesWith(denial: new () => object, decide: (request: Request) => Promise<unknown>): RequestHandler {
  return (request, response, next) => {
    decide(request).then(
      () => next(),
      (error: unknown) => (error instanceof denial ? response.sendStatus(429) : next(error)),
    );
  };
}

const ways: Record<string, (setup: Setup) => Application | Promise<Application>> = {
  express: ({ client, prefix }) => inExpress(forExpress(client, { ipv6Prefix: prefix })),
  fastify: ({ client, prefix }) => inFastify((app) => app.addHook("onRequest", forFastify(client, { ipv6Prefix: prefix }))),
  fetch({ client, prefix }) {
    const limited = forFetch(client, { trustedProxies: ["private"], ipv6Prefix: prefix });
    return getRequestListener(limited(() => new Response("ok")));
  },
  http({ client, prefix }) {
    const admit = forHttp(client, { ipv6Prefix: prefix });
    return async (request, response) => {
      const { status = 200 } = await admit(undefined, request, response);
      response.writeHead(status).end();
    };
  },
  "limit-in-middleware"({ client, byName, prefix }) {
    const request = (incoming: Request) => ({ key: byName ? nameOf(incoming) : undefined, limit: inCode });
    return inExpress(forExpress(client, { ipv6Prefix: prefix, request }));
  },
  "limit-in-code": (setup) =>
    inExpress(async (request, response) => {
      const { allowed } = await setup.client.check({ key: keyOf(request, setup), limit: inCode });
      response.sendStatus(allowed ? 200 : 429);
    }),
  "express-rate-limit"({ client, byName, prefix }) {
    const identity = byName ? { keyGenerator: nameOf } : { ipv6Subnet: prefix };
    return inExpress(rateLimit({ windowMs: hour, limit, store: new RinglimitStore({ client }), ...identity }));
  },
  "express-slow-down"({ client, byName, prefix }) {
    const identity = byName ? { keyGenerator: nameOf } : { ipv6Subnet: prefix };
    const delayMs = (_used: number, request: Request) => {
      request.res?.status(429); // stands for the delay
      return 0;
    };
    const store = new RinglimitStore({ client });
    return inExpress(slowDown({ windowMs: hour, delayAfter: limit, delayMs, store, ...identity }));
  },
  "fastify-rate-limit"({ client, byName, prefix }) {
    const identity = byName ? { keyGenerator: nameOf } : { ipv6Subnet: prefix };
    const options = { timeWindow: hour, max: limit, store: ringlimitStore(client), ...identity };
    return inFastify((app) => app.register(fastifyRateLimit, options));
  },
  "rate-limiter-flexible"(setup) {
    const limiter = new RateLimiterRinglimit({ storeClient: setup.client, points: limit, duration: 3600 });
    return inExpress(deniesWith(RateLimiterRes, (request) => limiter.consume(keyOf(request, setup))));
  },
  async "nestjs-throttler"({ client, byName, prefix }) {
    const storage = new RinglimitThrottlerStorage(client);
    const identity = byName ? { getTracker: nameOf } : { ipv6SubnetPrefix: prefix };
    const guard = new ThrottlerGuard({ throttlers: [{ ttl: hour, limit }], storage, ...identity }, storage, new Reflector());
    await guard.onModuleInit();
    const contextOf = (request: Request) => new ExecutionContextHost([request, request.res], Object, nameOf);
    return inExpress(deniesWith(ThrottlerException, (request) => guard.canActivate(contextOf(request))));
  },
};

const applications = new Map<string, Application | undefined>();

async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const way = parameter(request, "way");
  const node = parameter(request, "node");
  const by = parameter(request, "by");
  const name = `${way} ${node} ${by}`;
  if (!applications.has(name)) {
    const client = new Client({ addresses: `${node}:7700`, namespace: "shop", timeoutMs: 60_000 });
    applications.set(name, await ways[way]?.({ client, byName: by === "name", prefix: Number(by) || undefined }));
  }
  await applications.get(name)?.(request, response);
}

const [host, port] = (process.argv[2] ?? "").split(":");
createServer((request, response) => void serve(request, response)).listen(Number(port), host);
