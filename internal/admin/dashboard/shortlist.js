// Keeps the lists of the overview short until the user asks for more.
/** @import {Column, Content} from "./types.js" */
import {button, html, keyed, table} from "./elements.js";
import {show} from "./render.js";

const few = 6;

/** @type {Set<string>} */
const expanded = new Set(); // the lists that show all their rows

/**
 * Shows the first rows, and a button for all.
 * @template Row
 * @param {string} id
 * @param {Row[]} rows
 * @param {(row: Row) => unknown} keyOf
 * @param {string} empty
 * @param {Column<Row>[]} columns
 * @param {Content} [paging] leads to other rows. It appears once all of these rows are shown.
 */
export function list(id, rows, keyOf, empty, columns, paging) {
  const isShortened = rows.length > few && !expanded.has(id);
  const toggle = button(isShortened ? `Show ${rows.length - few} more` : "Show fewer", () => {
    if (!expanded.delete(id)) expanded.add(id);
    list(id, rows, keyOf, empty, columns, paging);
  });
  show(id,
    rows.length === 0 ? html("p.faint", empty) : table(isShortened ? rows.slice(0, few) : rows, keyOf, columns),
    html("div.more", rows.length > few && keyed("more", toggle), !isShortened && paging));
}
