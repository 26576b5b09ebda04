import { createHash } from "node:crypto";

export const maxKeyBytes = 512;

/** Returns the key, or its hash if the key is longer than a node accepts. */
export function fitKey(key: string | Buffer): string {
  if (Buffer.byteLength(key) <= maxKeyBytes) {
    return key.toString();
  }
  return `sha256:${createHash("sha256").update(key).digest("hex")}`;
}

/**
 * Returns the key for a store. A Redis client accepts a number, and replaces unpaired surrogates. If a store failed for
 * such a key, an end user could pass as a store error.
 */
export function storeKey(key: string | number): string {
  return fitKey(Buffer.from(String(key)));
}
