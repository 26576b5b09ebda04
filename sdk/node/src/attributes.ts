import { invalid } from "./errors.js";
import { fitKey } from "./key.js";
import type { Attributes } from "./types.js";

/** Returns the attributes as a node accepts them, which is as strings that could be keys. */
export function attributesAsText(attributes: Attributes): Record<string, string> {
  return Object.fromEntries(Object.entries(attributes).map(([name, value]) => [name, textOf(name, value)]));
}

function textOf(name: string, value: Attributes[string]): string {
  if (typeof value === "number" && !Number.isSafeInteger(value)) {
    // Larger numbers are rounded, so two accounts could get the same name.
    throw invalid(`attributes.${name}`, `is ${value}; pass a safe integer, a bigint or a string`);
  }
  if (typeof value === "number" || typeof value === "bigint") {
    return String(value);
  }
  return typeof value === "string" ? fitKey(value) : value;
}
