import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { dailyRule, TestCluster } from "./support/cluster.js";
import { get } from "./support/http.js";
import { freePort, Program } from "./support/processes.js";

const root = path.join(__dirname, "../..");
const project = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
const cluster = new TestCluster();

async function run(cwd: string, command: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, npm_config_prefer_offline: "true", npm_config_audit: "false" };
  const { stdout } = await promisify(execFile)(command, args, { cwd, env }).catch((error: unknown) => {
    throw new Error(`${String(error)}${(error as { stdout: string }).stdout}`); // tsc and pnpm print errors there
  });
  return stdout;
}

function temporaryDirectory(t: TestContext): string {
  const directory = mkdtempSync(path.join(tmpdir(), "ringlimit-"));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

before(async () => {
  await Promise.all([
    cluster.start([dailyRule("daily", 100)]),
    run(root, "npm", "pack", "--pack-destination", project),
  ]);
  const [archive = ""] = readdirSync(project);
  writeFileSync(path.join(project, "package.json"), "{}");
  await run(project, "npm", "install", "--offline", "--no-audit", "--no-fund", `./${archive}`);
  for (const library of ["express", "express-rate-limit", "fastify", "rate-limiter-flexible", "@nestjs", "@types"]) {
    symlinkSync(path.join(root, "node_modules", library), path.join(project, "node_modules", library));
  }
});

after(async () => {
  await cluster.stop();
  rmSync(project, { recursive: true });
});

const imports = {
  ringlimit: "Client",
  "ringlimit/express": "ringlimit",
  "ringlimit/fetch": "holdOf",
  "ringlimit/express-rate-limit": "RinglimitStore",
  "ringlimit/fastify-rate-limit": "ringlimitStore",
  "ringlimit/nestjs-throttler": "RinglimitThrottlerStorage",
  "ringlimit/testing": "TestLimiter",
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
      const client = new Client({ addresses: ${JSON.stringify(cluster.addresses)}, namespace: "shop", timeoutMs: 60000 });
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

test("the archive gives bundlers ES modules, which need no require", async () => {
  const program = `
    import { createRequire } from "node:module";
    ${Object.keys(imports).map((from) => `import "${from}";`).join("\n")}
    import { Client } from "ringlimit";
    const client = new Client({ addresses: ${JSON.stringify(cluster.addresses)}, timeoutMs: 60000 });
    const { remaining } = await client.check({ key: "bundle" });
    const required = Object.keys(createRequire(import.meta.url).cache).filter((file) => file.includes("ringlimit/dist"));
    console.log(JSON.stringify([remaining, required]));
  `;
  writeFileSync(path.join(project, "bundle.mjs"), program);
  assert.equal(await run(project, process.execPath, "--conditions=module", "bundle.mjs"), "[99,[]]\n");
});

for (const [moduleResolution, module, files] of [
  ["node16", "node16", ["types.mts", "types.cts"]],
  ["bundler", "esnext", ["types.ts"]],
] as const) {
  test(`the archive's types resolve with moduleResolution ${moduleResolution}`, async () => {
    const entries = [...Object.entries(imports), ["ringlimit/fastify", "ringlimit"] as const];
    const lines = entries.flatMap(([from, name], i) => [
      `import { ${name} as export${i} } from "${from}";`,
      "// @ts-expect-error: only the type any would be a number",
      `export const number${i}: number = export${i};`,
    ]);
    for (const file of files) {
      writeFileSync(path.join(project, file), lines.join("\n"));
    }
    const options = `--noEmit --strict --skipLibCheck --target es2022 --lib es2022 --types node --module ${module}`;
    const tsc = path.join(root, "node_modules/.bin/tsc");
    await run(project, tsc, ...options.split(" "), "--moduleResolution", moduleResolution, ...files);
  });
}

/** Commits the package's files as they are now, in the same subdirectory as in this repository. */
async function commitCopy(repository: string): Promise<string> {
  const filter = (file: string) => !["node_modules", "build", "dist"].includes(path.relative(root, file));
  cpSync(root, path.join(repository, "sdk/node"), { recursive: true, filter });
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgSign=false"];
  await run(repository, "git", "init");
  await run(repository, "git", "add", ".");
  await run(repository, "git", ...identity, "commit", "--message=test");
  return (await run(repository, "git", "rev-parse", "HEAD")).trim();
}

test("pnpm installs the package from a git URL", async (t) => {
  const repository = temporaryDirectory(t);
  const application = temporaryDirectory(t);
  const url = `git+file://${repository}#${await commitCopy(repository)}&path:/sdk/node`;
  const pnpm = path.join(root, "node_modules/.bin/pnpm");
  writeFileSync(path.join(application, "package.json"), "{}");
  await run(application, pnpm, "add", "--store-dir=store", `--allow-build=ringlimit@${url}`, url);
  const program = `
    const { Client } = require("ringlimit");
    const client = new Client({ addresses: ${JSON.stringify(cluster.addresses)}, timeoutMs: 60000 });
    client.check({ key: "pnpm" }).then((decision) => console.log(String(decision.remaining)));
  `;
  assert.equal(await run(application, process.execPath, "--eval", program), "99\n");
});

/** Starts the application that docs/node.md saves under this name, and returns its address. */
async function startGuideApplication(t: TestContext, name: string): Promise<string> {
  const page = readFileSync(path.join(root, "../../docs/node.md"), "utf8");
  const blocks = [...page.matchAll(/```js\n(.*?)```/gs)].map(([, block = ""]) => block);
  const example = blocks.find((block) => block.startsWith(`// ${name}\n`));
  assert.ok(example, `docs/node.md has no ${name}`);

  const port = await freePort();
  const source = example
    .replace(/addresses: .*/, `addresses: ${JSON.stringify(cluster.addresses)}, timeoutMs: 60000,`)
    .replace(/listen\(.*\)/, `listen(${port}, "127.0.0.1", () => console.log("listening"))`);
  const file = path.join(project, name);
  writeFileSync(file, source);
  const program = new Program(process.execPath, [file]);
  t.after(() => program.stop());
  await program.waitFor("listening");
  return `127.0.0.1:${port}`;
}

test("the store in docs/node.md denies the fourth request, but no health probe", async (t) => {
  const address = await startGuideApplication(t, "app.mjs");
  const statuses = [];
  for (const route of ["/", "/", "/", "/", "/healthz"]) {
    statuses.push((await get(address, route)).status);
  }
  assert.deepEqual(statuses, [200, 200, 200, 429, 200]);
});

test("the middleware in docs/node.md applies the cluster's rules", async (t) => {
  const address = await startGuideApplication(t, "middleware.mjs");
  const { headers, body } = await get(address, "/");
  assert.deepEqual([headers["ratelimit-remaining"], body], ["99", "Hello\n"]);
});
