// Shows a dialog in an entry of the browser's history of its own, so that Back closes the dialog and stays on the page.
import {rememberFocus} from "./focus.js";

/**
 * Shows a dialog, and returns a function that closes it. Closing removes it, and gives the focus back.
 * @param {HTMLDialogElement} dialog
 * @returns {() => Promise<void>}
 */
export function showModal(dialog) {
  const restoreFocus = rememberFocus();
  let isLeaving = false; // going back twice would leave the page

  /** @type {Promise<void>} */
  const closed = new Promise(resolve => {
    addEventListener("popstate", () => {
      isLeaving = true;
      dialog.close();
      dialog.remove();
      restoreFocus();
      resolve();
    }, {once: true});
  });

  function close() {
    if (!isLeaving) history.back();
    isLeaving = true;
    return closed;
  }

  dialog.onclose = () => void close(); // after Escape
  history.pushState(null, "");
  document.body.append(dialog);
  dialog.showModal();
  return close;
}
