/** @import {Region} from "./types.js" */
import {html, table} from "./elements.js";
import {number, plural} from "./format.js";

/**
 * Shows what this cluster borrows from other regions, and the state of its link to each of them.
 * @param {Region} region
 */
export function region({name, borrowing, links, waits_for: waitsFor = []}) {
  return [
    html("p", html("b", name), ` borrows quota for ${plural(borrowing, "counter")}.`,
      waitsFor.length > 0 && ` These regions have not received the updated region list: ${waitsFor.join(", ")}.`),
    links.length > 0 && table(links, l => l.region, [
      ["Link to", "text", l => [html("code", l.region), !l.up && html("small", l.problem ?? "")]],
      ["State", "number", l => l.up ? html("span.state.good", "✓ up") : html("span.state.warning", "! down")],
      ["Round trip", "number", l => l.up ? `${number(l.round_trip_ms ?? 0)} ms` : html("span.faint", "–")]]),
  ];
}
