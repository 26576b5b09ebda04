// Shows what each rule has done in the last minute, in the node's order.
/** @import {Content, Offer, Rule, Status} from "./types.js" */
import {raiseForEveryone} from "./actions.js";
import {raisesForEveryone} from "./allentries.js";
import {html, keyed} from "./elements.js";
import {isInCode, number, plural, ruleName} from "./format.js";
import {withLinks} from "./links.js";
import {show} from "./render.js";
import {list} from "./shortlist.js";

/** @param {string} clients such as "acme, beta" or "12 clients" */
const ownersOf = clients => /^\d+ clients$/.test(clients) ? clients : withLinks(clients, clients.split(", ").map(name => ({kind: "key", name})));

/** @type {(rule: Rule, offer: Offer) => Content} */
const raiseButton = (rule, offer) => rule.raise && offer("Raise for everyone…", raiseForEveryone(rule.rule, rule.raise, raisesForEveryone));

/** @param {number} n */
const orNone = n => n > 0 ? number(n) : html("span.faint", "–");

/** @type {(rule: Rule, offer: Offer) => Content} */
const nameCell = (rule, offer) => [
  html("code", ruleName(rule.rule)),
  rule.clients && html("small", "own rule of ", ownersOf(rule.clients)),
  html("small", isInCode(rule.rule) ? "limit in code" : rule.limit),
  rule.shadow_limit && html("small", rule.shadow_limit),
  raiseButton(rule, offer),
];

/** @param {Rule} rule */
const deniedCell = rule => [
  orNone(rule.denied),
  rule.refused_clients > 0 && html("small", plural(rule.refused_clients, "client")),
  rule.shadow_denied > 0 && html("small", `${number(rule.shadow_denied)} would be denied (shadow)`),
  rule.shadow_clients > 0 && html("small", `${plural(rule.shadow_clients, "client")} (shadow)`),
];

/**
 * Names the limits in code that deny several clients, because only a raise changes them without a deploy.
 * @param {Status} status
 * @param {Offer} offer
 */
function showDenyingLimits(status, offer) {
  const denying = status.rules.filter(r => r.raise && r.refused_clients > 1);
  show("denying", denying.map(r => keyed(r.rule, html("p",
    html("span", "The limit ", html("code", ruleName(r.rule)), ` has denied ${plural(r.refused_clients, "client")}.`), raiseButton(r, offer)))));
}

/**
 * @param {Status} status
 * @param {Offer} offer
 */
export function showRules(status, offer) {
  showDenyingLimits(status, offer);
  list("rules", status.rules, r => [r.rule, r.clients], "There are no rules.", [
    ["Rule", "text", r => nameCell(r, offer)],
    ["Allowed", "number.extra", r => [orNone(r.allowed), r.leased ? html("small", `${Math.floor(100 * r.leased / r.allowed)}% from leases`) : ""]],
    ["Denied", "number", deniedCell],
    ["Near limit", "number", r => r.near_clients > 0 ? plural(r.near_clients, "client") : orNone(0)]]);
}
