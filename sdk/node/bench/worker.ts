// The worker that `go run -C bench ./workers` measures. Its arguments are "ringlimit" or "bottleneck", and a plan.
// bench/workers/rows.go describes the plan and the output.
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import Bottleneck from "bottleneck";
import { Client } from "../src/client.js";

interface Plan {
  servers: string;
  name: string;
  algorithm: "" | "leaky_bucket" | "concurrency";
  limit: number;
  callers: number;
  largeCost: number;
}

/** Runs `work` once the limit allows it. */
type Schedule = (cost: number, work: () => Promise<void> | void) => Promise<void>;

const key = "provider";
const maxWaitMs = 3_600_000;

async function connectRinglimit(plan: Plan): Promise<Schedule> {
  const client = new Client({ addresses: plan.servers, namespace: "none" });
  const window = plan.algorithm === "concurrency" ? undefined : "1s";
  const limit = { name: plan.name, limit: plan.limit, algorithm: plan.algorithm || undefined, window };
  await client.peek({ key, limit });
  if (plan.algorithm === "concurrency") {
    return (cost, work) => client.withHold({ key, limit, cost }, work, { maxWaitMs });
  }
  return async (cost, work) => {
    await client.wait({ key, limit, cost }, { maxWaitMs });
    await work();
  };
}

function bottleneckLimit({ algorithm, limit }: Plan): Bottleneck.ConstructorOptions {
  switch (algorithm) {
    case "concurrency":
      return { maxConcurrent: limit };
    case "leaky_bucket":
      return { minTime: 1000 / limit };
    case "":
      // Only a heartbeat refreshes an empty reservoir, and with Redis the default is one every five seconds.
      return { reservoir: limit, reservoirRefreshAmount: limit, reservoirRefreshInterval: 1000, heartbeatInterval: 250 };
  }
}

async function connectBottleneck(plan: Plan): Promise<Schedule> {
  const { hostname, port } = new URL(`redis://${plan.servers}`);
  const clientOptions = { host: hostname, port: Number(port) };
  const limiter = new Bottleneck({ id: plan.name, datastore: "ioredis", clientOptions, ...bottleneckLimit(plan) });
  await limiter.ready();
  return (weight, work) => limiter.schedule({ weight }, async () => work());
}

function announce(event: string): void {
  console.log(`${event} ${Date.now()}`);
}

async function makeCalls(schedule: Schedule): Promise<never> {
  for (;;) {
    await schedule(1, () => announce("called"));
  }
}

async function makeLargeCalls(schedule: Schedule, cost: number): Promise<never> {
  for (;;) {
    await sleep(1000 + 1000 * Math.random());
    announce("large-asked");
    await schedule(cost, () => announce("large-called"));
  }
}

function runJob(schedule: Schedule): Promise<void> {
  return schedule(1, async () => {
    announce("called");
    await sleep(1000);
    announce("finished");
  });
}

async function main(library: string, plan: Plan): Promise<void> {
  setInterval(() => undefined, maxWaitMs); // the worker runs until it is killed
  const schedule = await (library === "bottleneck" ? connectBottleneck(plan) : connectRinglimit(plan));
  const start = once(process, "SIGHUP");
  console.log("ready");
  await start;
  const caller = plan.algorithm === "concurrency" ? runJob : makeCalls;
  const callers = Array.from({ length: plan.callers }, () => caller(schedule));
  if (plan.largeCost > 0) {
    callers.push(makeLargeCalls(schedule, plan.largeCost));
  }
  await Promise.all(callers);
}

const [library = "", planJSON = ""] = process.argv.slice(2);
void main(library, JSON.parse(planJSON) as Plan); // a rejection ends the process
