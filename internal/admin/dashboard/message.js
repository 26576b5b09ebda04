// Shows the result of the user's last step at the top of the window, until the user dismisses it or moves on.
import {button} from "./elements.js";
import {show} from "./render.js";

export const clearMessage = () => show("message");

/** @param {HTMLElement} message */
export function showMessage(message) {
  show("message", message, Object.assign(button("", clearMessage), {ariaLabel: "Dismiss", title: "Dismiss"}));
}
