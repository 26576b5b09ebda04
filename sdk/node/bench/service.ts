// The Express service that `go run -C bench ./service` measures. Without --nodes or --redis, it limits nothing.
import { parseArgs } from "node:util";
import express, { type RequestHandler } from "express";
import { rateLimit, type Store } from "express-rate-limit";
import { Redis } from "ioredis";
import { RedisStore, type RedisReply } from "rate-limit-redis";
import { Client } from "../src/client.js";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";

const { values: flags } = parseArgs({
  options: {
    listen: { type: "string", default: "127.0.0.1:0" },
    nodes: { type: "string" },
    redis: { type: "string" },
    async: { type: "boolean" },
  },
});

const client = flags.nodes ? new Client({ addresses: flags.nodes.split(","), namespace: "none" }) : undefined;
const redis = flags.redis ? new Redis(`redis://${flags.redis}`) : undefined;

function newStore(prefix: string): Store | undefined {
  if (client) {
    return new RinglimitStore({ client, prefix, durability: flags.async ? "async" : undefined });
  }
  if (redis) {
    const sendCommand = (command: string, ...args: string[]) => redis.call(command, ...args) as Promise<RedisReply>;
    return new RedisStore({ prefix, sendCommand });
  }
  return undefined;
}

function perMinute(prefix: string, limit: number, header: string): RequestHandler {
  const store = newStore(prefix);
  if (!store) {
    return (_request, _response, next) => next();
  }
  return rateLimit({ windowMs: 60_000, limit, store, keyGenerator: (request) => request.get(header) ?? "" });
}

const app = express();
app.use(perMinute("ip:", 100, "X-Forwarded-For"));
app.get("/orders/:id", perMinute("user:", 60, "Authorization"), (request, response) => {
  response.json({ id: request.params.id });
});

const { hostname, port } = new URL(`http://${flags.listen}`);
const server = app.listen(Number(port), hostname);
server.keepAliveTimeout = 0; // connections stay open while the other limiters are measured
