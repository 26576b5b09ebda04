// Shows /v1/status. The node decides what is wrong, so that the command says the same.
/** @import {ClusterNode, Column, Content, Counts, ListedClient, Offer, Problem, Status} from "./types.js" */
import * as charts from "./charts.js";
import {byId, html, keyed} from "./elements.js";
import {age, number, plural, ruleName} from "./format.js";
import {changeText} from "./history.js";
import {link, withLinks} from "./links.js";
import {region} from "./region.js";
import {show} from "./render.js";
import {showRules} from "./rules.js";
import {list} from "./shortlist.js";

const signs = {good: "✓", notice: "i", warning: "!", critical: "✕"};

/**
 * @param {Problem[]} problems worst first
 * @param {ListedClient[]} refused the clients that a problem may name, in quotes
 */
export function showVerdict([worst, ...others], refused = []) {
  /** @type {(text: string) => Content} */
  const linked = text => withLinks(text, refused.flatMap(c => c.subject && text.startsWith(`"${c.client}"`) ? [c.subject] : []));
  /** @type {(p: Problem, heading: string) => Content} */
  const line = (p, heading) => html(`div.problem.${p.severity}`, html("span.sign", signs[p.severity]),
    html("div", html(heading, linked(p.text)), " ", html("span.faint", p.advice)));
  show("verdict", html(`div.banner.${worst.severity}`, line(worst, "h1"), others.map(p => line(p, "strong"))));
  document.title = `${worst.text} · ringlimit`;
  const color = getComputedStyle(byId("verdict").firstElementChild ?? document.body).borderLeftColor;
  byId("icon").setAttribute("href", "data:image/svg+xml," + encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="-8 -8 16 16">
    <circle r="6" fill="none" stroke-width="4" stroke="${color}"/></svg>`));
}

/** @param {Status} status */
function showProblems(status) {
  const serving = status.nodes.filter(n => n.state === "serving").length;
  /** @type {Problem} */
  const well = {severity: "good", text: "The cluster is healthy", advice: `${plural(serving, "node")} serving.`};
  showVerdict(status.problems.every(p => p.severity === "notice") ? [well, ...status.problems] : status.problems, status.refused);
}

/** @param {Status} status */
function showTraffic(status) {
  const now = status.traffic.at(-1);
  /** @type {(field: keyof Counts, kind: string, label: string) => Content} */
  const figure = (field, kind, label) => html(`div.figure.${kind}`, html("b", number((now?.[field] ?? 0) / charts.step)), html("small", label));
  /** @param {keyof Counts} field */
  const ever = field => status.traffic.some(c => Boolean(c[field]));
  show("traffic", html("div.figures", figure("allowed", "allowed", "allowed"),
    ever("leased") && figure("leased", "allowed", "allowed from leases"), figure("denied", "denied", "denied"),
    ever("shadow_denied") && figure("shadow_denied", "shadow_denied", "would be denied (shadow)"),
    ever("fallback") && figure("fallback", "critical", "decided by on_failure")), charts.traffic(status.traffic));
}

/** @param {Status} status */
function showClients(status) {
  /** @type {Column<ListedClient>} */
  const who = ["Client and rule", "text", c => [link(c.subject, c.client), html("small", c.subject && `${c.subject.kind} · `, ruleName(c.rule),
    c.shadow && " (shadow mode, not enforced)", c.reason === "in_use" && " · in use by running requests")]];
  /** @param {string} time */
  const ago = time => `${age(time, status.time)}\u00a0ago`;
  /** @type {Column<ListedClient>} */
  const last = ["Last seen", "number.extra", c => ago(c.last)];
  /** @param {ListedClient} c */
  const keyOf = c => [c.client, c.rule, c.shadow];
  show("refused-note", "last minute", status.refused_truncated && ", top clients only", status.estimated && ", estimated", status.missing.length > 0 && `, excluding ${plural(status.missing.length, "node")}`);
  show("near-note", "less than 20% left", status.near_truncated && ", top clients only");
  const most = Math.max(...status.refused.map(c => c.count));
  list("refused", status.refused, keyOf, "No clients were denied.", [who,
    ["Denials", "number", c => [number(c.count), charts.bar(c.count / most, c.shadow ? "shadow_denied" : "denied"), c.shadow && html("small", "would be denied")]],
    ["First denied", "number", c => ago(c.since)], last], status.refused_truncated && html("p.faint", "More clients were denied than this list shows. Search for a client to see its denials."));
  list("near", status.near, keyOf, "No clients are near a limit.", [who,
    ["Remaining", "number", c => [`${number(c.remaining)} of ${number(c.limit)}`, charts.bar(c.remaining / c.limit, "warning")]], last]);
}

/** @param {ClusterNode} node */
function stateOf(node) {
  if (node.network?.withdrawn) return "withdrawn";
  if (node.fenced) return "fenced";
  if (node.waiting) return "joining";
  return node.network?.wait_seconds && node.state === "serving" ? "waiting" : node.state;
}

/** @param {ClusterNode} node */
function brokenLinksOf(node) {
  const {relayed = [], unreachable = []} = node.network ?? {};
  const members = [...relayed, ...unreachable];
  return members.length > 0 ? `no link to ${members.join(", ")}` : "";
}

/** @param {Status} status */
function showCluster(status) {
  /** @param {string} id */
  const healthOf = id => status.problems.find(p => p.severity !== "notice" && p.nodes?.includes(id))?.severity ?? "good";
  /** @type {(id: string, state: string, ...lines: string[]) => Content} */
  const card = (id, state, ...lines) => keyed(id, html(`div.node.${healthOf(id)}`,
    html("div", html("b", id), html("span.state", `${signs[healthOf(id)]} ${state}`)), lines.map(line => html("small", line))));
  const gone = new Set(status.problems.flatMap(p => p.nodes ?? []).filter(id => !status.nodes.some(n => n.id === id)));
  const awaited = new Set(status.nodes.flatMap(n => n.network?.waits_for ?? []));
  /** @param {string} id */
  const goneCard = id => awaited.has(id) ? card(id, "silent", "its counters have no owner here") : card(id, "lost", "no longer a member");
  const mixed = new Set(status.nodes.map(n => n.version)).size > 1;
  const hasZones = status.nodes.some(n => n.zone);
  /** @param {ClusterNode} n */
  const zoneOf = n => n.zone ? `zone ${n.zone}` : hasZones && n.partitions > 0 ? "no zone" : "";
  const order = new Intl.Collator("en", {numeric: true});
  const cards = status.nodes.toSorted((a, b) => order.compare(a.zone ?? "", b.zone ?? "") || order.compare(a.id, b.id)).map(n => n.silent
    ? card(n.id, "silent", zoneOf(n), n.silent)
    : card(n.id, stateOf(n), zoneOf(n), brokenLinksOf(n),
      `${number((n.latest.allowed + n.latest.denied + n.latest.shadow_denied) / charts.step)} checks/s · ${number(n.counters)} ${n.counters === 1 ? "counter" : "counters"}`,
      `memory ${Math.round(100 * n.bytes / n.max_bytes)}% · up ${age(n.started, status.time)}`,
      n.leases > 0 ? `${plural(n.leases, "lease")} · ${number((n.latest.leased ?? 0) / charts.step)} checks/s from leases` : "",
      n.holds + n.held > 0 ? `${plural(n.holds, "hold")} · ${n.held} on this node's counters` : "", mixed ? n.version : ""));
  show("cluster", charts.ring(status.nodes, healthOf), html("div.nodes", [...gone].map(goneCard), cards));
}

/** @param {Status} status */
function showRegion(status) {
  byId("region-section").hidden = !status.region;
  if (status.region) show("region", region(status.region));
}

/** @param {Status} status */
function showHistory(status) {
  const events = [
    ...[...status.history, ...status.resets ?? []].map(c => ({time: c.time, what: changeText(c)})),
    ...status.departures.map(d => ({time: d.time, what: `${d.node} ${d.lost ? "was lost" : "left gracefully"}`})),
  ].sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
  list("history", events, e => e.time, "Nothing has changed since the nodes started.",
    [["Event", "text", e => e.what], ["When", "number", e => `${age(e.time, status.time)}\u00a0ago`]]);
}

/**
 * @param {Status} status
 * @param {Offer} offer
 */
export function showOverview(status, offer) {
  for (const part of [showProblems, showTraffic, showClients, showCluster, showRegion, showHistory]) part(status);
  showRules(status, offer);
}
