// Bundlers use dist/esm, because an ESM bundle cannot require Node's own modules. Node.js itself always loads the
// CommonJS files, so that a program never has two copies of a class.
import { writeFileSync } from "node:fs";

writeFileSync(new URL("dist/esm/package.json", import.meta.url), '{ "type": "module" }\n');
