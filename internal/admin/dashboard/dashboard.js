// Starts the page: signs the user in, polls the status, and switches between the overview and a customer.
/** @import {Offer, Status, User} from "./types.js" */
import {loadEntries} from "./allentries.js";
import {ask, currentUser, mayTake, messageOf, needsToken, signIn, signOut} from "./api.js";
import {CustomerPage} from "./customerpage.js";
import {openDialog} from "./dialog.js";
import {alertOf, button, byId} from "./elements.js";
import {asSentence, timeOfDay} from "./format.js";
import {subjectOf} from "./links.js";
import {clearMessage, showMessage} from "./message.js";
import {withShownNames} from "./names.js";
import {showOverview, showVerdict} from "./overview.js";
import {show} from "./render.js";
import {showRules} from "./rules.js";

const customerPage = new CustomerPage();
const tokenInput = /** @type {HTMLInputElement} */ (byId("token"));
const searchInput = /** @type {HTMLInputElement} */ (byId("search-text"));

/** @type {Status | undefined} */
let status;
/** @type {User | undefined} */
let user;
let signingIn = false;
let paused = false;
let timer = 0;
let latestRequest = 0;
let shownRequest = 0; // a late status must not replace a newer one

/** @type {Offer} */
const offer = (label, action) => mayTake(user, action) && button(label, () => openDialog(action, () => void refresh()));

/** Shows the parts of the page that fit the URL and the user. */
function arrange() {
  const subject = subjectOf(location.hash);
  const hasCustomer = subject !== undefined;
  if (subject) document.title = `${withShownNames(subject.name)} · ringlimit`;
  byId("sign-in").hidden = !signingIn;
  byId("content").hidden = byId("search").hidden = byId("user").hidden = signingIn;
  byId("customer").hidden = !hasCustomer;
  byId("overview").hidden = hasCustomer || !status;
  byId("show-sign-in").hidden = signingIn || user?.role !== "read";
  byId("sign-out").hidden = signingIn || !user?.signed_in;
  show("user", user?.signed_in && [user.name && `${user.name} · `, user.role === "read" ? "read only" : "support"]);
}

function askForToken() {
  signingIn = true;
  arrange();
  document.title = "Sign in · ringlimit";
  tokenInput.focus();
}

async function loadStatus() {
  user = await currentUser();
  const request = ++latestRequest;
  const answer = /** @type {Status} */ (await ask("GET", "v1/status"));
  if (request < shownRequest || paused) return;
  shownRequest = request;
  status = answer;
  showOverview(status, offer);
  customerPage.update(user);
  show("where", `${status.kind === "fixed" ? "fixed-size" : status.kind} cluster ${status.cluster}, reported by ${status.node} at ${timeOfDay(status.time)}`);
  byId("content").className = "";
  if (!subjectOf(location.hash)) void showEntries();
}

async function showEntries() {
  await loadEntries(offer);
  if (status) showRules(status, offer); // its buttons depend on the raises
}

/** @param {unknown} error */
function showFailure(error) {
  byId("content").className = "stale";
  showVerdict([{
    severity: "critical", text: `No status from ${status?.node ?? location.host}`,
    advice: `${asSentence(messageOf(error))} Other nodes may still be healthy, and each node serves this dashboard.${status ? " The data below is out of date." : ""}`,
  }]);
}

function showPause() {
  byId("content").className = "paused";
  showVerdict([{
    severity: "warning", text: "This page is paused, and out of date",
    advice: `${status ? `Its last status is from ${timeOfDay(status.time)}. ` : ""}To see the current state, press Resume at the bottom.`,
  }]);
}

async function refresh() {
  if (signingIn) return;
  try {
    if (paused) {
      showPause();
    } else {
      await loadStatus();
    }
  } catch (error) {
    if (needsToken(error)) {
      askForToken();
      return;
    }
    showFailure(error);
  }
  arrange();
  clearTimeout(timer);
  timer = setTimeout(() => void refresh(), document.hidden ? 30000 : 2000);
}

function navigate() {
  clearMessage();
  searchInput.value = "";
  arrange();
  byId("content").focus({preventScroll: true}); // the link that had the focus is gone
  void customerPage.open();
  if (!subjectOf(location.hash)) void refresh(); // its lists are as old as the user's last visit
  scrollTo(0, 0);
}

/**
 * Handles the submission of a form.
 * @param {string} form
 * @param {(alert: HTMLElement) => void} showError
 * @param {() => Promise<void>} submit
 */
function onSubmit(form, showError, submit) {
  byId(form).onsubmit = event => {
    event.preventDefault();
    submit().catch((/** @type {unknown} */ error) => {
      showError(alertOf(needsToken(error) ? "This node does not accept that admin token." : messageOf(error)));
    });
  };
}

onSubmit("sign-in", alert => show("sign-in-error", alert), async () => {
  show("sign-in-error");
  await signIn(tokenInput.value.trim());
  tokenInput.value = "";
  signingIn = false;
  setPaused(false);
  navigate();
});
onSubmit("search", showMessage, async () => {
  clearMessage();
  await customerPage.search(searchInput.value);
  searchInput.value = "";
  arrange();
  scrollTo(0, 0);
});

/** @param {boolean} wanted */
function setPaused(wanted) {
  paused = wanted;
  byId("pause").textContent = paused ? "Resume" : "Pause";
  void refresh();
}

byId("pause").onclick = () => setPaused(!paused);
byId("show-sign-in").onclick = askForToken;
byId("sign-out").onclick = () => {
  signOut();
  location.reload();
};
byId("home").onclick = () => { // it also cancels a sign-in that the node did not ask for
  signingIn = false;
  void refresh();
};
window.onhashchange = navigate;
document.onvisibilitychange = () => {
  if (!document.hidden) void refresh();
};
void refresh();
