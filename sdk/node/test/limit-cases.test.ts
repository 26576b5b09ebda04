import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import type { Client, Decision, Limit, Quota, QuotaRequest } from "../src/index.js";
import { TestLimiter } from "../src/testing.js";

/** A case of sdk/testdata/limits.json, which explains the fields. */
interface Case {
  name: string;
  limit: Omit<Limit, "name" | "onFailure" | "billingDay"> & { on_failure?: Limit["onFailure"]; billing_day?: number };
  steps: Step[];
}

interface Step {
  op: "check" | "peek" | "reset" | "hold" | "quota";
  times?: number;
  cost?: number;
  settle?: number | "as_held";
  allowed?: boolean;
  delayed?: boolean;
  remaining?: number;
  with?: { limit?: number; billing_day?: number };
  quota?: Omit<Quota, "resetAt">;
  resets?: { day?: number; weekday?: number; month?: number };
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

async function perform(request: QuotaRequest, { op, settle, quota, resets }: Step): Promise<Decision | undefined> {
  if (op === "quota") {
    const { resetAt, ...numbers } = await client.quota(request);
    const parts = { day: resetAt.getUTCDate(), weekday: resetAt.getUTCDay(), month: resetAt.getUTCMonth() + 1 };
    assert.deepEqual(numbers, quota);
    assert.deepEqual(parts, { ...parts, ...resets });
    return undefined;
  }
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
    for (const step of steps) {
      const { on_failure: onFailure, billing_day: billingDay, ...fields } = { ...declared, ...step.with };
      const limit = { ...fields, name, onFailure, billingDay };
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

test("a billing day from a database may be null or a string, and must be a day of the month", async () => {
  const quotaOn = (billingDay: number | string | null) => client.quota({ key: "ann", limit: { name: "day", limit: 1, window: "month", billingDay } });
  assert.equal((await quotaOn(null)).resetAt.getUTCDate(), 1);
  assert.equal((await quotaOn("17")).resetAt.getUTCDate(), 17);
  for (const day of [0, 32, 1.5, NaN, "soon"]) {
    await assert.rejects(quotaOn(day), { code: "invalid", field: "limit.billing_day" });
  }
});
