// Draws `page`, a report.Page. All that comes from a log or a rule file is set as text.
"use strict";

const number = n => n.toLocaleString("en-US");
const short = n => n.toLocaleString("en-US", {notation: "compact", maximumFractionDigits: 1});
const share = (n, of) => (of ? 100 * n / of : 0).toLocaleString("en-US", {maximumSignificantDigits: 2}) + "%";
const moment = time => time ? new Date(time).toISOString().slice(0, 19).replace("T", " ") : "";
const stepMS = page.step_ns / 1e6;
const timeOf = step => moment(Date.parse(page.start) + step * stepMS);
const per = stepMS < 6e4 ? stepMS / 1e3 + " s" : stepMS < 36e5 ? stepMS / 6e4 + " min" : stepMS / 36e5 + " h";

function fill(element, attributes, children) {
  Object.entries(attributes).forEach(([name, value]) => element.setAttribute(name, value));
  element.append(...children.filter(Boolean));
  return element;
}
const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) => fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

// table aligns the columns that have numbers to the right.
function table(head, rows) {
  const align = i => typeof rows[0][i] === "number" ? {class: "number"} : {};
  const row = (tag, cells) => html("tr", {}, ...cells.map((c, i) => html(tag, align(i), typeof c === "number" ? number(c) : c)));
  return rows.length ? html("div", {class: "scrolls"}, html("table", {}, row("th", head), ...rows.map(r => row("td", r)))) : html("p", {class: "faint"}, "None.");
}

// bars draws series over each other. name says what a bar stands for, limit is a line across, and border one between bars.
function bars(title, series, name, {limit, border, log} = {}) {
  const width = Math.min(document.querySelector("main").clientWidth - 32, 992), left = 44, high = 150, top = 10;
  const count = series[0].values.length, each = (width - left) / count;
  const most = Math.max(1, limit || 0, ...series.flatMap(s => s.values));
  const y = n => top + high * (1 - (log ? Math.log1p(n) / Math.log1p(most) : n / most));
  const chart = svg("svg", {viewBox: `0 0 ${width} ${top + high + 22}`, role: "img", "aria-label": title});
  const ticks = log ? [0, ...Array.from({length: Math.floor(Math.log10(most)) + 1}, (_, i) => 10 ** i)] : [0, Math.round(most / 2), most];
  for (const n of new Set(ticks)) {
    chart.append(svg("line", {class: "grid", x1: left, x2: width, y1: y(n), y2: y(n)}), svg("text", {x: left - 6, y: y(n) + 4, "text-anchor": "end"}, short(n)));
  }
  for (const s of series) {
    s.values.forEach((n, i) => {
      const tall = n && Math.max(1.5, top + high - y(n));
      chart.append(svg("rect", {class: s.kind, x: left + i * each, width: each > 4 ? each - 1 : each, y: top + high - tall, height: tall}, svg("title", {}, `${name(i)}: ${number(n)} ${s.unit}`)));
    });
  }
  const every = Math.ceil(count / Math.max(1, Math.floor((width - left) / (8 * name(count - 1).length + 30))));
  for (let i = 0; i < count && left + i * each + 7 * name(i).length < width; i += every) {
    chart.append(svg("text", {x: left + i * each, y: top + high + 16}, name(i)));
  }
  if (limit) {
    chart.append(svg("line", {class: "limit", x1: left, x2: width, y1: y(limit), y2: y(limit)}), svg("text", {class: "label", x: width, y: Math.max(y(limit) - 5, 10), "text-anchor": "end"}, "limit " + number(limit)));
  }
  if (border !== undefined && border <= count) {
    chart.append(svg("line", {class: "limit", x1: left + border * each, x2: left + border * each, y1: top, y2: top + high}));
  }
  return html("div", {}, html("h3", {}, title), chart);
}

const asked = (values, unit = "requests") => ({values, unit, kind: "asked"});
const refused = values => ({values, unit: "denied", kind: "refused"});

// trial shows a rule with one of its limits.
function trial(rule, t) {
  const s = rule.study, range = i => i ? `${short(2 ** i)}–${short(2 ** (i + 1) - 1)}` : "1";
  return [
    html("p", {class: "headline", id: "trial"}, `${t.text}${t.own ? " (as configured)" : ""} denies ${number(t.refused)} of ${number(rule.requests)} requests (${share(t.refused, rule.requests)}), ` +
      `from ${number(t.refused_clients)} of ${number(s.counters)} clients.`),
    bars(`Peak usage of the busiest client per ${s.window} window (logarithmic scale)`, [asked(s.busiest, "in a window")], timeOf, {limit: t.limit, log: true}),
    bars(`Denied requests, per ${per}`, [refused(t.series)], timeOf),
    bars(`Clients by peak usage per ${s.window} window (the line marks the limit)`, [asked(s.peaks, "clients")], range, {border: Math.log2(t.limit + 1), log: true}),
  ];
}

function slider() {
  const rules = page.rules.filter(r => r.study);
  if (!rules.length) return [];
  const choice = html("select", {"aria-label": "rule"}, ...rules.map((r, i) => html("option", {value: i}, r.name)));
  const knob = html("input", {type: "range", min: 0, step: 1, "aria-label": "limit"}), shown = html("div", {});
  const rule = () => rules[choice.value];
  knob.oninput = () => {
    knob.setAttribute("aria-valuetext", rule().study.trials[knob.value].text);
    shown.replaceChildren(...trial(rule(), rule().study.trials[knob.value]));
  };
  choice.onchange = () => {
    knob.max = rule().study.trials.length - 1;
    knob.value = rule().study.trials.findIndex(t => t.own);
    knob.oninput();
  };
  choice.value = rules.indexOf(rules.reduce((a, b) => b.refused > a.refused ? b : a));
  choice.onchange();
  return [html("h2", {}, "Try another limit"), html("p", {class: "faint"}, "Each slider position is a replay of this rule alone, with its burst scaled to the limit."), choice, knob, shown];
}

function comparison() {
  const a = page.against, clients = list => table(["client", "denied before", "denied now"], list.map(c => [c.key, c.before, c.refused]));
  return !a ? [] : [
    html("h2", {}, "Compared with the current rules"),
    html("p", {}, `The current rules deny ${number(a.refused)} requests, from ${number(a.refused_clients)} clients. The new rules deny ${number(a.newly_refused)} that were allowed, and allow ${number(a.newly_admitted)} that were denied.`),
    a.changes.length && html("pre", {}, a.changes.join("\n")),
    html("h3", {}, "Clients denied more often"), clients(a.worse), html("h3", {}, "Clients denied less often"), clients(a.better),
  ];
}

const named = c => [
  html("h2", {}, c.key),
  html("p", {}, `${number(c.refused)} of its ${number(c.requests || 0)} requests are denied` + (page.against ? `. The current rules deny ${number(c.before)}.` : ".")),
  bars(`Requests per ${per} (denied requests in red)`, [asked(c.traffic), refused(c.series)], timeOf),
];

const notes = [...page.notes.filter(n => !page.warnings.includes(n)), ...page.log.unread.map(t => `${number(t.count)} lines were skipped because each line ${t.what}.`), ...page.log.doubts.map(t => `In ${number(t.count)} cases, a line ${t.what}.`)];

document.querySelector("main").append(...[
  html("p", {class: "faint"}, `${moment(page.log.from)} to ${moment(page.log.to)} UTC`),
  ...page.warnings.map(w => html("p", {role: "alert"}, html("strong", {}, "Warning: "), w)),
  html("p", {class: "headline"}, `${number(page.refused)} of ${number(page.log.requests)} requests (${share(page.refused, page.log.requests)}) would have been denied, ` +
    `from ${number(page.refused_clients)} of ${number(page.clients)} clients.`),
  bars(`Requests per ${per} (denied requests in red)`, [asked(page.traffic), refused(page.series)], timeOf),
  html("h2", {}, "Rules"),
  table(["rule", "limit", "requests", "denied", "clients denied"], page.rules.map(r => [r.name + (r.shadow ? " (shadow)" : ""), r.limit, r.requests, r.refused, r.refused_clients])),
  ...slider(),
  html("h2", {}, "Denied most often"),
  table(["client", "denied", "rule", "first", "last"], page.top.map(c => [c.key, c.refused, c.rule, moment(c.first), moment(c.last)])),
  ...comparison(),
  ...page.named.flatMap(named),
  ...page.proposal ? [html("h2", {}, "Proposed rules"), html("pre", {}, page.proposal)] : [],
  ...notes.length ? [html("h2", {}, "About the log"), html("ul", {}, ...notes.map(n => html("li", {}, n)))] : [],
].filter(Boolean));
