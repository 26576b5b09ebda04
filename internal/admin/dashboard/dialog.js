// Shows what an action will do, and makes the change only after that.
/** @import {Action, Field, Preview} from "./types.js" */
import {isConflict, isUnanswered, messageOf} from "./api.js";
import {alertOf, button, html} from "./elements.js";
import {inWords} from "./format.js";
import {clearMessage, showMessage} from "./message.js";
import {showModal} from "./modal.js";

const typingPause = 250; // milliseconds

/** @param {Field} field */
function inputFor({label, ...properties}) {
  const input = Object.assign(document.createElement("input"), properties);
  if (input.type === "number") input.min = "1";
  return html("label", label, input);
}

/** @param {Preview} preview */
const describe = preview => html("ul.reasons",
  preview.effects.map(text => html("li.notice", inWords(text))),
  preview.warnings.map(text => html("li.warning", inWords(text))));

const conflict = "Your change was not made, because somebody else has changed this in the meantime. The page shows the current state.";

class ActionDialog {
  dialog = document.createElement("dialog");
  form = document.createElement("form");
  confirm = document.createElement("button");
  outcome = Object.assign(html("div.outcome"), {ariaLive: "polite"});
  /** @type {"opening" | "checking" | "ready" | "impossible" | "applying"} */
  state = "opening";
  edits = 0; // a preview is shown only if the fields have not been edited since it was requested
  isConfirmedEarly = false; // the user has pressed Enter right after typing, before the preview was back
  /** @type {string[]} */
  seenWarnings = [];

  /**
   * @param {Action} action
   * @param {(message: HTMLElement) => void} report is called with the result, after the dialog has closed.
   */
  constructor(action, report) {
    this.action = action;
    this.report = report;
    this.confirm.textContent = action.confirm;
    this.confirm.className = action.dangerous ? "primary critical" : "primary";
    this.confirm.autofocus = !action.fields;
    this.form.autocomplete = "off";
    const title = html("h2", action.title);
    this.form.append(
      title,
      html("div.fields", action.fields?.map(inputFor)),
      html("h3", "What will happen"),
      this.outcome,
      html("div.buttons", button("Cancel", () => void this.close()), this.confirm));
    this.form.oninput = () => {
      if (this.state !== "applying") void this.preview("checking", typingPause);
    };
    this.form.onkeydown = event => {
      if (event.key === "Enter" && event.repeat) event.preventDefault(); // the press that has opened the dialog
    };
    this.form.onsubmit = event => {
      event.preventDefault();
      this.isConfirmedEarly = this.state === "checking";
      if (this.state === "ready") void this.apply();
    };
    this.dialog.ariaLabel = title.textContent;
    this.dialog.append(this.form);
    this.close = showModal(this.dialog);
  }

  /** @param {ActionDialog["state"]} state */
  enter(state) {
    this.state = state;
    this.confirm.ariaDisabled = String(state !== "ready"); // a disabled button would lose the focus, and ignore Enter
  }

  values() {
    return Object.fromEntries([...this.form.querySelectorAll("input")].map(input => [input.name, input.value.trim()]));
  }

  /**
   * @param {"opening" | "checking"} state
   * @param {number} delay in milliseconds
   */
  async preview(state, delay) {
    const edit = ++this.edits;
    this.enter(state);
    this.isConfirmedEarly = false;
    this.outcome.replaceChildren(html("p.faint", "Checking…"));
    await new Promise(resolve => setTimeout(resolve, delay));
    if (edit !== this.edits) return;
    if (!this.form.checkValidity()) {
      this.enter("impossible");
      this.outcome.replaceChildren(html("p.faint", "Fill in the fields above."));
      return;
    }
    try {
      const preview = await this.action.preview(this.values());
      if (edit === this.edits) this.showPreview(preview);
    } catch (error) {
      if (edit === this.edits) await this.fail(error, messageOf(error));
    }
  }

  /** @param {Preview} preview */
  showPreview(preview) {
    const hasNewWarning = preview.warnings.some(warning => !this.seenWarnings.includes(warning));
    this.seenWarnings = preview.warnings;
    this.outcome.replaceChildren(describe(preview));
    this.enter(preview.possible === false ? "impossible" : "ready");
    if (this.state === "ready" && this.isConfirmedEarly && !hasNewWarning && this.dialog.open) void this.apply();
  }

  async apply() {
    this.enter("applying");
    try {
      const warnings = await this.action.apply(this.values());
      await this.close();
      this.report(html(warnings.length > 0 ? "p.warning" : "p.good", [this.action.done, ...warnings].join(" ")));
    } catch (error) {
      const doubt = isUnanswered(error) ? " Your change may not have been made." : "";
      await this.fail(error, messageOf(error) + doubt);
    }
  }

  /**
   * @param {unknown} error
   * @param {string} text
   */
  async fail(error, text) {
    const hasNotWaited = this.state === "applying" && !this.dialog.open;
    this.enter("impossible");
    if (isConflict(error) || hasNotWaited) {
      await this.close();
      this.report(alertOf(isConflict(error) ? conflict : text));
      return;
    }
    this.outcome.replaceChildren(alertOf(text), button("Check again", () => {
      this.confirm.focus();
      void this.preview("opening", 0);
    }));
  }
}

/**
 * Opens the dialog of an action, and reports at the top of the window how it has ended.
 * @param {Action} action
 * @param {() => void} onChange is called when the page may be out of date.
 */
export function openDialog(action, onChange) {
  clearMessage();
  const view = new ActionDialog(action, message => {
    showMessage(message);
    onChange();
  });
  void view.preview("opening", 0);
}
