import { Redis } from "ioredis";
import { RedisStore, type RedisReply } from "rate-limit-redis";
import { freePort, Program } from "./processes.js";

export interface TestRedis {
  client: Redis;
  stop: () => Promise<void>;
}

export async function startRedis(): Promise<TestRedis> {
  const port = await freePort();
  const server = new Program("redis-server", ["--bind", "127.0.0.1", "--port", String(port), "--save", ""]);
  await server.waitFor("Ready to accept connections");
  const client = new Redis(port, "127.0.0.1");
  const stop = async () => {
    client.disconnect();
    await server.stop();
  };
  return { client, stop };
}

/** Returns the usual Redis store of express-rate-limit. */
export function expressRedisStore(client: Redis): RedisStore {
  return new RedisStore({
    sendCommand: (command: string, ...args: string[]) => client.call(command, ...args) as Promise<RedisReply>,
  });
}
