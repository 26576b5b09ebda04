import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { dailyRule, TestCluster } from "./support/cluster.js";
import { get } from "./support/http.js";
import { freePort, Program } from "./support/processes.js";

const root = path.join(__dirname, "../..");
const project = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
const cluster = new TestCluster();

async function run(cwd: string, command: string, ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(command, args, { cwd });
  return stdout;
}

before(async () => {
  await Promise.all([
    cluster.start([dailyRule("daily", 100)]),
    run(root, "npm", "pack", "--pack-destination", project),
  ]);
  const [archive = ""] = readdirSync(project);
  writeFileSync(path.join(project, "package.json"), "{}");
  await run(project, "npm", "install", "--offline", "--no-audit", "--no-fund", `./${archive}`);
  for (const library of ["node_modules/express", "node_modules/rate-limiter-flexible"]) {
    symlinkSync(path.join(root, library), path.join(project, library));
  }
});

after(async () => {
  await cluster.stop();
  rmSync(project, { recursive: true });
});

const imports = {
  ringlimit: "Client",
  "ringlimit/express": "ringlimit",
  "ringlimit/express-rate-limit": "RinglimitStore",
  "ringlimit/fastify-rate-limit": "ringlimitStore",
  "ringlimit/rate-limiter-flexible": "RateLimiterRinglimit",
};

const formats = {
  "esm.mjs": (name: string, alias: string, from: string) => `import { ${name} as ${alias} } from "${from}";`,
  "commonjs.cjs": (name: string, alias: string, from: string) => `const { ${name}: ${alias} } = require("${from}");`,
};

for (const [file, load] of Object.entries(formats)) {
  test(`the archive works in ${file}, which exits without closing the client`, async () => {
    const lines = Object.entries(imports).map(([from, name]) => load(name, name, from));
    lines.push(load("ringlimit", "fastifyHook", "ringlimit/fastify"));
    lines.push(`
      const client = new Client({ addresses: ${JSON.stringify(cluster.addresses)}, timeoutMs: 60000 });
      ringlimit(client);
      fastifyHook(client);
      new RinglimitStore({ client });
      ringlimitStore(client);
      new RateLimiterRinglimit({ storeClient: client, points: 1, duration: 1 });
      client.check({ key: "${file}" }).then((decision) => console.log(String(decision.remaining)));
    `);
    writeFileSync(path.join(project, file), lines.join("\n"));
    assert.equal(await run(project, process.execPath, file), "99\n");
  });
}

test("the application in docs/node.md runs", async (t) => {
  const page = readFileSync(path.join(root, "../../docs/node.md"), "utf8");
  const port = await freePort();
  const source = (/```js\n(.*?)```/s.exec(page)?.[1] ?? "")
    .replace(/addresses: \[.*\]/, `addresses: ${JSON.stringify(cluster.addresses)}, timeoutMs: 60000`)
    .replace("listen(3000)", `listen(${port}, "127.0.0.1", () => console.log("listening"))`);
  const file = path.join(project, "app.mjs");
  writeFileSync(file, source);
  const program = new Program(process.execPath, [file]);
  t.after(() => program.stop());
  await program.waitFor("listening");
  const { headers, body } = await get(`127.0.0.1:${port}`, "/");
  assert.deepEqual([headers["ratelimit-remaining"], body], ["99", "Hello\n"]);
});
