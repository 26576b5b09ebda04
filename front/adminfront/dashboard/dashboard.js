// Shows /v1/status. What is wrong is decided by the node, so that the command says the same.
import * as charts from "./charts.js";
import {age, html, number, plural, table} from "./elements.js";
import {lookupRequest, lookupResult, reasons} from "./lookup.js";
import {region} from "./region.js";

const $ = id => document.getElementById(id), main = document.querySelector("main");
const sessionKey = `ringlimit session ${location.pathname}`;
const expanded = new Set(); // the lists of which all is shown
let status, paused = false, timer, lookups = 0;
let shownClient; // the result of the latest lookup

function show(id, ...content) {
  const focused = $(id).contains(document.activeElement);
  $(id).replaceChildren(...content.filter(Boolean));
  if (focused) $(id).querySelector("button")?.focus({preventScroll: true});
}

// list shows the first rows, and a button for all.
function list(id, rows, empty, columns) {
  const few = 6, all = expanded.has(id);
  if (rows.length === 0) return show(id, html("p.faint", empty));
  const more = html("button", all ? "Show fewer" : `Show ${rows.length - few} more`);
  more.onclick = () => {
    if (!expanded.delete(id)) expanded.add(id);
    showDetails();
  };
  show(id, table(columns, all ? rows : rows.slice(0, few)), rows.length > few && more);
}

const signs = {good: "✓", notice: "i", warning: "!", critical: "✕"};

function showVerdict([worst, ...others]) {
  const line = (p, heading) => html(`div.problem.${p.severity}`, html("span.sign", signs[p.severity]),
    html("div", html(heading, p.text), " ", html("span.faint", p.advice)));
  $("verdict").className = worst.severity;
  show("verdict", line(worst, "h1"), ...others.map(p => line(p, "strong")));
  document.title = `${worst.text} · ringlimit`;
  $("icon").href = "data:image/svg+xml," + encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="-8 -8 16 16">
    <circle r="6" fill="none" stroke-width="4" stroke="${getComputedStyle($("verdict")).borderLeftColor}"/></svg>`);
}

function showProblems() {
  const serving = status.nodes.filter(n => n.state === "serving").length;
  const well = {severity: "good", text: "The cluster is healthy", advice: `${plural(serving, "node")} serving.`};
  showVerdict(status.problems.every(p => p.severity === "notice") ? [well, ...status.problems] : status.problems);
}

function showTraffic() {
  const now = status.traffic.at(-1) ?? {};
  const figure = (field, kind, label) => html(`div.figure.${kind}`, html("b", number((now[field] ?? 0) / charts.step)), html("small", label));
  const ever = field => status.traffic.some(c => c[field] > 0);
  show("traffic", html("div.figures", figure("allowed", "allowed", "allowed"),
    ever("leased") && figure("leased", "allowed", "allowed from leases"), figure("denied", "denied", "denied"),
    ever("shadow_denied") && figure("shadow_denied", "shadow_denied", "would be denied (shadow)"),
    ever("fallback") && figure("fallback", "critical", "decided by on_failure")), charts.traffic(status.traffic));
}

function showClients() {
  const who = ["Client and rule", "text", c => [html("code", c.client), html("small", c.rule, c.shadow ? " (shadow mode, not enforced)" : "",
    c.reason === "in_use" && " · in use by running requests")]];
  const ago = time => `${age(time, status.time)}\u00a0ago`;
  const last = ["Last seen", "number.extra", c => ago(c.last)];
  show("refused-note", "last minute", status.estimated && ", estimated", status.missing.length > 0 && `, excluding ${plural(status.missing.length, "node")}`);
  list("refused", status.refused, "No clients were denied.", [who,
    ["Denials", "number", c => [number(c.count), charts.bar(c.count / status.refused[0].count, c.shadow ? "shadow_denied" : "denied")]],
    ["First denied", "number", c => ago(c.since)], last]);
  list("near", status.near, "No clients are near a limit.", [who,
    ["Remaining", "number", c => [`${number(c.remaining)} of ${number(c.limit)}`, charts.bar(c.remaining / c.limit, "warning")]], last]);
}

function stateOf(node) {
  if (node.network?.withdrawn) return "withdrawn";
  if (node.fenced) return "fenced";
  if (node.waiting) return "joining";
  return node.network?.wait_seconds && node.state === "serving" ? "waiting" : node.state;
}

function brokenLinksOf(node) {
  const {relayed = [], unreachable = []} = node.network ?? {};
  const members = [...relayed, ...unreachable];
  return members.length > 0 ? `no link to ${members.join(", ")}` : "";
}

function showCluster() {
  const healthOf = id => status.problems.find(p => p.severity !== "notice" && p.nodes.includes(id))?.severity ?? "good";
  const card = (id, state, ...lines) => html(`div.node.${healthOf(id)}`,
    html("div", html("b", id), html("span.state", `${signs[healthOf(id)]} ${state}`)), lines.map(line => html("small", line)));
  const gone = new Set(status.problems.flatMap(p => p.nodes).filter(id => !status.nodes.some(n => n.id === id)));
  const awaited = new Set(status.nodes.flatMap(n => n.network?.waits_for ?? []));
  const goneCard = id => awaited.has(id) ? card(id, "silent", "its counters have no owner here") : card(id, "lost", "no longer a member");
  const mixed = new Set(status.nodes.map(n => n.version)).size > 1;
  const hasZones = status.nodes.some(n => n.zone);
  const zoneOf = n => n.zone ? `zone ${n.zone}` : hasZones && n.partitions > 0 ? "no zone" : "";
  const compare = new Intl.Collator("en", {numeric: true}).compare;
  const cards = status.nodes.toSorted((a, b) => compare(a.zone ?? "", b.zone ?? "") || compare(a.id, b.id)).map(n => n.silent
    ? card(n.id, "silent", zoneOf(n), n.silent)
    : card(n.id, stateOf(n), zoneOf(n), brokenLinksOf(n),
      `${number((n.latest.allowed + n.latest.denied + n.latest.shadow_denied) / charts.step)} checks/s · ${number(n.counters)} counters`,
      `memory ${Math.round(100 * n.bytes / n.max_bytes)}% · up ${age(n.started, status.time)}`,
      n.leases > 0 ? `${plural(n.leases, "lease")} · ${number((n.latest.leased ?? 0) / charts.step)} checks/s from leases` : "",
      n.holds + n.held > 0 ? `${plural(n.holds, "hold")} · ${n.held} on this node's counters` : "", mixed ? n.version : ""));
  show("cluster", charts.ring(status.nodes, healthOf), html("div.nodes", [...gone].map(goneCard), cards));
}

function showRegion() {
  $("region").parentElement.hidden = !status.region;
  if (status.region) show("region", ...region(status.region));
}

function showRules() {
  const orNone = n => n > 0 ? number(n) : html("span.faint", "–");
  list("rules", status.rules, "There are no rules.", [
    ["Rule", "text", r => [html("code", r.rule), Boolean(r.clients) && html("small", `own rule of ${r.clients}`), html("small", r.limit)]],
    ["Allowed", "number.extra", r => [orNone(r.allowed), r.leased > 0 && html("small", `${Math.floor(100 * r.leased / r.allowed)}% from leases`)]],
    ["Denied", "number", r => [orNone(r.denied + r.shadow_denied), r.refused_clients > 0 && html("small", plural(r.refused_clients, "client"))]],
    ["Near limit", "number", r => r.near_clients > 0 ? plural(r.near_clients, "client") : orNone(0)]]);
}

function showHistory() {
  const events = [
    ...status.history.map(c => ({time: c.time, what: [...c.lines.map(line => html("code", line)), html("small", `version ${c.version}, changed on ${c.node}`)]})),
    ...status.departures.map(d => ({time: d.time, what: `${d.node} ${d.lost ? "was lost" : "left gracefully"}`})),
  ].sort((a, b) => new Date(b.time) - new Date(a.time));
  list("history", events, "Nothing has changed since the nodes started.",
    [["Event", "text", e => e.what], ["When", "number", e => `${age(e.time, status.time)}\u00a0ago`]]);
}

function showDetails() {
  show("where", `cluster ${status.cluster}, reported by ${status.node} at ${new Date(status.time).toLocaleTimeString()}`);
  for (const part of [showTraffic, showClients, showCluster, showRegion, showRules, showHistory]) part();
}

// ask throws an error with the node's own words, and with `denied` if a token could help.
async function ask(method, path, token, body) {
  const headers = {...token && {Authorization: `Bearer ${token}`}, ...body && {"Content-Type": "application/json"}};
  const response = await fetch(path, {method, headers, body: body && JSON.stringify(body), signal: AbortSignal.timeout(body ? 15000 : 4000)});
  if (response.ok) return response.json();
  const problem = await response.json().catch(() => ({}));
  throw Object.assign(new Error(problem.detail ?? `HTTP status ${response.status}`), {denied: [401, 403].includes(response.status), code: response.status});
}

function showSignIn(wanted) {
  $("sign-in").hidden = !wanted;
  $("verdict").hidden = $("where").hidden = wanted;
  main.hidden = $("pause").hidden = wanted || !status;
  $("sign-out").hidden = wanted || !localStorage.getItem(sessionKey);
  if (wanted) {
    document.title = "Sign in · ringlimit";
    $("token").focus();
  }
}

// updateReasons keeps the result of a lookup in line with the list of denied clients.
function updateReasons() {
  const shown = $("lookup-result").querySelector(".reasons");
  if (!shown) return;
  const current = reasons(shownClient, status);
  if (!current.isEqualNode(shown)) shown.replaceWith(current);
}

async function refresh() {
  try {
    if (!paused && getSelection().toString() === "") { // somebody may be copying a key
      status = await ask("GET", "v1/status", localStorage.getItem(sessionKey));
      showProblems();
      showDetails();
      updateReasons();
      main.classList.remove("stale");
    } else {
      show("where", html("strong.warning.state", paused ? "paused" : "paused while text is selected"));
    }
  } catch (error) {
    if (error.denied) return showSignIn(true);
    main.classList.add("stale");
    showVerdict([{
      severity: "critical", text: `No status from ${status?.node ?? location.host}`,
      advice: `${error.message}. Other nodes may still be healthy, and each node serves this dashboard.${status ? " The data below is out of date." : ""}`,
    }]);
  }
  showSignIn(false);
  clearTimeout(timer);
  timer = setTimeout(refresh, document.hidden ? 30000 : 2000);
}

$("sign-in").onsubmit = async event => {
  event.preventDefault();
  try {
    localStorage.setItem(sessionKey, (await ask("POST", "v1/session", $("token").value.trim())).session);
    $("token").value = "";
    show("sign-in-error");
    refresh();
  } catch (error) {
    show("sign-in-error", error.code === 401 ? "This node does not accept that admin token." : error.message);
  }
};
$("lookup").onsubmit = async event => {
  event.preventDefault();
  const mine = ++lookups; // a late answer must not replace a newer one
  show("lookup-result", html("p.faint", "Looking up…"));
  try {
    const request = lookupRequest(field => $(`lookup-${field}`).value.trim());
    if ($("lookup-literal").checked) request.literal = true;
    const client = await ask("POST", "v1/lookup", localStorage.getItem(sessionKey), request);
    if (mine !== lookups) return;
    shownClient = client;
    show("lookup-result", ...lookupResult(client, status));
  } catch (error) {
    if (mine === lookups) show("lookup-result", Object.assign(html("p", error.message), {role: "alert"}));
  }
};
$("sign-out").onclick = () => {
  localStorage.removeItem(sessionKey);
  location.reload();
};
$("pause").onclick = () => {
  paused = !paused;
  $("pause").textContent = paused ? "Resume" : "Pause";
  refresh();
};
document.onvisibilitychange = () => document.hidden || refresh();
refresh();
