import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { inspect, types } from "node:util";
import { invalid } from "./errors.js";
import type { Key } from "./types.js";

export const maxKeyBytes = 512;

// Such a key fits as it is, because a character that is not a surrogate takes at most 3 bytes.
const shortKey = /^[^\ud800-\udfff]{1,170}$/;

const defaultText = /^\[object .*\]$/;

const loneSurrogate = /(\p{Surrogate})/u;

/** Returns the key, or its hash if the key is too long for a node or is not valid UTF-8. */
export function fitKey(key: string | Buffer): string {
  if (typeof key === "string" && shortKey.test(key)) {
    return key;
  }
  const bytes = typeof key === "string" ? bytesOf(key) : key;
  return bytes.length <= maxKeyBytes && isUtf8(bytes) ? bytes.toString() : hashKey(bytes);
}

/**
 * Returns the key for a value that the application has given a middleware. A visitor may have chosen the text, so it must
 * not lead to the counter of an IP address. Doubling the prefix gives a key that no other text has.
 */
export function escapeKey(key: string): string {
  if (!key.startsWith("ip:")) {
    return fitKey(key);
  }
  const escaped = `ip:${key}`;
  return fitKey(escaped) === escaped ? escaped : hashKey(bytesOf(key));
}

/** Reports whether a middleware's key stands for an IP address, and is not a result of `escapeKey`. */
export function isAddressKey(key: string): boolean {
  return key.startsWith("ip:") && !key.startsWith("ip:ip:");
}

/** Returns the key for a direct call, which selects the counter that the middleware has for the same value. */
export function directKey(key: Key | null | undefined): string | undefined {
  return key === undefined || key === null ? undefined : fitKey(textOfKey("key", key));
}

/** Returns the text that a key stands for. It refuses a value whose text other clients would have too. */
export function textOfKey(field: string, key: unknown): string {
  if (typeof key === "string") {
    return key;
  }
  if (typeof key === "bigint" || (typeof key === "number" && !Number.isNaN(key))) {
    return String(key);
  }
  const text = textOfId(key);
  if (text === undefined) {
    throw unusableKey(field, key);
  }
  return text;
}

/** The texts of arrays, bytes and dates lose information, so different values would share a counter. */
function textOfId(value: unknown): string | undefined {
  if (typeof value !== "object" || Array.isArray(value) || ArrayBuffer.isView(value) || types.isDate(value)) {
    return undefined;
  }
  const id = value as { toString?: unknown } | null;
  const text: unknown = typeof id?.toString === "function" ? id.toString.call(id) : undefined;
  return typeof text === "string" && text !== "" && !defaultText.test(text) ? text : undefined;
}

/** The error does not show an object's properties, which may be confidential. */
function unusableKey(field: string, key: unknown): Error {
  const shown = inspect(key, { depth: -1 });
  const kind = ArrayBuffer.isView(key) ? "an array of bytes" : shown;
  return invalid(field, `is ${kind}; it must be a string, a number, or an ID object with its own toString method`);
}

/** Refuses an object that a library would turn into "[object Object]". A store accepts all other keys, as Redis does. */
export function requireOwnText(key: unknown): void {
  // eslint-disable-next-line @typescript-eslint/no-base-to-string -- this looks for the default text
  if (typeof key === "object" && key !== null && (!("toString" in key) || defaultText.test(String(key)))) {
    throw unusableKey("key", key);
  }
}

/**
 * Returns the key for a store. A Redis client accepts numbers and empty keys, and replaces unpaired surrogates. If a
 * store failed for such a key, an end user could avoid the limit by causing a store error.
 */
export function storeKey(key: string | number): string {
  const text = String(key);
  if (shortKey.test(text)) {
    return text;
  }
  const bytes = Buffer.from(text);
  return bytes.length === 0 ? hashKey(bytes) : fitKey(bytes);
}

/** Returns UTF-8, but encodes a lone surrogate like any other code point. Replacing it would give several texts one key. */
function bytesOf(text: string): Buffer {
  const parts = text.split(loneSurrogate).map((part) => {
    if (!loneSurrogate.test(part)) {
      return Buffer.from(part);
    }
    const unit = part.charCodeAt(0);
    return Buffer.from([0xe0 | (unit >> 12), 0x80 | ((unit >> 6) & 0x3f), 0x80 | (unit & 0x3f)]);
  });
  return Buffer.concat(parts);
}

function hashKey(key: Buffer): string {
  return `sha256:${createHash("sha256").update(key).digest("hex")}`;
}
