// Shows one customer: a key, an account, an address, an attribute or one of Envoy's descriptors.
// The node decides whether and why it is denied.
/** @import {Content, Customer, Limit, Offer} from "./types.js" */
import * as actions from "./actions.js";
import {bar} from "./charts.js";
import {html, table} from "./elements.js";
import {age, bansRule, exact, inWords, plural, ruleName, timeOfDay, when} from "./format.js";
import {changeText} from "./history.js";
import {link} from "./links.js";
import {withShownNames} from "./names.js";
import {banColumns, endColumn, raiseColumns} from "./lists.js";

/**
 * @param {string} id
 * @param {Content} title
 * @param {Content[]} content
 */
const section = (id, title, ...content) => Object.assign(html("section", html("h2", title), content), {id});

/** @param {string} text */
const note = text => html("p.faint", text);

const states = {
  allowed: {tone: "good", label: "Allowed"},
  denied: {tone: "denied", label: "Denied"},
  partly_denied: {tone: "denied", label: "Partly denied"},
  unknown: {tone: "warning", label: "Unknown"},
};

/** @param {Customer} c */
function stateOf(c) {
  const reasons = c.reasons?.map(reason => inWords(reason.text)) ?? [];
  const wasDenied = c.denials?.some(denial => !denial.shadow); // a lookup cannot see every cause, such as a large cost
  if (c.state_text) reasons.push(c.state_text);
  if (c.state === "unknown" && wasDenied) reasons.push("Some requests were denied in the last minute.");
  if (c.state !== "allowed") return {...states[c.state], reasons};
  if (c.exempt) return {tone: "good", label: "Exempt", reasons: ["No limit applies."]};
  if (wasDenied) {
    return {...states.allowed, reasons: ["The limits below allow a request of cost 1 now, but requests were denied in the last minute."]};
  }
  return {...states.allowed, reasons: ["The limits below allow the next request."]};
}

/**
 * @param {Customer} c
 * @param {Offer} offer
 * @param {HTMLElement} refresh
 */
function summary(c, offer, refresh) {
  const {tone, label, reasons} = stateOf(c);
  return Object.assign(html(`div.banner.wide.${tone}`,
    html("div",
      html("small.kind", c.subject.kind),
      html("div.name", html("h1", c.shown_as), html("span.badge", label)),
      reasons.map(text => html("p", text)),
      c.also?.map(other => html("p.faint", `There is also the ${other.kind} `, link({...other, name: withShownNames(other.name ?? "")}), "."))),
    html("div.buttons",
      refresh,
      c.can_reset && offer("Reset all…", actions.reset(c, {subject: c.subject})),
      c.can_ban && offer(actions.ownBan(c) ? "Change ban…" : "Ban…", actions.ban(c)))), {id: "summary"});
}

/** @param {Limit} limit */
function ruleCell(limit) {
  const notes = [
    actions.onlyCounts(limit) ? "the application compares the count with its own limit" : limit.terms,
    limit.route_pattern,
    limit.origin === "code" && !actions.onlyCounts(limit) && "limit in code",
    limit.own && "own rule",
    limit.tier && `for requests that name the tier ${limit.tier}`,
    limit.shadow && "not enforced",
    limit.state === "inactive" && "not in the current plan",
    limit.shared && "shared by all clients",
    limit.of_account && "shared by the account's keys",
    limit.region_share !== undefined && `only this region's share of ${exact(limit.limit)}`,
  ];
  return [html("b", actions.labelOf(limit)), html("small", notes.filter(Boolean).join(" · "))];
}

/** @param {Limit} limit */
function toneOf(limit) {
  if (limit.shadow || limit.state === "inactive") return "shadow_denied";
  if (limit.state !== "open") return "denied";
  return limit.remaining * 5 < (limit.region_share ?? limit.limit) ? "warning" : "allowed";
}

/** @param {Limit} limit */
function usedCell(limit) {
  if (limit.state === "unavailable") return html("span.faint", "unknown");
  const whole = limit.region_share ?? limit.limit;
  const held = limit.in_use ?? 0;
  const notes = [held > 0 && `${exact(held)} in use`, limit.used > held && limit.reset_at && `resets ${when(limit.reset_at)}`];
  const used = exact(limit.used + (limit.over ?? 0));
  return [
    actions.onlyCounts(limit) ? `${used} counted` : [`${used} of ${exact(whole)}`, bar(whole > 0 ? limit.used / whole : 1, toneOf(limit))],
    html("small", notes.filter(Boolean).join(" · ")),
  ];
}

/**
 * @param {Customer} c
 * @param {Offer} offer
 */
function usage(c, offer) {
  /** @param {Limit} limit */
  const buttons = limit => html("div.buttons",
    limit.can_raise && limit.raise && offer("Raise…", actions.raise(c, limit, limit.raise)),
    limit.can_reset && limit.reset && offer("Reset…", actions.reset(c, limit.reset, limit)));
  const omitted = c.omitted.filter(rule => !c.limits.some(limit => limit.name === rule.name)).map(rule => `${rule.name} (counted per ${rule.needs})`);
  const element = section("usage", ["Usage ", html("small", `as of ${timeOfDay(c.time)}`)],
    c.limits.length === 0 ? note("No limit to show.") : table(c.limits, limit => [limit.rule, limit.by, limit.shadow], [
      ["Limit", "text", ruleCell], ["Used", "number", usedCell], ["", "actions", buttons]]),
    omitted.length > 0 && note(`Not shown: ${omitted.join(", ")}.`),
    c.incomplete && note("Not all counters could be read in time, so some usage may be missing."));
  element.classList.add("wide");
  return element;
}

/** @param {Customer} c */
function plan(c) {
  const ownAccount = c.subject.kind !== "account" && c.account;
  const keys = c.keys ?? [];
  const unlisted = (c.key_count ?? 0) - keys.length;
  /** @type {[string, Content][]} */
  const facts = [
    ["Tier", c.plan_unknown ? "unknown, because requests name their own tier and the usage fits several" : c.tier && html("b", c.tier)],
    ["Billing day", c.subject.kind === "account" ? c.account_billing_day : c.billing_day],
    ["Account", ownAccount && [link({kind: "account", name: ownAccount}), c.account_tier && `, in the tier ${c.account_tier}`]],
    ["Account's billing day", ownAccount && c.account_billing_day],
    ["Keys", keys.length > 0 && html("div.keys", keys.map(key => link(key, key.name ?? "(hidden)")), unlisted > 0 && `and ${exact(unlisted)} more`)],
  ];
  const known = facts.filter(([, value]) => Boolean(value));
  return section("plan", "Plan", known.length === 0 ? note("No plan.") : html("dl", known.map(([name, value]) => [html("dt", name), html("dd", value)])));
}

/**
 * @param {Customer} c
 * @param {Offer} offer
 */
const raises = (c, offer) => section("raises", "Raises", !c.raises?.length ? note("No raises.") : table(c.raises, raise => raise.entry, raiseColumns(offer)));

/**
 * @param {Customer} c
 * @param {Offer} offer
 */
const overrides = (c, offer) => c.overrides?.length ? section("overrides", "Overrides", table(c.overrides, o => [o.of, o.rule], [
  ["Override", "text", o => [html("span", html("b", o.rule), `: ${o.text}`), html("small", `of the ${o.of.kind} `, link(o.of))]],
  endColumn,
  ["", "actions", o => Boolean(o.until) && offer("End now…", actions.endOverride(o))]])) : undefined;

/**
 * @param {Customer} c
 * @param {Offer} offer
 */
const bans = (c, offer) => section("bans", "Bans", c.blocks.length === 0 ? note("No bans.") : table(c.blocks, ban => [ban.entry, ban.source], banColumns(offer)),
  c.ban_refusal && note(c.ban_refusal));

/** @param {Customer} c */
const denials = c => section("denials", ["Recent denials ", html("small", "last minute")], c.denials && table(c.denials, d => [d.client, d.rule, d.shadow], [
  ["Rule", "text", d => [
    html("span", html("b", ruleName(d.rule)), d.shadow && " (shadow mode, not enforced)", d.reason && d.rule !== bansRule && ` (${d.reason.replace("_", " ")})`),
    html("small", link(d.subject, d.client))]],
  ["Denied", "number", d => [plural(d.count, "time"), d.shadow && html("small", "would be denied")]],
  ["Last", "number", d => `${age(d.last, c.time)}\u00a0ago`]]),
  c.denials_incomplete ? note("Some denials may be missing, because a node did not answer or has denied too many clients to remember all.") : !c.denials && note("No denials."));

/** @param {Customer} c */
function changes(c) {
  if (!c.changes) return undefined;
  const element = section("changes", "Recent changes", table(c.changes, change => change.time, [["Change", "text", changeText], ["When", "number", change => when(change.time)]]));
  element.classList.add("wide");
  return element;
}

/**
 * @param {Customer} c
 * @param {Offer} offer
 * @param {HTMLElement} refresh is the button that looks the customer up again.
 * @returns {Content}
 */
export const customerView = (c, offer, refresh) =>
  [summary(c, offer, refresh), usage(c, offer), plan(c), denials(c), raises(c, offer), bans(c, offer), overrides(c, offer), changes(c)];
