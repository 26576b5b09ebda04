import { inspect } from "node:util";
import { invalid, RinglimitError } from "./errors.js";

const variable = "RINGLIMIT_NAMESPACE";

// Without a colon, no two namespaces can have a name in common.
const validNamespace = /^[A-Za-z0-9._-]{0,40}$/;

/** The namespace that adds nothing to a name. */
export const noNamespace = "none";

/** Returns what goes before the name of each limit in code, if a namespace is set. The environment variable replaces the option. */
export function namespacePrefix(option: unknown): string | undefined {
  const inCode = requireNamespace("namespace", option ?? "");
  const inEnvironment = requireNamespace(variable, process.env[variable]?.trim() ?? "");
  return prefixOf(inEnvironment || inCode);
}

/** Returns what goes before the name of a limit, if the limit has its own namespace. */
export function ownPrefix(namespace: unknown): string | undefined {
  return namespace === undefined || namespace === null ? undefined : prefixOf(requireNamespace("limit.namespace", namespace));
}

function prefixOf(namespace: string): string | undefined {
  if (namespace === "") {
    return undefined;
  }
  return namespace === noNamespace ? "" : `${namespace}:`;
}

export function missingNamespace(): RinglimitError {
  const problem = "a limit in code needs a namespace, so that other services cannot use it up";
  const advice = `set namespace or ${variable} to the name of your service, or to "${noNamespace}" to keep the counters that it has without one`;
  return new RinglimitError("invalid", `${problem}; ${advice}`, { field: "namespace" });
}

function requireNamespace(source: string, value: unknown): string {
  if (typeof value !== "string" || !validNamespace.test(value)) {
    throw invalid(source, `is ${inspect(value)}; use at most 40 letters, digits, dots, hyphens and underscores`);
  }
  return value;
}
