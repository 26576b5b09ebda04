// Bans and raises are stored as entries, whose names say what they match, as in "client=alice&rule=monthly".
/** @import {Content, Customer, Entry, Subject} from "./types.js" */
import {ipv6Prefix} from "./api.js";
import {html} from "./elements.js";
import {link} from "./links.js";

/** @param {Subject["kind"]} kind */
function fieldOf(kind) {
  if (kind === "address") return "ip";
  return kind === "account" ? "account" : "client";
}

/** @param {string} value */
export const escaped = value => value.replaceAll("%", "%25").replaceAll("&", "%26");

/**
 * Returns the name of the entry for the customer, or for one of its keys, accounts or addresses. An IPv6 client has a
 * whole network. A secret key is named by its hash, which keeps the key out of the access logs of proxies.
 * @param {Customer} customer
 * @param {Required<Subject>} subject
 */
export function entryFor(customer, {kind, name}) {
  if (kind === "address") return /:[^/]*$/.test(name) ? `ip=${name}/${ipv6Prefix}` : `ip=${name}`;
  const hash = kind === "key" && name === customer.subject.name ? customer.hash : undefined;
  return `${fieldOf(kind)}=${escaped(hash ?? name)}`;
}

/**
 * Reports whether one of a customer's entries is that of the subject. The node may have stored the customer's own name
 * in another form, such as a hash.
 * @param {Entry} entry
 * @param {Customer} customer
 * @param {Required<Subject>} subject
 */
export function belongsTo(entry, customer, {kind, name}) {
  const stored = entry[fieldOf(kind)];
  return stored === name || stored !== undefined && fieldOf(kind) === fieldOf(customer.subject.kind);
}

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

/**
 * Shows whom an entry matches.
 * @param {Entry} entry
 * @returns {Content}
 */
export function matchOf({client, account, ip, route}) {
  return [
    client && ["key ", link({kind: "key", name: client}), " "],
    account && ["account ", link({kind: "account", name: account}), " "],
    ip && (ip.includes("/") ? ["network ", html("code", ip), " "] : ["address ", link({kind: "address", name: ip}), " "]),
    route && ["route ", html("code", route)],
  ];
}
