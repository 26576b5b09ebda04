// Addresses stored entries, such as bans and raises. Their names come from the node, and the page never builds one.

/**
 * Returns the headers that name a ban, a raise, a client or an account, and make a change fail unless the entry is still
 * as the user saw it. The name may contain a key, so it must not be in the URL, which proxies log.
 * @param {string} name
 * @param {{etag?: string} | undefined} seen is undefined if there was no entry.
 */
export const entryHeaders = (name, seen) => ({"Ringlimit-Name": encodeURIComponent(name), ...ifUnchanged(seen)});

/**
 * Returns the headers that make a change fail unless the entry is still as the user saw it.
 * @param {{etag?: string} | undefined} seen is undefined if there was no entry.
 * @returns {Record<string, string>}
 */
export function ifUnchanged(seen) {
  if (!seen) return {"If-None-Match": "*"};
  return seen.etag ? {"If-Match": seen.etag} : {};
}
