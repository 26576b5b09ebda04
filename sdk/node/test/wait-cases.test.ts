import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { RinglimitError } from "../src/index.js";
import { ModelCounter, type ModelLimit, ModelWorker } from "./support/limit-model.js";
import { VirtualTime } from "./support/virtual-time.js";

/** A case of sdk/testdata/waiting.json, which explains the fields. */
interface Case {
  name: string;
  limit: ModelLimit;
  callers: Callers[];
  most_checks?: number;
  most_at_once?: number;
}

interface Callers extends Partial<Record<"count" | "cost" | "spent" | "at" | "job" | "max_wait" | "cancel_at", number>> {
  outcome?: string;
  between: [number, number];
}

const file = path.join(__dirname, "../../../testdata/waiting.json");
const { cases } = JSON.parse(readFileSync(file, "utf8")) as { cases: Case[] };
assert.ok(cases.length > 0);

for (const { name, limit, callers, most_checks: mostChecks = Infinity, most_at_once: mostAtOnce } of cases) {
  test(name, async () => {
    const time = new VirtualTime();
    const counter = new ModelCounter(limit, time);
    const worker = new ModelWorker(counter);
    let running = 0;
    let mostRunning = 0;

    async function call(caller: Callers): Promise<{ caller: Callers; outcome: string; at: number }> {
      await time.sleep(caller.at ?? 0);
      const cancel = new AbortController();
      if (caller.cancel_at) {
        time.startTimer(() => cancel.abort("canceled"), caller.cancel_at - time.now());
      }
      const options = { maxWaitMs: caller.max_wait, signal: cancel.signal };
      try {
        const { allowed, hold } = await (caller.job ? worker.reserve(options) : worker.wait(options, caller.cost));
        const at = time.now();
        if (hold) {
          mostRunning = Math.max(mostRunning, ++running);
          await time.sleep(caller.job ?? 0);
          running--;
          await hold.settle(caller.spent);
        }
        return { caller, outcome: allowed ? "served" : "denied", at };
      } catch (error) {
        return { caller, outcome: error instanceof RinglimitError ? "error" : String(error), at: time.now() };
      }
    }

    const everyCaller = callers.flatMap((caller) => Array<Callers>(caller.count ?? 1).fill(caller));
    const results = await time.run(Promise.all(everyCaller.map(call)));
    for (const { caller, outcome, at } of results) {
      const message = `${JSON.stringify(caller)} is ${outcome} at ${at}`;
      assert.ok(outcome === (caller.outcome ?? "served") && at >= caller.between[0] && at <= caller.between[1], message);
    }
    const servedAt = results.filter(({ outcome }) => outcome === "served").map(({ at }) => at);
    assert.deepEqual(servedAt, servedAt.toSorted((a, b) => a - b));
    assert.ok(counter.checks + counter.peeks <= mostChecks, `${counter.checks} checks and ${counter.peeks} peeks`);
    assert.equal(mostRunning, mostAtOnce ?? 0);
  });
}
