import { isUtf8 } from "node:buffer";
import { createHash } from "node:crypto";
import { invalid } from "./errors.js";
import type { Key } from "./types.js";

export const maxKeyBytes = 512;

// Such a key fits as it is, because a character that is not a surrogate takes at most 3 bytes.
const shortKey = /^[^\ud800-\udfff]{1,170}$/;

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
export function directKey(key: Key | undefined): string | undefined {
  if (Number.isNaN(key)) {
    throw invalid("key", "is NaN; pass a string or a number");
  }
  const isUsable = typeof key === "string" || typeof key === "number" || typeof key === "bigint";
  return isUsable ? fitKey(String(key)) : key;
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
