import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeQuota, decodeUsage } from "../src/wire.js";

test("usage has the units above the limit, and says if the plan is unknown", () => {
  const row = { rule: "monthly", limit: 2, used: 2, remaining: 0, over: 5 };
  const usage = decodeUsage({ limits: [row], plan_unknown: true });
  assert.deepEqual([usage.limits[0]?.over, usage.planUnknown], [5, true]);
});

test("a quota is never made of a part of the usage", () => {
  const row = { rule: "monthly", limit: 2, used: 2, remaining: 0, reset_at: "2027-02-01T00:00:00.000Z" };
  assert.throws(() => decodeQuota({ limits: [row], incomplete: true }), { code: "unavailable" });
  assert.throws(() => decodeQuota({ limits: [], exempt: true }), { code: "unavailable" });
});
