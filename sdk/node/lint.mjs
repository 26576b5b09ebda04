// Runs TypeScript's type check and ESLint. They share one program, because each would otherwise work out all types.
import { createRequire } from "node:module";
import { ESLint } from "eslint";

const ts = createRequire(import.meta.url)("typescript"); // import would first scan the whole compiler for its exports

const host = {
  ...ts.sys,
  getCanonicalFileName: (name) => name,
  getNewLine: () => ts.sys.newLine,
  onUnRecoverableConfigFileDiagnostic(diagnostic) {
    throw new Error(ts.formatDiagnostic(diagnostic, host));
  },
};

const config = ts.getParsedCommandLineOfConfigFile(ts.sys.resolvePath("tsconfig.json"), { noEmit: true }, host);
const program = ts.createProgram({
  rootNames: config.fileNames,
  options: config.options,
  configFileParsingDiagnostics: config.errors,
});
const typeErrors = ts.getPreEmitDiagnostics(program);
process.stdout.write(ts.formatDiagnostics(typeErrors, host));

const parserOptions = { projectService: false, programs: [program] };
const eslint = new ESLint({ overrideConfig: { languageOptions: { parserOptions } } });
const results = await eslint.lintFiles(".");
const formatter = await eslint.loadFormatter();
process.stdout.write(await formatter.format(results));

if (typeErrors.length > 0 || results.some((result) => result.errorCount > 0)) {
  process.exitCode = 1;
}
