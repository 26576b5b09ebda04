// Options often come from environment variables or configuration files, so each may arrive as a string.
import { inspect } from "node:util";
import { invalid } from "./errors.js";

const trueWords = ["true", "1", "yes", "on"];
const falseWords = ["false", "0", "no", "off"];
const numeral = /^\s*-?(\d+(\.\d+)?([eE][+-]?\d+)?|Infinity)\s*$/;

/** An environment variable without a value is an empty string. */
export function isUnset(value: unknown): boolean {
  return value === undefined || value === null || value === "";
}

/** Returns undefined if the value is neither true nor false. */
export function parseBoolean(value: unknown): boolean | undefined {
  if (typeof value !== "boolean" && typeof value !== "number" && typeof value !== "string") {
    return undefined;
  }
  const word = String(value).trim().toLowerCase();
  if (trueWords.includes(word)) {
    return true;
  }
  return falseWords.includes(word) ? false : undefined;
}

export function booleanOption(name: string, value: unknown): boolean | undefined {
  const parsed = parseBoolean(value);
  if (parsed === undefined && !isUnset(value)) {
    throw invalid(name, `is ${inspect(value)}; it must be true or false`);
  }
  return parsed;
}

export function numberOption(name: string, value: unknown): number | undefined {
  if (isUnset(value)) {
    return undefined;
  }
  if (!isNumeric(value)) {
    throw invalid(name, `is ${inspect(value)}; it must be a number`);
  }
  return Number(value);
}

export function isNumeric(value: unknown): boolean {
  return typeof value === "number" || typeof value === "bigint" || (typeof value === "string" && numeral.test(value));
}

/** In a string, commas or spaces separate the entries. */
export function listOption(name: string, value: unknown): string[] {
  if (isUnset(value)) {
    return [];
  }
  const entries: unknown = typeof value === "string" ? value.split(/[\s,]+/).filter(Boolean) : value;
  if (!Array.isArray(entries) || !entries.every((entry) => typeof entry === "string")) {
    throw invalid(name, "must be an array of strings, or one string with commas between the entries");
  }
  return entries.map((entry) => entry.trim());
}

export function functionOption<Callback>(name: string, value: Callback | null | undefined): Callback | undefined {
  if (value !== undefined && value !== null && typeof value !== "function") {
    throw invalid(name, "must be a function");
  }
  return value ?? undefined;
}
