// Addresses stored entries, such as bans and raises. Their names come from the node, and the page never builds one.

/**
 * Returns the path of a ban, a raise, a client or an account. The name is in the query, because proxies decode and clean
 * paths, which changes names such as "a//b".
 * @param {string} collection such as "blocked" or "dry-run/blocked"
 * @param {string} name
 */
export const pathOf = (collection, name) => `v1/${collection}/?name=${encodeURIComponent(name)}`;

/**
 * Returns the headers that make a change fail unless the entry is still as the user saw it.
 * @param {{etag?: string} | undefined} seen is undefined if there was no entry.
 * @returns {Record<string, string>}
 */
export function ifUnchanged(seen) {
  if (!seen) return {"If-None-Match": "*"};
  return seen.etag ? {"If-Match": seen.etag} : {};
}
