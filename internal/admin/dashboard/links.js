// A customer's URL ends like #account/acme. The name is in the fragment, which browsers send to no server.
/** @import {Content, Subject} from "./types.js" */
import {html, keyed} from "./elements.js";

const kinds = /** @type {const} */ (["key", "account", "address", "descriptor", "attribute"]);

/** @param {Subject} subject */
export const fragmentOf = subject => `#${subject.kind}/${encodeURIComponent(subject.name ?? "")}`;

/**
 * Returns the customer that a fragment names, if any.
 * @param {string} fragment
 * @returns {Required<Subject> | undefined}
 */
export function subjectOf(fragment) {
  const [, prefix, encoded] = /^#(\w+)\/(.+)$/.exec(fragment) ?? [];
  const kind = kinds.find(known => known === prefix);
  if (!kind) return undefined;
  try {
    return {kind, name: decodeURIComponent(encoded)};
  } catch {
    return {kind, name: encoded}; // somebody has typed a name with a percent sign
  }
}

/**
 * Links text to a customer. Without the customer's name, it remains text.
 * @param {Subject | undefined} subject
 * @param {string} [text]
 */
export function link(subject, text = subject?.name) {
  if (!subject?.name) return html("code", text);
  const href = fragmentOf(subject);
  return Object.assign(keyed(href, html("a", html("code", text))), {href});
}

const isBoundary = (/** @type {string} */ character) => character === "" || ' "/=&:,'.includes(character);

/**
 * Returns where a name first appears as a whole in a text, or -1.
 * @param {string} text
 * @param {string} name
 */
function indexOfName(text, name) {
  for (let at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1)) {
    if (isBoundary(text.charAt(at - 1)) && isBoundary(text.charAt(at + name.length))) return at;
  }
  return -1;
}

/**
 * Links the names of the given customers in a line such as "account/acme: tier: free -> pro".
 * @param {string} text
 * @param {Subject[]} subjects
 * @returns {Content}
 */
export function withLinks(text, subjects = []) {
  for (const [i, subject] of subjects.entries()) {
    const name = subject.name ?? "";
    const at = name ? indexOfName(text, name) : -1;
    if (at < 0) continue;
    const others = subjects.slice(i + 1);
    return [withLinks(text.slice(0, at), others), link(subject), withLinks(text.slice(at + name.length), others)];
  }
  return text;
}
