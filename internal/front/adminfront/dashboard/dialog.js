// Shows what an action will do, and makes the change only after that.
/** @import {Action, DialogEvents, Field, Preview} from "./types.js" */
import {isConflict, messageOf} from "./api.js";
import {alertOf, button, html} from "./elements.js";
import {withLocalTimes} from "./format.js";
import {show} from "./render.js";

const typingPause = 250; // milliseconds

/** @param {Field} field */
function inputFor({label, ...properties}) {
  const input = Object.assign(document.createElement("input"), properties);
  if (input.type === "number") input.min = "1";
  return html("label", label, input);
}

/** @param {Preview} preview */
const describe = preview => html("ul.reasons",
  preview.effects.map(text => html("li.notice", withLocalTimes(text))),
  preview.warnings.map(text => html("li.warning", withLocalTimes(text))));

class ActionDialog {
  dialog = document.createElement("dialog");
  form = document.createElement("form");
  confirm = document.createElement("button");
  outcome = Object.assign(html("div.outcome"), {ariaLive: "polite"});
  edits = 0; // a preview is shown only if the fields have not been edited since it was requested

  /**
   * @param {Action} action
   * @param {DialogEvents} events
   */
  constructor(action, events) {
    this.action = action;
    this.events = events;
    this.confirm.textContent = action.confirm;
    this.confirm.className = action.dangerous ? "primary critical" : "primary";
    this.form.autocomplete = "off";
    this.form.append(
      html("h2", action.title),
      html("div.fields", action.fields?.map(inputFor)),
      html("h3", "What will happen"),
      this.outcome,
      html("div.buttons", button("Cancel", () => this.dialog.close()), this.confirm));
    this.form.oninput = () => void this.preview(typingPause);
    this.form.onsubmit = event => {
      event.preventDefault();
      void this.apply();
    };
    this.dialog.ariaLabel = action.title;
    this.dialog.onclose = () => this.dialog.remove();
    this.dialog.append(this.form);
  }

  values() {
    return Object.fromEntries([...this.form.querySelectorAll("input")].map(input => [input.name, input.value.trim()]));
  }

  /** @param {number} delay in milliseconds */
  async preview(delay) {
    const edit = ++this.edits;
    this.confirm.disabled = true;
    this.outcome.replaceChildren(html("p.faint", "Checking…"));
    await new Promise(resolve => setTimeout(resolve, delay));
    if (edit !== this.edits) return;
    if (!this.form.checkValidity()) {
      this.outcome.replaceChildren(html("p.faint", "Fill in the fields above."));
      return;
    }
    try {
      const preview = await this.action.preview(this.values());
      if (edit !== this.edits) return;
      this.outcome.replaceChildren(describe(preview));
      this.confirm.disabled = preview.possible === false;
    } catch (error) {
      if (edit === this.edits) this.fail(error);
    }
  }

  async apply() {
    this.confirm.disabled = true;
    try {
      const answer = /** @type {{notes?: string[]} | undefined} */ (await this.action.apply(this.values()));
      this.dialog.close();
      this.events.onDone(answer?.notes ?? []);
    } catch (error) {
      this.fail(error, button("Check again", () => void this.preview(0)));
    }
  }

  /**
   * @param {unknown} error
   * @param {HTMLElement[]} remedies
   */
  fail(error, ...remedies) {
    if (isConflict(error)) {
      this.dialog.close();
      this.events.onConflict();
      return;
    }
    this.outcome.replaceChildren(alertOf(messageOf(error)), ...remedies);
  }
}

const conflict = "Your change was not made, because somebody else has changed this in the meantime. Check the current state below.";

/**
 * Opens the dialog of an action, and reports at the top of the page how it has ended.
 * @param {Action} action
 * @param {() => void} onChange is called when the page may be out of date.
 */
export function openDialog(action, onChange) {
  /** @param {HTMLElement} message */
  function report(message) {
    show("message", message);
    onChange();
  }
  show("message");
  const view = new ActionDialog(action, {
    onDone: notes => report(html("p.good", [action.done, ...notes].join(" "))),
    onConflict: () => report(alertOf(conflict)),
  });
  document.body.append(view.dialog);
  view.dialog.showModal();
  void view.preview(0);
}
