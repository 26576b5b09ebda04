import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import type { CheckRequest, Client, Decision, Limit } from "../src/index.js";
import { TestLimiter } from "../src/testing.js";

/** A case of sdk/testdata/limits.json, which explains the fields. */
interface Case {
  name: string;
  limit: Omit<Limit, "name" | "onFailure"> & { on_failure?: Limit["onFailure"] };
  steps: Step[];
}

interface Step {
  op: "check" | "peek" | "reset" | "hold";
  times?: number;
  cost?: number;
  settle?: number | "as_held";
  allowed?: boolean;
  delayed?: boolean;
  remaining?: number;
}

const file = path.join(__dirname, "../../../testdata/limits.json");
const { cases } = JSON.parse(readFileSync(file, "utf8")) as { cases: Case[] };
assert.ok(cases.length > 0);

let limiter: TestLimiter;
let client: Client;
before(async () => {
  limiter = await TestLimiter.start();
  client = limiter.client({ namespace: "shop", timeoutMs: 60_000, onError: assert.ifError });
});
after(() => limiter.stop());

async function perform(request: CheckRequest, { op, settle }: Step): Promise<Decision | undefined> {
  if (op === "reset") {
    await client.reset(request);
    return undefined;
  }
  if (op !== "hold") {
    return client[op](request);
  }
  const reservation = await client.reserve(request);
  if (settle !== undefined) {
    await reservation.hold?.settle(settle === "as_held" ? undefined : settle);
  }
  return reservation;
}

for (const { name, limit: declared, steps } of cases) {
  test(`a limit in code answers as in every language: ${name}`, async () => {
    const { on_failure: onFailure, ...fields } = declared;
    const limit = { ...fields, name, onFailure };
    for (const step of steps) {
      const message = JSON.stringify(step);
      let decision: Decision | undefined;
      for (let i = 0; i < (step.times ?? 1); i++) {
        decision = await perform({ key: name, limit, cost: step.cost }, step);
        assert.equal(decision?.allowed, step.allowed, message);
        if (step.delayed !== undefined) {
          assert.equal(Boolean(decision?.delayMs), step.delayed, message);
        }
      }
      if (step.remaining !== undefined) {
        assert.equal(decision?.remaining, step.remaining, message);
      }
    }
  });
}
