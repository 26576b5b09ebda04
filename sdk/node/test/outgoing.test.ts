// Tests the deadlines of a group's fetch in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { DeniedError, type FetchOptions, type WaitOptions } from "../src/index.js";
import { LimitedFetch } from "../src/outgoing/fetch.js";
import { pauseMsOf } from "../src/outgoing/retry-after.js";
import { sleep } from "../src/wait/time.js";
import { VirtualTime } from "./support/virtual-time.js";

const never = new AbortController().signal;

/** The limit allows a call every 150 ms, and the provider answers in 700 ms. */
function start(options: FetchOptions) {
  const time = new VirtualTime();
  const provider = { answerMs: 700, sent: 0 };
  let nextTurn = 0;
  const wait = async (_key: unknown, _splits: boolean, { maxWaitMs, signal = never }: WaitOptions) => {
    const delayMs = Math.max(nextTurn - time.now(), 0);
    if (delayMs > Number(maxWaitMs)) {
      throw new DeniedError({ allowed: false });
    }
    nextTurn = time.now() + Math.min(delayMs, 2000) + 150;
    await sleep(time, delayMs, signal);
    return { allowed: true };
  };
  const send: typeof fetch = async (_, init) => {
    provider.sent++;
    await sleep(time, provider.answerMs, init?.signal ?? never);
    return new Response();
  };
  const limited = new LimitedFetch({ ...options, fetch: send }, { wait, pause: () => Promise.resolve(), report: assert.ifError }, time);
  const call = async (at: number, timeoutMs: number, headers = {}) => {
    await time.sleep(at);
    const timeout = new AbortController();
    time.startTimer(() => timeout.abort(), timeoutMs);
    return limited.fetch("http://provider.test/", { signal: timeout.signal, headers }).then(() => true, () => false);
  };
  return { time, provider, call };
}

for (const [source, options, headers] of [
  ["the option", { timeoutMs: 2000 }, {}],
  ["a header", {}, { "x-stainless-timeout": "2" }],
  ["aborted calls", {}, {}],
] as const) {
  test(`a backlog sends calls that can be answered, with the timeout from ${source}`, async () => {
    const { time, provider, call } = start(options);
    const results = await time.run(Promise.all(Array.from({ length: 600 }, (_, i) => call(i * 50, 2000, headers))));
    const answered = results.filter(Boolean).length;
    assert.ok(answered >= 175 && answered >= provider.sent * 0.9, `${answered} of ${provider.sent}`);
  });
}

test("a timeout that was learned from other calls does not fail a call that has time", async () => {
  const { time, call } = start({});
  const hasty = Array.from({ length: 200 }, (_, i) => call(i * 50, 2000));
  const patient = Array.from({ length: 5 }, () => call(8000, 60_000));
  const [results] = await time.run(Promise.all([Promise.all(patient), ...hasty]));
  assert.deepEqual(results, [true, true, true, true, true]);
});

test("a call that need not wait is sent, however slow the provider was", async () => {
  const { time, provider, call } = start({ timeoutMs: 2000 });
  provider.answerMs = 5000;
  assert.equal(await time.run(call(0, 2000)), false);
  provider.answerMs = 100;
  assert.equal(await time.run(call(0, 2000)), true);
});

test("Retry-After is in seconds or a date, and pauses for at most a minute", () => {
  const now = Date.parse("Fri, 01 Jan 2027 00:00:00 GMT");
  const date = "Fri, 01 Jan 2027 00:00:20 GMT";
  for (const [value, want] of [["2", 2000], ["0.5", 500], ["86400", 60_000], [date, 20_000], ["-1", 0], ["soon", 0], ["", 0]] as const) {
    assert.equal(pauseMsOf(new Headers({ "Retry-After": value }), now), want, value);
  }
  assert.equal(pauseMsOf(new Headers({ "Retry-After": date, Date: "Fri, 01 Jan 2027 00:00:15 GMT" }), now), 5000);
});
