// Sends the same requests to NestJS's built-in storage and to ringlimit's store, and compares the answers.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import type { ExecutionContext } from "@nestjs/common";
import { Reflector } from "@nestjs/core";
import { ExecutionContextHost } from "@nestjs/core/helpers/execution-context-host.js";
import { ThrottlerException, ThrottlerGuard, ThrottlerStorageService } from "@nestjs/throttler";
import type { ThrottlerLimitDetail, ThrottlerOptions, ThrottlerRequest, ThrottlerStorage } from "@nestjs/throttler";
import type { Client } from "../src/index.js";
import { RinglimitThrottlerStorage } from "../src/stores/nestjs-throttler.js";
import { TestCluster } from "./support/cluster.js";

const hour = 3_600_000;

/** What the throttlers' functions can see of a request. */
interface Visit {
  user: string;
  tick: number;
}

interface Scenario {
  /**
   * One word for each tick of time. A letter is a request of that user, "!" resets user a, and "-" is a pause. The
   * durations end halfway between two ticks, so that a small delay changes no answer.
   */
  script: string;
  throttlers: (tickMs: number) => ThrottlerOptions[];
  guard?: typeof ThrottlerGuard;
  /** After ttl has become shorter, the store counts earlier requests for less time than the built-in storage. */
  onlyDecisions?: boolean;
}

function visitOf(context: ExecutionContext): Visit {
  return context.switchToHttp().getRequest<Visit>();
}

/** Counts by user, and gives the user b a higher limit. */
class PlanGuard extends ThrottlerGuard {
  protected override getTracker(request: Record<string, unknown>): Promise<string> {
    return Promise.resolve(`user-${String(request.user)}`);
  }

  protected override handleRequest(request: ThrottlerRequest): Promise<boolean> {
    const factor = visitOf(request.context).user === "b" ? 2 : 1;
    return super.handleRequest({ ...request, limit: request.limit * factor });
  }

  protected override getErrorMessage(_: ExecutionContext, detail: ThrottlerLimitDetail): Promise<string> {
    return Promise.resolve(`${detail.totalHits} of ${detail.limit} requests`);
  }
}

/** Calls the storage itself, as the guards for WebSockets do. */
class SocketGuard extends ThrottlerGuard {
  protected override async handleRequest(request: ThrottlerRequest): Promise<boolean> {
    const { context, ttl, limit, blockDuration } = request;
    const record = await this.storageService.increment(visitOf(context).user, ttl, limit, blockDuration, "socket");
    return record.totalHits <= limit;
  }
}

const scenarios: Record<string, Scenario> = {
  "a busy client gets a new quota after each block": {
    script: "aa aa aa aa aa aa aa aa",
    throttlers: (tick) => [{ limit: 3, ttl: 2.5 * tick }],
  },
  "the window slides": {
    script: "ab - aab aab ab",
    throttlers: (tick) => [{ limit: 3, ttl: 2.5 * tick }],
  },
  "a short block gives a new quota": {
    script: "aaa a aaa a a",
    throttlers: (tick) => [{ limit: 2, ttl: hour, blockDuration: 1.5 * tick }],
  },
  "a long block outlasts the window, and requests do not lengthen it": {
    script: "aaa aa aa aa aaa",
    throttlers: (tick) => [{ limit: 2, ttl: 1.5 * tick, blockDuration: 3.5 * tick }],
  },
  "without a block, denied requests do not count": {
    script: "a aaa aa aa aa a",
    throttlers: (tick) => [{ limit: 2, ttl: 2.5 * tick, blockDuration: 0 }],
  },
  "a raised limit keeps the count": {
    script: "aaaa aaa",
    throttlers: () => [{ limit: (context) => (visitOf(context).tick === 0 ? 2 : 4), ttl: hour, blockDuration: 0 }],
  },
  "a raised limit does not lift a block": {
    script: "aaab ab",
    throttlers: () => [{ limit: (context) => (visitOf(context).tick === 0 ? 2 : 1000), ttl: hour }],
  },
  "a lowered limit keeps the count": {
    script: "aaab abb",
    throttlers: () => [{ limit: (context) => (visitOf(context).tick === 0 ? 1000 : 2), ttl: hour }],
  },
  "a longer ttl keeps the count": {
    script: "aa aa",
    throttlers: () => [{ limit: 3, ttl: (context) => (visitOf(context).tick === 0 ? hour : 24 * hour) }],
  },
  "a shorter ttl applies to new requests": {
    script: "a aa - a - a",
    throttlers: (tick) => [
      { limit: 2, ttl: (context) => (visitOf(context).tick === 0 ? hour : 1.5 * tick), blockDuration: 0 },
    ],
    onlyDecisions: true,
  },
  "a ttl counts down to a fixed moment": {
    script: "a a a a aaa",
    throttlers: (tick) => [{ limit: 2, ttl: (context) => (3.5 - (visitOf(context).tick % 4)) * tick }],
  },
  "each user has a rate": {
    script: "aabb - aabb",
    throttlers: (tick) => [
      {
        limit: (context) => Promise.resolve(visitOf(context).user === "a" ? 1 : 3),
        ttl: (context) => (visitOf(context).user === "a" ? 1.5 * tick : hour),
      },
    ],
  },
  "a limit of 0 denies, and a ttl of 0 allows": {
    script: "aabbb",
    throttlers: () => [{ limit: (context) => (visitOf(context).user === "a" ? 0 : 1), ttl: 0 }],
  },
  "several throttlers apply": {
    script: "aaa - aaa",
    throttlers: (tick) => [
      { name: "short", limit: 2, ttl: 1.5 * tick },
      { name: "long", limit: 3, ttl: hour },
    ],
  },
  "a reset gives a new quota and lifts a block": {
    script: "a!aaa!aaa",
    throttlers: () => [{ limit: 2, ttl: hour, generateKey: (context) => visitOf(context).user }],
  },
  "a subclass chooses the tracker, the limit and the message": {
    script: "aaaabbbbbb",
    throttlers: () => [{ limit: 2, ttl: hour }],
    guard: PlanGuard,
  },
  "a subclass calls the storage": {
    script: "aaaab - aaa",
    throttlers: (tick) => [{ limit: 2, ttl: hour, blockDuration: 1.5 * tick }],
    guard: SocketGuard,
  },
};

interface Answer {
  /** Whether the request is allowed, or else the exception's message. */
  result: boolean | string;
  headers: Record<string, number>;
}

async function application(scenario: Scenario, tickMs: number, storage: ThrottlerStorage) {
  const Guard = scenario.guard ?? ThrottlerGuard;
  const guard = new Guard({ throttlers: scenario.throttlers(tickMs) }, storage, new Reflector());
  await guard.onModuleInit();
  return async (visit: Visit): Promise<Answer> => {
    const headers: Answer["headers"] = {};
    const response = { header: (name: string, value: number) => (headers[name] = value) };
    const context = new ExecutionContextHost([{ ...visit, ip: visit.user, headers: {} }, response], Object, visitOf);
    const result = await guard.canActivate(context).catch((error: unknown) => {
      assert.ok(error instanceof ThrottlerException, String(error));
      return error.message;
    });
    return { result, headers };
  };
}

/** Returns the answers of ringlimit and of the built-in storage, or undefined if the machine was too slow. */
async function play(client: Client, scenario: Scenario, tickMs: number): Promise<[Answer, Answer][] | undefined> {
  const store = new RinglimitThrottlerStorage(client, { prefix: randomUUID() });
  const builtIn = new ThrottlerStorageService();
  const sendToStore = await application(scenario, tickMs, store);
  const sendToBuiltIn = await application(scenario, tickMs, builtIn);
  const answers: [Answer, Answer][] = [];
  const start = performance.now();
  for (const [tick, word] of scenario.script.split(" ").entries()) {
    await sleep(start + tick * tickMs - performance.now());
    for (const user of word.replace("-", "")) {
      if (user === "!") {
        builtIn.onApplicationShutdown(); // its only way to forget requests
        await store.reset("a");
      } else {
        answers.push(await Promise.all([sendToStore({ user, tick }), sendToBuiltIn({ user, tick })]));
      }
    }
    if (performance.now() > start + (tick + 0.4) * tickMs) {
      return undefined;
    }
  }
  return answers;
}

/** Times may differ by the delay between the two storages, rounded up to seconds. */
function assertSameHeaders(answers: [Answer, Answer][], toleranceSeconds: number): void {
  let hasDenied = false;
  for (const [step, [actual, expected]] of answers.entries()) {
    assert.deepEqual(Object.keys(actual.headers), Object.keys(expected.headers));
    for (const [name, value] of Object.entries(expected.headers)) {
      if (hasDenied && name.includes("Reset")) {
        continue; // the built-in storage keeps its old window, even though the client has a new quota
      }
      const difference = Math.abs((actual.headers[name] ?? NaN) - value);
      const tolerance = /Retry-After|Reset/.test(name) ? toleranceSeconds : 0;
      assert.ok(difference <= tolerance, `request ${step}: ${name} is ${String(actual.headers[name])}, not ${value}`);
    }
    hasDenied ||= expected.result !== true;
  }
}

async function compare(client: Client, scenario: Scenario, tickMs: number): Promise<void> {
  const answers = await play(client, scenario, tickMs);
  if (!answers) {
    return compare(client, scenario, 2 * tickMs);
  }
  const results = answers.map(([actual]) => actual.result);
  const expectedResults = answers.map(([, expected]) => expected.result);
  assert.deepEqual(results, expectedResults);
  assert.ok(results.includes(true) && results.some((result) => result !== true), "the script is one-sided");
  if (!scenario.onlyDecisions) {
    assertSameHeaders(answers, Math.ceil((0.8 * tickMs) / 1000));
  }
}

test("the store answers as NestJS's built-in storage does", { concurrency: true, timeout: 600_000 }, async (t) => {
  const cluster = new TestCluster();
  t.after(() => cluster.stop());
  await cluster.start([]);
  const client = cluster.client();
  const runs = Object.entries(scenarios).map(([name, scenario]) => t.test(name, () => compare(client, scenario, 400)));
  await Promise.all(runs);
});
