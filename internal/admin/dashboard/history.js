/** @import {Change} from "./types.js" */
import {html} from "./elements.js";
import {inWords} from "./format.js";
import {withLinks} from "./links.js";

/** @param {Change} change */
export const changeText = change => [
  html("span.sentence", withLinks(inWords(change.sentence), change.subjects)),
  change.lines.length > 1 && change.lines.map(line => html("small", html("code", withLinks(inWords(line), change.subjects)))),
  html("small", change.by && `by ${change.by}, `, `on ${change.node}`, change.version ? `, version ${change.version}` : ""),
];
