// Brings the page up to date without disturbing its user. Views build new elements each time, and show copies only the
// differences into the page. So an element that is still wanted keeps its focus, selection and scroll position.
/** @import {Content} from "./types.js" */
import {byId, nodesOf} from "./elements.js";
import {rememberFocus} from "./focus.js";

/**
 * Nodes with the same identity stand for the same thing. If siblings share an identity, they are paired in order.
 * @param {Node} node
 */
function identityOf(node) {
  if (!(node instanceof Element)) return node.nodeName;
  return JSON.stringify([node.nodeName, node.id, node.getAttribute("data-key")]);
}

/**
 * Reports whether a node has the focus or a part of the selection. It would lose both if it were moved.
 * @param {Node} node
 */
function isInUse(node) {
  const selection = getSelection();
  return [document.activeElement, selection?.anchorNode, selection?.focusNode].some(used => node.contains(used ?? null));
}

/**
 * @param {Node} current
 * @param {Node} wanted has the same identity.
 */
function patch(current, wanted) {
  if (!(current instanceof Element && wanted instanceof Element)) {
    if (current.nodeValue !== wanted.nodeValue) current.nodeValue = wanted.nodeValue;
    return;
  }
  for (const name of current.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) current.removeAttribute(name);
  }
  for (const {name, value} of wanted.attributes) {
    if (current.getAttribute(name) !== value) current.setAttribute(name, value);
  }
  if (current instanceof HTMLElement && wanted instanceof HTMLElement) current.onclick = wanted.onclick;
  patchChildren(current, [...wanted.childNodes]);
}

/**
 * Returns the wanted nodes, but with an updated child of the parent in place of each node that has a counterpart.
 * @param {Element} parent
 * @param {Node[]} wanted
 */
function reuseChildren(parent, wanted) {
  /** @type {Map<string, Node[]>} */
  const unused = new Map();
  for (const child of parent.childNodes) {
    const identity = identityOf(child);
    const siblings = unused.get(identity) ?? [];
    siblings.push(child);
    unused.set(identity, siblings);
  }
  return wanted.map(node => {
    const counterpart = unused.get(identityOf(node))?.shift();
    if (counterpart) patch(counterpart, node);
    return counterpart ?? node;
  });
}

/**
 * @param {Element} parent
 * @param {Node[]} wanted
 */
function patchChildren(parent, wanted) {
  const children = reuseChildren(parent, wanted);
  const kept = new Set(children);
  for (const child of [...parent.childNodes]) {
    if (!kept.has(child)) child.remove();
  }
  for (const [i, child] of children.entries()) {
    if (child.parentNode === parent && isInUse(child)) {
      while (parent.childNodes[i] !== child) parent.append(parent.childNodes[i]); // its siblings move instead
    } else if (parent.childNodes[i] !== child) {
      parent.insertBefore(child, parent.childNodes.item(i));
    }
  }
}

// A click is lost if its target moves between the press and the release, so changes wait for the release.
let isPressed = false;
/** @type {Map<string, Content>} */
const waiting = new Map(); // by the id of the element

function showWaiting() {
  if (isPressed) return;
  const restoreFocus = rememberFocus();
  for (const [id, content] of waiting) patchChildren(byId(id), nodesOf(content));
  waiting.clear();
  restoreFocus();
}

addEventListener("pointerdown", event => {
  isPressed = event.button === 0;
});
for (const type of ["pointerup", "pointercancel", "contextmenu", "blur"]) {
  addEventListener(type, () => {
    isPressed = false;
    setTimeout(showWaiting); // after the click
  });
}

/**
 * Sets the content of an element.
 * @param {string} id
 * @param {Content[]} content
 */
export function show(id, ...content) {
  waiting.set(id, content);
  showWaiting();
}
