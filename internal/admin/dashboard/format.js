// Formats numbers and times for people.

const compact = new Intl.NumberFormat("en", {notation: "compact", maximumSignificantDigits: 3});

/** @param {number} n */
export const number = n => compact.format(n);

/** @param {number} n */
export const exact = n => n.toLocaleString("en");

/**
 * @param {number} n
 * @param {string} noun
 */
export const plural = (n, noun) => `${exact(n)} ${noun}${n === 1 ? "" : "s"}`;

/**
 * @param {string} from
 * @param {string} to
 */
export function age(from, to) {
  const seconds = Math.max(0, (Date.parse(to) - Date.parse(from)) / 1000);
  if (seconds < 100) return `${Math.round(seconds)}\u00a0s`;
  if (seconds < 6000) return `${Math.round(seconds / 60)}\u00a0min`;
  if (seconds < 172800) return `${Math.round(seconds / 3600)}\u00a0h`;
  return `${Math.round(seconds / 86400)}\u00a0days`;
}

/**
 * Returns a time in the browser's time zone, and names the zone.
 * @param {string} time
 */
export function when(time) {
  const date = new Date(time);
  const year = date.getFullYear() === new Date().getFullYear() ? undefined : "numeric";
  return date.toLocaleString(undefined, {year, month: "short", day: "numeric", hour: "numeric", minute: "2-digit", timeZoneName: "short"});
}

/** @param {string} time */
export const timeOfDay = time => new Date(time).toLocaleTimeString(undefined, {timeZoneName: "short"});

/** The browser's time zone, such as "Asia/Tokyo". */
export const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone;

const inCode = "(caller)/";

/**
 * Rewrites one of the node's sentences for people: its times, such as "until 2027-01-02T00:00:00Z", and its limits in code.
 * @param {string} sentence
 */
export const inWords = sentence =>
  sentence.replace(/(?<=\b(?:until|at) )\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)/g, when).replaceAll(inCode, "");

/**
 * Ends a text with a period, which the node's errors lack.
 * @param {string} text
 */
export const asSentence = text => text.endsWith(".") ? text : `${text}.`;

/** @param {string} rule such as "free/hourly" or "(caller)/login" */
export const isInCode = rule => rule.startsWith(inCode);

/** The node counts the denials of banned clients under this name. */
export const bansRule = "/blocked";

/**
 * Returns a rule's name for people. A limit in code and a client's own rule have no tier.
 * @param {string} rule
 */
export function ruleName(rule) {
  if (rule === bansRule) return "bans";
  if (rule === `${inCode}*`) return "other limits";
  return isInCode(rule) ? rule.slice(inCode.length) : rule.replace(/^\//, "");
}
