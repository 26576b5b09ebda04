/** @import {Change, Status} from "./types.js" */
import {html} from "./elements.js";
import {withLocalTimes} from "./format.js";
import {withLinks} from "./links.js";

/**
 * @param {{time: string}} a
 * @param {{time: string}} b
 */
export const newestFirst = (a, b) => Date.parse(b.time) - Date.parse(a.time);

/**
 * Returns the rule changes and the resets.
 * @param {Status} status
 */
export const changesOf = status => [...status.history, ...status.resets ?? []].sort(newestFirst);

/** @param {Change} change */
export const changeText = change => [
  html("span.sentence", withLinks(withLocalTimes(change.sentence), change.subjects)),
  change.lines.length > 1 && change.lines.map(line => html("small", html("code", withLinks(withLocalTimes(line), change.subjects)))),
  html("small", change.by && `by ${change.by}, `, `on ${change.node}`, change.version ? `, version ${change.version}` : ""),
];
