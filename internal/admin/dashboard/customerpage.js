// Shows the customer of the URL, and keeps that view up to date.
/** @import {Action, Customer, Subject, User} from "./types.js" */
import {ask, mayTake, messageOf} from "./api.js";
import {customerView} from "./customer.js";
import {openDialog} from "./dialog.js";
import {alertOf, button, html} from "./elements.js";
import {asSentence} from "./format.js";
import {fragmentOf, subjectOf} from "./links.js";
import {learnNames} from "./names.js";
import {show} from "./render.js";

// A lookup scans all counters of the cluster. So the page waits this many times as long as a lookup took before it repeats it.
const restFactor = 10;

export class CustomerPage {
  /** @type {Customer | undefined} */
  #customer;
  #error = "";
  #lookups = 0; // a late answer must not replace a newer one
  #pending = 0; // lookups without an answer yet
  #nextLookup = 0; // the earliest time for an automatic lookup
  /** @type {User} */
  #user = {role: "read", signed_in: false};
  /** @type {Map<string, Subject>} */
  #searched = new Map(); // by fragment; the key that a URL hides finds more than its hidden name

  /** Shows the customer of the URL, after the URL has changed. */
  async open() {
    this.#customer = undefined;
    this.#error = "";
    this.#render();
    await this.#load();
  }

  /**
   * Goes to the customer that the node finds for a text. The URL has the hidden name of a key that is secret, that has
   * a hidden entry, or that has no usage to tell whether it is secret.
   * @param {string} text
   */
  async search(text) {
    const lookup = ++this.#lookups;
    const found = await this.#lookUp({search: text});
    if (lookup !== this.#lookups) return;
    learnNames(found);
    const {subject, shown_as: shown, aliases = []} = found;
    for (const name of [shown, ...aliases]) this.#searched.set(fragmentOf({...subject, name}), subject);
    const isUnusedKey = subject.kind === "key" && !found.limits.some(limit => limit.used > 0);
    const hiddenName = isUnusedKey ? found.hidden_name : undefined;
    const fragment = fragmentOf({...subject, name: aliases.find(alias => alias === found.entry) ?? hiddenName ?? shown});
    this.#searched.set(fragment, subject);
    if (fragment !== location.hash) history.pushState(null, "", fragment);
    this.#customer = found;
    this.#error = "";
    this.#render();
  }

  /**
   * Looks the customer up again, unless that is too early.
   * @param {User} user
   */
  update(user) {
    this.#user = user;
    this.#render();
    if (this.#pending === 0 && performance.now() >= this.#nextLookup) void this.#load();
  }

  /** @param {object} request */
  async #lookUp(request) {
    const began = performance.now();
    this.#pending++;
    try {
      return /** @type {Customer} */ (await ask("POST", "v1/lookup", request));
    } finally {
      const now = performance.now();
      this.#nextLookup = now + restFactor * (now - began);
      this.#pending--;
    }
  }

  async #load() {
    const lookup = ++this.#lookups;
    const subject = this.#searched.get(location.hash) ?? subjectOf(location.hash);
    if (!subject) return;
    try {
      const customer = await this.#lookUp({subject});
      if (lookup !== this.#lookups) return;
      customer.shown_as = this.#customer?.shown_as ?? customer.shown_as; // the counters that decide it come and go
      learnNames(customer);
      this.#customer = customer;
      this.#error = "";
    } catch (error) {
      if (lookup !== this.#lookups) return;
      this.#error = messageOf(error);
    }
    this.#render();
  }

  #render() {
    /** @type {(label: string, action: Action) => HTMLElement | false} */
    const offer = (label, action) => mayTake(this.#user, action) && button(label, () => openDialog(action, () => void this.#load()));
    const refresh = button("Refresh", () => void this.#load());
    if (!this.#customer) {
      const state = this.#error ? alertOf(this.#error) : html("p.faint", "Looking up…");
      show("customer", html("div.wide", state, refresh));
      return;
    }
    show("customer",
      this.#error && alertOf(`${asSentence(this.#error)} The data below is out of date.`),
      customerView(this.#customer, offer, refresh),
      this.#user.role === "read" && html("p.faint.wide", "You can only read. To reset, raise or ban, sign in with a support token."));
  }
}
