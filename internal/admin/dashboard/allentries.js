// Lists the bans and the raises of all customers, a page at a time.
/** @import {BanList, Content, Offer, Raise, RaiseList} from "./types.js" */
import {ask, messageOf} from "./api.js";
import {alertOf, button, byId} from "./elements.js";
import {exact} from "./format.js";
import {banColumns, raiseColumns} from "./lists.js";
import {show} from "./render.js";
import {list} from "./shortlist.js";

const pageSize = 100;

/** The user's place in a list that may have more rows than a page. */
class Pages {
  offset = 0;
  #id;
  #fetchPage;
  #requests = 0;
  #shownRequest = 0; // a late answer must not replace a newer one

  /**
   * @param {string} id of the list's element
   * @param {(pages: Pages, offer: Offer) => Promise<{total: number, showPage: () => void}>} fetchPage
   */
  constructor(id, fetchPage) {
    this.#id = id;
    this.#fetchPage = fetchPage;
  }

  /** @param {Offer} offer */
  async load(offer) {
    const request = ++this.#requests;
    const offset = this.offset;
    try {
      const {total, showPage} = await this.#fetchPage(this, offer);
      if (request < this.#shownRequest || offset !== this.offset) return;
      this.#shownRequest = request;
      if (offset > 0 && offset >= total) { // the rows of this page are gone
        this.offset = pageSize * Math.max(0, Math.ceil(total / pageSize) - 1);
        await this.load(offer);
        return;
      }
      showPage();
    } catch (error) {
      show(this.#id, alertOf(messageOf(error)));
    }
  }

  /** @param {number} total */
  note(total) {
    const last = Math.min(total, this.offset + pageSize);
    return total > pageSize && `${exact(this.offset + 1)} to ${exact(last)} of ${exact(total)}`;
  }

  /**
   * @param {number} total
   * @param {Offer} offer
   * @returns {Content}
   */
  buttons(total, offer) {
    /** @type {(label: string, offset: number) => Content} */
    const turn = (label, offset) => offset >= 0 && offset < total && button(label, () => void this.#turnTo(offset, offer));
    return [turn("Previous page", this.offset - pageSize), turn("Next page", this.offset + pageSize)];
  }

  /**
   * @param {number} offset
   * @param {Offer} offer
   */
  async #turnTo(offset, offer) {
    this.offset = offset;
    await this.load(offer);
    byId(this.#id).parentElement?.scrollIntoView();
  }
}

/** @type {Raise[]} */
export let raisesForEveryone = [];

const banPages = new Pages("all-bans", async (pages, offer) => {
  const {bans, total, published} = /** @type {BanList} */ (await ask("GET", `v1/bans?max=${pages.offset + pageSize}`));
  function showPage() {
    const notes = [pages.note(total), published > 0 && `without ${exact(published)} from published lists`];
    show("all-bans-note", notes.filter(Boolean).join(", "));
    list("all-bans", bans.slice(pages.offset), ban => [ban.entry, ban.source], "No bans.", banColumns(offer), pages.buttons(total, offer));
  }
  return {total, showPage};
});

const raisePages = new Pages("all-raises", async (pages, offer) => {
  const {raises, total} = /** @type {RaiseList} */ (await ask("GET", `v1/raises?max=${pages.offset + pageSize}`));
  function showPage() {
    raisesForEveryone = raises.filter(raise => raise.everyone); // the node lists them first
    show("all-raises-note", pages.note(total));
    list("all-raises", raises.slice(pages.offset), raise => raise.entry, "No raises.", raiseColumns(offer), pages.buttons(total, offer));
  }
  return {total, showPage};
});

/**
 * Lists the current bans and raises.
 * @param {Offer} offer
 */
export const loadEntries = offer => Promise.all([banPages.load(offer), raisePages.load(offer)]);
