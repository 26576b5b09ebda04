// Lists bans and raises, of one customer or of all.
/** @import {Ban, Column, Raise} from "./types.js" */
import {html} from "./elements.js";
import {matchOf} from "./entries.js";
import {exact, when} from "./format.js";

/** @type {Column<{until?: string}>} */
export const endColumn = ["Ends", "number", ({until}) => until ? when(until) : html("span.faint", "never")];

const sources = {manual: "banned by hand", list: "from a published list", rule_file: "from the rule file"};

/** @type {Column<Ban>[]} */
export const banColumns = [
  ["Ban", "text", ban => [html("span", matchOf(ban)), html("small", [ban.source && sources[ban.source], ban.reason].filter(Boolean).join(": "))]],
  endColumn,
];

/** @param {Raise} raise */
function raiseCell(raise) {
  const burst = raise.burst ? ` with a burst of ${exact(raise.burst)}` : "";
  return [
    html("span", html("b", raise.rule), ` to ${exact(raise.limit)}${burst} for `, raise.everyone ? "everyone" : ["the ", matchOf(raise)]),
    html("small", [raise.author && `by ${raise.author}`, raise.reason].filter(Boolean).join(": ")),
  ];
}

/** @type {Column<Raise>[]} */
export const raiseColumns = [["Raise", "text", raiseCell], endColumn];
