import { createHash } from "node:crypto";

export const maxKeyBytes = 512;

/** Returns the key, or its hash if the key is longer than a node accepts. */
export function fitKey(key: string | Buffer): string {
  if (Buffer.byteLength(key) <= maxKeyBytes) {
    return key.toString();
  }
  return hashKey(key);
}

/**
 * Returns the key for a store. A Redis client accepts numbers and empty keys, and replaces unpaired surrogates. If a
 * store failed for such a key, an end user could avoid the limit by causing a store error.
 */
export function storeKey(key: string | number): string {
  const bytes = Buffer.from(String(key));
  return bytes.length === 0 ? hashKey(bytes) : fitKey(bytes);
}

function hashKey(key: string | Buffer): string {
  return `sha256:${createHash("sha256").update(key).digest("hex")}`;
}
