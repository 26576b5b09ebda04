import { inspect } from "node:util";
import { invalid } from "./errors.js";

const variable = "RINGLIMIT_NAMESPACE";

// Without a colon, no two namespaces can have a name in common.
const validNamespace = /^[A-Za-z0-9._-]{0,40}$/;

/** Returns what goes before the name of each limit in code. The environment variable replaces the option. */
export function namespacePrefix(option: unknown): string {
  const inCode = requireNamespace("namespace", option ?? "");
  const inEnvironment = requireNamespace(variable, process.env[variable]?.trim() ?? "");
  const namespace = inEnvironment || inCode;
  return namespace && `${namespace}:`;
}

function requireNamespace(source: string, value: unknown): string {
  if (typeof value !== "string" || !validNamespace.test(value)) {
    throw invalid(source, `is ${inspect(value)}; use at most 40 letters, digits, dots, hyphens and underscores`);
  }
  return value;
}
