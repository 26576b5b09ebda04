// Calls the admin API, and keeps the user's sessions. The token itself is never stored.
/** @import {Action, User} from "./types.js" */

const readKey = `ringlimit session ${location.pathname}`;
const supportKey = `ringlimit support session ${location.pathname}`; // this session ends sooner
const tokenHeader = "Ringlimit-Token"; // Authorization is left to a proxy with basic authentication

/** An error with the node's own words. */
class APIError extends Error {
  /**
   * @param {number} status
   * @param {string} detail
   */
  constructor(status, detail) {
    super(detail);
    this.status = status;
  }
}

/** No answer has come from the node, which may have received the request anyway. */
class NoAnswer extends Error {}

/** @param {unknown} error */
export const messageOf = error => error instanceof Error ? error.message : String(error);

/**
 * Reports whether a token could have prevented an error.
 * @param {unknown} error
 */
export const needsToken = error => error instanceof APIError && (error.status === 401 || error.status === 403);

/**
 * Reports whether a change has failed because somebody else was faster.
 * @param {unknown} error
 */
export const isConflict = error => error instanceof APIError && error.status === 412;

/** @param {unknown} error */
export const isUnanswered = error => error instanceof NoAnswer;

const session = () => localStorage.getItem(supportKey) ?? localStorage.getItem(readKey);

/**
 * Returns a response and its whole body. The browser's own errors, such as "Failed to fetch", mean nothing to the user.
 * @param {string} path
 * @param {RequestInit} request
 */
async function send(path, request) {
  const seconds = request.method === "GET" ? 4 : 30;
  const signal = AbortSignal.timeout(seconds * 1000);
  try {
    const response = await fetch(path, {...request, signal});
    return {response, text: await response.text()};
  } catch {
    if (signal.aborted) throw new NoAnswer(`The node at ${location.host} did not answer within ${seconds} seconds.`);
    throw new NoAnswer(`The node at ${location.host} cannot be reached. It may have stopped, or your network may be down.`);
  }
}

/**
 * Returns undefined if the text is not JSON.
 * @param {string} text
 * @returns {unknown}
 */
function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/**
 * Returns the error for a response that is not the answer to a request.
 * @param {number} status
 * @param {unknown} body
 */
function errorOf(status, body) {
  if (status === 401) return new APIError(status, "You are no longer signed in. Reload the page, and sign in again.");
  const detail = /** @type {{detail?: string} | undefined} */ (body)?.detail;
  if (detail) return new APIError(status, detail);
  const proxy = `A proxy at ${location.host} answered in place of the node, with HTTP status ${status}.`;
  if (status >= 500) return new NoAnswer(`${proxy} The node may have stopped.`);
  return new APIError(status, `${proxy} Reload the page, in case the proxy wants you to sign in.`);
}

/**
 * @param {string} method
 * @param {string} path is relative, because a proxy may serve the page under a prefix.
 * @param {object} [body]
 * @param {Record<string, string>} [extraHeaders]
 */
async function exchange(method, path, body, extraHeaders) {
  const headers = new Headers(extraHeaders);
  const token = session();
  if (token && !headers.has(tokenHeader)) headers.set(tokenHeader, token);
  if (body) headers.set("Content-Type", "application/json");
  const {response, text} = await send(path, {method, headers, body: body && JSON.stringify(body)});
  const answer = parsed(text);
  if (response.ok && (answer !== undefined || text === "")) return {answer, headers: response.headers};
  throw errorOf(response.status, answer);
}

/** @param {Parameters<typeof exchange>} request */
export const ask = async (...request) => (await exchange(...request)).answer;

/**
 * Makes a change, and returns the warnings about its result. They are those that the ringlimit command prints.
 * @param {Parameters<typeof exchange>} request
 */
export async function change(...request) {
  const {answer, headers} = await exchange(...request);
  const warnings = /** @type {{notes?: string[]} | undefined} */ (answer)?.notes ?? [];
  const unreached = headers.get("Ringlimit-Unreached-Nodes");
  if (headers.has("Ringlimit-Unconfirmed")) warnings.push("No other node has stored the change; it may be lost if this node fails.");
  if (unreached) warnings.push(`${decodeURIComponent(unreached)} did not confirm the change, and may still use the old rules.`);
  return warnings;
}

/** Returns who the node takes the user for. If the support session has ended, the user can still read. */
export async function currentUser() {
  const identify = () => /** @type {Promise<User>} */ (ask("GET", "v1/session"));
  if (localStorage.getItem(supportKey)) {
    try {
      const user = await identify();
      if (user.role !== "read") return user;
    } catch (error) {
      if (!needsToken(error)) throw error;
    }
    localStorage.removeItem(supportKey);
  }
  return identify();
}

/**
 * @param {User | undefined} user
 * @param {Action} action
 */
export function mayTake(user, action) {
  return action.needsFullToken ? user?.full_token === true : user?.role !== "read";
}

/** @param {string} token */
export async function signIn(token) {
  const user = /** @type {User} */ (await ask("POST", "v1/session", undefined, {[tokenHeader]: token}));
  signOut();
  if (user.session) localStorage.setItem(readKey, user.session);
  if (user.support_session) localStorage.setItem(supportKey, user.support_session);
}

export function signOut() {
  localStorage.removeItem(readKey);
  localStorage.removeItem(supportKey);
}
