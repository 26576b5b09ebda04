// Calls the admin API, and keeps the user's sessions. The token itself is never stored.
/** @import {Action, User} from "./types.js" */

const readKey = `ringlimit session ${location.pathname}`;
const supportKey = `ringlimit support session ${location.pathname}`; // this session ends sooner
const tokenHeader = "Ringlimit-Token"; // Authorization is left to a proxy with basic authentication

/** An error with the node's own words. */
export class APIError extends Error {
  /**
   * @param {number} status
   * @param {string} [detail]
   */
  constructor(status, detail) {
    super(detail ?? `HTTP status ${status}`);
    this.status = status;
  }
}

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

/** How many bits of an IPv6 address identify a client, according to the node's latest response. */
export let ipv6Prefix = "128";

const session = () => localStorage.getItem(supportKey) ?? localStorage.getItem(readKey);

/**
 * @param {string} method
 * @param {string} path is relative, because a proxy may serve the page under a prefix.
 * @param {object} [body]
 * @param {Record<string, string>} [extraHeaders]
 * @returns {Promise<unknown>}
 */
export async function ask(method, path, body, extraHeaders) {
  const headers = new Headers(extraHeaders);
  const token = session();
  if (token && !headers.has(tokenHeader)) headers.set(tokenHeader, token);
  if (body) headers.set("Content-Type", "application/json");
  const signal = AbortSignal.timeout(method === "GET" ? 4000 : 30000);
  const response = await fetch(path, {method, headers, body: body && JSON.stringify(body), signal});
  ipv6Prefix = response.headers.get("Ringlimit-Ipv6-Prefix") ?? ipv6Prefix;
  if (response.ok) return response.status === 204 ? undefined : response.json();
  /** @type {unknown} */
  const problem = await response.json().catch(() => ({}));
  throw new APIError(response.status, /** @type {{detail?: string}} */ (problem).detail);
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
