// Builds elements. Text becomes text nodes, and never markup.
/** @import {Column, Content} from "./types.js" */
import {withShownNames} from "./names.js";

/**
 * Flattens content, and drops the booleans and undefined values that conditions leave in it.
 * @param {Content} content
 * @returns {Node[]}
 */
export function nodesOf(content) {
  if (Array.isArray(content)) return content.flatMap(nodesOf);
  if (content === undefined || typeof content === "boolean") return [];
  return [content instanceof Node ? content : new Text(withShownNames(String(content)))];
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
 * Says what an element stands for among its siblings, so that a refresh does not use it for something else.
 * @param {string} key
 * @param {HTMLElement} element
 */
export function keyed(key, element) {
  element.dataset.key = key;
  return element;
}

/**
 * @template Row
 * @param {Row[]} rows
 * @param {(row: Row) => unknown} keyOf returns the values that identify a row.
 * @param {Column<Row>[]} columns
 */
export const table = (rows, keyOf, columns) => html("table",
  html("tr", columns.map(([title, classes]) => html(`th.${classes}`, title))),
  rows.map(row => keyed(JSON.stringify(keyOf(row)), html("tr", columns.map(([, classes, cell]) => html(`td.${classes}`, cell(row)))))));

/**
 * @param {string} label
 * @param {() => void} onclick
 */
export const button = (label, onclick) => Object.assign(keyed(label, html("button", label)), {type: "button", onclick});

/** @param {string} text */
export const alertOf = text => Object.assign(html("p.alert", text), {role: "alert"});

/** @param {string} id */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`the page has no element ${id}`);
  return element;
}
