// Builds elements. Text becomes text nodes, and never markup.
/** @import {Column, Content} from "./types.js" */

/**
 * Flattens content, and drops the booleans and undefined values that conditions leave in it.
 * @param {Content} content
 * @returns {(Node | string)[]}
 */
function nodesOf(content) {
  if (Array.isArray(content)) return content.flatMap(nodesOf);
  if (content === undefined || typeof content === "boolean") return [];
  return [typeof content === "number" ? String(content) : content];
}

/**
 * html("td.number.bad", "12") is <td class="number bad">12</td>.
 * @param {string} selector
 * @param {Content[]} children
 */
export function html(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(tag);
  element.className = classes.join(" ");
  element.append(...nodesOf(children));
  return element;
}

/**
 * @param {string} tag
 * @param {Record<string, string | number | boolean>} attributes
 * @param {Content[]} children
 */
export function svg(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...nodesOf(children));
  return element;
}

/**
 * @template Row
 * @param {Row[]} rows
 * @param {Column<Row>[]} columns
 */
export const table = (rows, columns) => html("table",
  html("tr", columns.map(([title, classes]) => html(`th.${classes}`, title))),
  rows.map(row => html("tr", columns.map(([, classes, cell]) => html(`td.${classes}`, cell(row))))));

/**
 * @param {string} label
 * @param {() => void} onclick
 */
export const button = (label, onclick) => Object.assign(html("button", label), {type: "button", onclick});

/** @param {string} text */
export const alertOf = text => Object.assign(html("p.alert", text), {role: "alert"});

/** @param {string} id */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`the page has no element ${id}`);
  return element;
}

/**
 * Replaces the content of an element. The keyboard focus stays at the same position.
 * @param {string} id
 * @param {Content[]} content
 */
export function show(id, ...content) {
  const parent = byId(id);
  const controls = () => [...parent.querySelectorAll("a, button")];
  const focused = controls().findIndex(control => control === document.activeElement);
  parent.replaceChildren(...nodesOf(content));
  const successor = controls()[focused];
  if (successor instanceof HTMLElement) successor.focus({preventScroll: true});
}
