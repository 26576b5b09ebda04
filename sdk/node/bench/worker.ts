// The worker that `go run -C bench ./workers` measures. Its arguments are "ringlimit" or "bottleneck", and a setup.
// bench/workers/protocol.go describes the setup, the orders and the events.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import Bottleneck from "bottleneck";
import { Client } from "../src/client.js";

interface Setup {
  servers: string;
  key: string;
  slots: number;
  tokens: number;
  requests: number;
}

interface Order {
  id: number;
  millis: number;
  cost: number;
  priority: number;
  isPause: boolean;
}

type CarryOut = (order: Order) => Promise<void>;

function announce(event: string, id = 0): void {
  console.log(`${event} ${id} ${Date.now()}`);
}

async function timed(order: Order, work: () => Promise<unknown>): Promise<void> {
  announce("started", order.id);
  await work();
  announce("ended", order.id);
}

function call(order: Order): Promise<void> {
  return timed(order, () => sleep(order.millis));
}

function connectRinglimit({ servers, key, slots, tokens, requests }: Setup): CarryOut {
  const client = new Client({ addresses: servers, namespace: "bench" });
  const group =
    slots === 0
      ? client.group({ name: "bucket", limit: tokens, window: "1m", estimate: 1000, algorithm: "token_bucket" })
      : client.group(
          { name: "slots", limit: slots, algorithm: "concurrency" },
          { name: "tokens", limit: tokens, window: "1m", estimate: 1000 },
          { name: "requests", limit: requests, window: "1m", algorithm: "leaky_bucket" },
        );
  return (order) =>
    order.isPause
      ? timed(order, () => group.pause(key, order.millis))
      : group.withHold(key, order.cost, () => call(order), { priority: order.priority });
}

/** A job's weight counts toward `maxConcurrent` as well as the reservoir, so the tokens need a limiter of their own. */
async function connectBottleneck(setup: Setup): Promise<CarryOut> {
  const { hostname, port } = new URL(`redis://${setup.servers}`);
  const redis = { datastore: "ioredis", clientOptions: { host: hostname, port: Number(port) } };
  const slots = new Bottleneck({
    ...redis,
    id: `${setup.key}-slots`,
    maxConcurrent: setup.slots,
    minTime: 60_000 / setup.requests,
  });
  const tokens = new Bottleneck({
    ...redis,
    id: `${setup.key}-tokens`,
    reservoir: setup.tokens,
    reservoirRefreshAmount: setup.tokens,
    reservoirRefreshInterval: 60_000,
    heartbeatInterval: 1000, // only a heartbeat refreshes an empty reservoir, by default every five seconds
  });
  for (const limiter of [slots, tokens]) {
    limiter.on("debug", (message) => {
      if (/^Calling Redis script: (submit|register)\.lua/.test(message)) {
        announce("requested");
      }
    });
    await limiter.ready();
  }
  return (order) => {
    const priority = 5 - order.priority;
    return slots.schedule({ priority }, () => tokens.schedule({ priority, weight: order.cost }, call, order));
  };
}

async function main(library: string, setup: Setup): Promise<void> {
  const carryOut = library === "bottleneck" ? await connectBottleneck(setup) : connectRinglimit(setup);
  announce("ready");
  for await (const line of createInterface(process.stdin)) {
    void carryOut(JSON.parse(line) as Order); // a rejection ends the process
  }
  process.exit();
}

const [library = "", setupJSON = ""] = process.argv.slice(2);
void main(library, JSON.parse(setupJSON) as Setup);
