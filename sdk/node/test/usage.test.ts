import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeQuota, decodeUsage } from "../src/wire.js";

test("usage has the units above the limit, and says if the plan is unknown", () => {
  const row = { rule: "monthly", limit: 2, used: 2, remaining: 0, over: 5 };
  const usage = decodeUsage({ limits: [row], plan_unknown: true });
  assert.deepEqual([usage.limits[0]?.over, usage.planUnknown], [5, true]);
});

test("a response without a limit is no quota", () => {
  assert.throws(() => decodeQuota({ limits: [], exempt: true }), { code: "unavailable" });
});
