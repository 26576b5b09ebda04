import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { TestLimiter } from "../src/testing.js";
import { dailyRule } from "./support/cluster.js";
import { eventually, Program } from "./support/processes.js";

const rules = { tiers: { default: [dailyRule("daily", 1)] } };

test("a client works at once after each reset, also after an outage", async (t) => {
  const limiter = await TestLimiter.start({ rules });
  t.after(() => limiter.stop());
  const client = limiter.client({ onError: () => undefined });
  for (let round = 0; round < 6; round++) {
    const decisions = [await client.check({ key: "alice" }), await client.check({ key: "alice" })];
    assert.deepEqual(
      decisions.map(({ allowed, error }) => error ?? allowed),
      [true, false],
    );
    if (round % 2 === 1) {
      await limiter.stop();
      assert.equal((await client.check({ key: "alice" })).error?.code, "unavailable");
    }
    await limiter.reset();
  }
});

test("a node that cannot start gives the cause", async () => {
  await assert.rejects(TestLimiter.start({ binary: "/missing/ringlimit" }), /not found.*RINGLIMIT_BIN/);
  await assert.rejects(TestLimiter.start({ rules: "/missing/rules.yaml" }), /missing\/rules\.yaml/);
  const misspelled = { tiers: { default: [dailyRule("daily", 1, { algorithm: "fixed" })] } };
  await assert.rejects(TestLimiter.start({ rules: misspelled }), /algorithm/);
});

test("a node ignores the settings in the environment, and ends with its process", async () => {
  const program = `
    const { TestLimiter } = require(${JSON.stringify(require.resolve("../src/testing.js"))});
    TestLimiter.start().then(({ address }) => console.log(address));
  `;
  const env = { ...process.env, RINGLIMIT_RULES: "/missing/rules.yaml" };
  const { stdout } = await promisify(execFile)(process.execPath, ["--eval", program], { env });
  assert.match(stdout, /^127\.0\.0\.1:\d+\n$/);
  const isGone = () => fetch(`http://${stdout.trim()}/livez`).then(() => false, Boolean);
  await eventually("the node has ended", isGone);
});

test("a node ends when a signal kills its process", async () => {
  const script = `
    const { TestLimiter } = require(${JSON.stringify(require.resolve("../src/testing.js"))});
    TestLimiter.start().then(({ address }) => console.log(address, "is ready"));
    setInterval(() => undefined, 1000);
  `;
  const program = new Program(process.execPath, ["--eval", script]);
  await program.waitFor("is ready");
  const url = `http://${program.output.split(" ")[0]}/livez`;
  assert.equal((await fetch(url)).status, 200);
  await program.stop("SIGKILL");
  await eventually("the node has ended", () => fetch(url).then(() => false, Boolean));
});

test("a node does not keep its process alive in a runtime whose pipes are not sockets, such as Bun", async () => {
  const script = `
    const net = require("node:net");
    const { Socket } = net;
    net.Socket = function (options) {
      return new Socket(options);
    };
    const { TestLimiter } = require(${JSON.stringify(require.resolve("../src/testing.js"))});
    TestLimiter.start();
  `;
  await promisify(execFile)(process.execPath, ["--eval", script], { timeout: 60_000 });
});
