// Shows each customer whom the user has looked up under one name, wherever the node mentions the customer: a user name as it
// was typed, and an API key only by its hidden name. The node says which of the two a key is.
/** @import {Customer} from "./types.js" */

const minLength = 16; // a shorter key could be an ordinary word in a sentence; hidden names are longer
const continuesName = /[\w-]/; // customer-12345678 is not customer-1234567

/** @type {Map<string, string>} */
const shownNames = new Map(); // by another name of the same customer

/** @param {Customer} customer */
export function learnNames({subject, aliases = [], shown_as: shown}) {
  const others = [subject.name, ...aliases].filter(name => name !== shown && name.length >= minLength);
  if (others.length > 0) shownNames.delete(shown); // the node may know more than at the last lookup
  for (const name of others) shownNames.set(name, shown);
}

/** @param {string} text */
export function withShownNames(text) {
  for (const [name, shown] of shownNames) {
    const isContinued = (/** @type {number} */ at) => continuesName.test(text.charAt(at + name.length));
    text = text.replaceAll(name, (found, /** @type {number} */ at) => isContinued(at) ? found : shown);
  }
  return text;
}
