// Shows the customer of the URL. A lookup may read all counters of the cluster, so it is repeated only after a
// change on this page, or when the user asks.
/** @import {Action, Change, Customer, Subject, User} from "./types.js" */
import {ask, mayTake, messageOf} from "./api.js";
import {customerView} from "./customer.js";
import {openDialog} from "./dialog.js";
import {alertOf, button, html} from "./elements.js";
import {asSentence} from "./format.js";
import {fragmentOf, subjectOf} from "./links.js";
import {show} from "./render.js";

/** @param {object} request */
const lookUp = request => /** @type {Promise<Customer>} */ (ask("POST", "v1/lookup", request));

export class CustomerPage {
  /** @type {Customer | undefined} */
  #customer;
  #error = "";
  #lookups = 0; // a late answer must not replace a newer one
  /** @type {Change[]} */
  #history = [];
  /** @type {User} */
  #user = {role: "read", signed_in: false};
  /** @type {Map<string, Subject>} */
  #searched = new Map(); // by fragment; with names: both, a reset needs the key that the URL hides
  #onChange;

  /** @param {() => void} onChange is called when the history has something new to show. */
  constructor(onChange) {
    this.#onChange = onChange;
  }

  /** Shows the customer of the URL, after the URL has changed. */
  async open() {
    this.#customer = undefined;
    this.#error = "";
    this.#render();
    await this.#load();
  }

  /**
   * Goes to the customer that the node finds for a text. The URL of a secret key has only its hash.
   * @param {string} text
   */
  async search(text) {
    const lookup = ++this.#lookups;
    const found = await lookUp({search: text});
    if (lookup !== this.#lookups) return;
    const hiddenKey = found.subject.kind === "key" ? found.hidden_name : undefined;
    const fragment = fragmentOf({kind: found.subject.kind, name: found.hash ?? hiddenKey ?? found.subject.name});
    this.#searched.set(fragment, found.subject);
    if (fragment !== location.hash) history.pushState(null, "", fragment);
    this.#customer = found;
    this.#error = "";
    this.#render();
  }

  /**
   * @param {User} user
   * @param {Change[]} changes
   */
  update(user, changes) {
    this.#user = user;
    this.#history = changes;
    this.#render();
    if (this.#lookups === 0) void this.#load(); // the page was opened with a customer's URL
  }

  async #load() {
    const lookup = ++this.#lookups;
    const subject = this.#searched.get(location.hash) ?? subjectOf(location.hash);
    if (!subject) return;
    try {
      const customer = await lookUp({subject});
      if (lookup !== this.#lookups) return;
      this.#customer = customer;
      this.#error = "";
    } catch (error) {
      if (lookup !== this.#lookups) return;
      this.#error = messageOf(error);
    }
    this.#render();
  }

  /** @param {Action} action */
  #start(action) {
    openDialog(action, () => {
      this.#onChange();
      void this.#load();
    });
  }

  #render() {
    /** @type {(label: string, action: Action) => HTMLElement | false} */
    const offer = (label, action) => mayTake(this.#user, action) && button(label, () => this.#start(action));
    const refresh = button("Refresh", () => void this.#load());
    if (!this.#customer) {
      const state = this.#error ? alertOf(this.#error) : html("p.faint", "Looking up…");
      show("customer", html("div.wide", state, refresh));
      return;
    }
    show("customer",
      this.#error && alertOf(`${asSentence(this.#error)} The data below is out of date.`),
      customerView(this.#customer, this.#history, offer, refresh),
      this.#user.role === "read" && html("p.faint.wide", "You can only read. To reset, raise or ban, sign in with a support token."));
  }
}
