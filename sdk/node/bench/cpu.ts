// Compares the application's CPU time per check with that of express-rate-limit's Redis store.
import type { Options, Store } from "express-rate-limit";
import { RinglimitStore } from "../src/stores/express-rate-limit.js";
import { TestCluster } from "../test/support/cluster.js";
import { expressRedisStore, startRedis } from "../test/support/redis.js";

// Many short rounds that alternate between the stores expose both stores to the same noise.
const warmUpRounds = 40;
const rounds = 60;
const checksPerRound = new Map([
  [1, 250],
  [64, 1600],
]);

/** Returns this process's CPU time per check, in microseconds. */
async function measure(store: Store, concurrency: number, checks: number): Promise<number> {
  let started = 0;
  const work = async () => {
    while (started < checks) {
      await store.increment(`key-${started++ % 1000}`);
    }
  };
  const before = process.cpuUsage();
  await Promise.all(Array.from({ length: concurrency }, work));
  const { user, system } = process.cpuUsage(before);
  return (user + system) / checks;
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;
}

async function compare(ringlimit: Store, redis: Store): Promise<void> {
  for (const store of [ringlimit, redis]) {
    await store.init?.({ windowMs: 3_600_000 } as Options);
  }
  console.log("concurrent  ringlimit µs  Redis µs  ratio");
  for (const [concurrency, checks] of checksPerRound) {
    const ringlimitTimes = [];
    const redisTimes = [];
    for (let round = 0; round < warmUpRounds + rounds; round++) {
      ringlimitTimes.push(await measure(ringlimit, concurrency, checks));
      redisTimes.push(await measure(redis, concurrency, checks));
    }
    const ours = median(ringlimitTimes.slice(warmUpRounds));
    const theirs = median(redisTimes.slice(warmUpRounds));
    const figures = [
      ours.toFixed(1).padStart(12),
      theirs.toFixed(1).padStart(8),
      (ours / theirs).toFixed(2).padStart(5),
    ];
    console.log([String(concurrency).padStart(10), ...figures].join("  "));
  }
}

async function main(): Promise<void> {
  const cluster = new TestCluster();
  const redis = await startRedis();
  try {
    await cluster.start([]);
    await compare(new RinglimitStore({ client: cluster.client() }), expressRedisStore(redis.client));
  } finally {
    await Promise.all([cluster.stop(), redis.stop()]);
  }
}

void main();
