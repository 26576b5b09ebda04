// Shows the response of /v1/lookup: one client's tier, blocks and limits.
import {bar} from "./charts.js";
import {html, plural, table} from "./elements.js";

const exact = new Intl.NumberFormat("en").format;
const when = time => new Date(time).toLocaleString();

// lookupRequest reads the form. Attributes are written like "org=acme, host=example.com".
export function lookupRequest(value) {
  const pairs = value("attributes").split(",").map(pair => pair.trim()).filter(Boolean).map(pair => {
    const at = pair.indexOf("=");
    if (at < 1) throw new Error("attributes: write them like org=acme, host=example.com");
    return [pair.slice(0, at), pair.slice(at + 1)];
  });
  if (value("account")) pairs.push(["account", value("account")]);
  if (!value("key") && !pairs.some(([name]) => name === "account")) throw new Error("Enter a key or an account.");
  return {key: value("key"), ip: value("ip"), tier: value("tier"), route: value("route"), attributes: Object.fromEntries(pairs)};
}

const reason = (tone, ...text) => html(`li.${tone}`, ...text);

function blockReason(b) {
  const parts = [["", "the client ", b.client], [" of ", "the account ", b.account], [" at ", "the address ", b.ip]].filter(part => part[2]);
  const subject = parts.flatMap(([joint, kind, name], i) => [(i > 0 ? joint : "") + kind, html("code", name)]);
  return reason("denied", html("b", "Blocked: "), subject.length > 0 ? subject : "every client",
    " is on the list blocked", Boolean(b.route) && [" for ", html("code", b.route)], b.until ? ` until ${when(b.until)}.` : ".");
}

function limitReason(l) {
  const rule = [html("code", l.name), Boolean(l.tier) && ` (for requests that name the tier ${l.tier})`];
  const until = l.retry_at ? ` until ${when(l.retry_at)}` : "";
  switch (l.state) {
    case "blocked": return reason("denied", html("b", "Blocked: "), "it exceeded ", rule, `, which blocks it${until}.`);
    case "used_up": return reason("denied", html("b", "Denied: "), rule, ` is used up${until}.`);
    case "in_use": return reason("denied", html("b", "Denied: "), "running requests hold all that is left of ", rule, ".");
    default: return reason("warning", html("b", "Unknown: "), "the owner of the counter of ", rule, " did not answer.");
  }
}

const isCounterOf = (denial, l) => !l.shared && denial.rule === l.rule && denial.client === l.listed_as;

// isAbout reports whether an entry of the list of denied clients refers to the client. An entry names all the
// values that its rule counts by, as in "alice, GET /orders".
function isAbout(denial, client) {
  const names = client.listed_as ?? [client.key];
  return client.limits.some(l => isCounterOf(denial, l)) || names.some(name => `, ${denial.client}, `.includes(`, ${name}, `));
}

function denialReason(denial, client) {
  const shown = client.limits.find(l => isCounterOf(denial, l));
  return reason("notice", html("code", shown?.name ?? denial.rule), " denied ", shown ? "it" : html("code", denial.client),
    ` ${plural(denial.count, "time")} in the last minute, most recently at ${when(denial.last)}`, denial.reason ? ` (${denial.reason}).` : ".",
    !shown && denial.reason !== "blocked" && " To see that limit, enter the tier, address, route and attributes of the requests.");
}

// reasons says why the client is denied now, and what denied it in the last minute. A lookup cannot see every
// cause of a denial, such as a large cost. So it never calls a client allowed that is listed as denied.
export function reasons(client, status) {
  const closed = client.limits.filter(l => !l.shadow && l.state !== "open");
  const now = [...client.blocks.map(blockReason), ...closed.map(limitReason)];
  const recent = status.refused.filter(denial => !denial.shadow && isAbout(denial, client));
  if (client.exempt) now.push(reason("good", html("b", "Exempt: "), "no limit applies."));
  if (now.length === 0 && client.incomplete) now.push(reason("warning", html("b", "Unknown: "), "the owner of a counter did not answer."));
  if (now.length === 0) {
    now.push(recent.length > 0
      ? reason("warning", html("b", "Recently denied: "), "the limits below had quota left at the time of the lookup.")
      : reason("good", html("b", "Allowed: "), "no limit below denies it now."));
  }
  return html("ul.reasons", now, recent.map(denial => denialReason(denial, client)));
}

function ruleCell(l, client) {
  const notes = [l.own ? `own rule of ${client.entry}` : `tier ${l.rule.slice(0, l.rule.indexOf("/"))}`, l.route_pattern,
    l.shadow && "shadow mode, not enforced", l.shared && "shared by all clients", l.of_account && "shared by the account's keys",
    l.region_share !== undefined && `only this region's share of ${exact(l.limit)}`];
  return [html("code", l.name), html("small", notes.filter(Boolean).join(" · "))];
}

function usedCell(l) {
  if (l.state === "unavailable") return html("span.faint", "unknown");
  const whole = l.region_share ?? l.limit;
  const tone = l.shadow ? "shadow_denied" : l.state !== "open" ? "denied" : l.remaining * 5 < whole ? "warning" : "allowed";
  return [`${exact(l.used)} of ${exact(whole)}`, bar(whole > 0 ? l.used / whole : 1, tone), l.in_use > 0 && html("small", `${exact(l.in_use)} in use`)];
}

// lookupResult returns the elements that show a client.
export function lookupResult(client, status) {
  const otherTiers = [...new Set(client.limits.filter(l => l.tier && l.state !== "unavailable").map(l => l.tier))];
  return [
    html("p", client.key ? html("code", client.key) : ["The account ", html("code", client.account)],
      Boolean(client.hash) && [", counted as ", html("code", client.hash), ","],
      " is in the tier ", html("b", client.tier), otherTiers.length > 0 && `, and has usage in ${otherTiers.join(", ")}`, ". ",
      Boolean(client.key && client.account) && ["Its account ", html("code", client.account), ` is in the tier ${client.account_tier}. `],
      html("span.faint", `As of ${when(client.time)}.`)),
    reasons(client, status),
    client.limits.length > 0 && table([
      ["Rule", "text", l => ruleCell(l, client)],
      ["Used", "number", usedCell],
      ["Resets", "number.extra", l => l.used > (l.in_use ?? 0) ? when(l.reset_at) : html("span.faint", "–")]], client.limits),
    client.omitted.length > 0 && html("p.faint", "Not shown: ", client.omitted.map(r => `${r.name} (needs ${r.needs})`).join(", "), "."),
    ...client.commands.map(c => html("p.command", html("small", c.purpose), html("code", c.line))),
  ];
}
