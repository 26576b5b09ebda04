// Lists bans and raises, of one customer or of all.
/** @import {Ban, Column, Content, Entry, Offer, Raise} from "./types.js" */
import {endRaise, unban} from "./actions.js";
import {html} from "./elements.js";
import {exact, ruleName, when} from "./format.js";
import {link} from "./links.js";

/** @type {Column<{until?: string}>} */
export const endColumn = ["Ends", "number", ({until}) => until ? when(until) : html("span.faint", "never")];

/**
 * Shows whom an entry matches, with a link to the customer that the node has named.
 * @param {Entry} entry
 * @returns {Content}
 */
function matchOf({subject, client, account, ip, route}) {
  return [
    client && ["key ", link(subject, client), " "],
    account && ["account ", link(client ? undefined : subject, account), " "],
    ip && [ip.includes("/") ? "network " : "address ", link(client || account ? undefined : subject, ip), " "],
    route && ["route ", html("code", route)],
  ];
}

const sources = {manual: "banned by hand", list: "from a published list", rule_file: "from the rule file"};

/**
 * @param {Offer} offer
 * @returns {Column<Ban>[]}
 */
export const banColumns = offer => [
  ["Ban", "text", ban => [html("span", matchOf(ban)), html("small", [ban.source && sources[ban.source], ban.reason].filter(Boolean).join(": "))]],
  endColumn,
  ["", "actions", ban => ban.source !== "list" && offer("Unban…", unban(ban))],
];

/** @param {Raise} raise */
function raiseCell(raise) {
  const burst = raise.burst ? ` with a burst of ${exact(raise.burst)}` : "";
  return [
    html("span", html("b", ruleName(raise.rule)), ` to ${exact(raise.limit)}${burst} for `, raise.everyone ? "everyone" : ["the ", matchOf(raise)]),
    html("small", [raise.author && `by ${raise.author}`, raise.reason].filter(Boolean).join(": ")),
  ];
}

/**
 * @param {Offer} offer
 * @returns {Column<Raise>[]}
 */
export const raiseColumns = offer => [["Raise", "text", raiseCell], endColumn, ["", "actions", raise => offer("End now…", endRaise(raise))]];
