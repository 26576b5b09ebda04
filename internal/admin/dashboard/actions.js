// The changes that support staff can make. The node decides what each one would do, in a dry run.
/** @import {Action, Ban, Customer, Field, Limit, Override, Preview, Raise, RaiseForEveryone, RaiseTarget, Reset, Subject} from "./types.js" */
import {ask, change} from "./api.js";
import {entryHeaders, ifUnchanged} from "./entries.js";
import {exact, ruleName, zone} from "./format.js";

/**
 * Returns the values that tell a limit's counters apart, such as "model large".
 * @param {Limit} limit
 */
const valuesOf = limit =>
  Object.entries(limit.by ?? {}).filter(([, value]) => value !== limit.subject?.name).map(([name, value]) => `${name.replace(/^attribute /, "")} ${value}`);

/**
 * Returns a name for one counter of a limit, as in "tokens (model large)". A dry run may have the name of a real limit.
 * @param {Limit} limit
 */
export function labelOf(limit) {
  const values = valuesOf(limit);
  if (limit.shadow) values.push("shadow mode");
  return values.length > 0 ? `${limit.name} (${values.join(", ")})` : limit.name;
}

/**
 * Reports whether the node only counts, as it does for a store whose library compares the count with its own limit.
 * @param {Limit} limit
 */
export const onlyCounts = limit => limit.limit >= Number.MAX_SAFE_INTEGER;

/**
 * Returns a text such as "the key alice", for the customer or for its account or address.
 * @param {Customer} customer
 * @param {Required<Subject>} subject
 */
const whom = (customer, {kind, name}) => `the ${kind} ${name === customer.subject.name ? customer.shown_as : name}`;

/**
 * Resets one limit of a customer, or all of them.
 * @param {Customer} customer
 * @param {Reset} request
 * @param {Limit} [limit]
 * @returns {Action}
 */
export function reset(customer, request, limit) {
  return {
    title: `Reset ${limit ? labelOf(limit) : "all quotas"} of ${whom(customer, request.subject)}`,
    confirm: "Reset",
    done: limit ? "The quota was reset." : "The quotas were reset.",
    async preview() {
      const answer = await ask("POST", "v1/lookup/reset", {...request, dry_run: true});
      const {cleared = [], notes = []} = /** @type {{cleared?: Limit[], notes?: string[]}} */ (answer);
      if (cleared.length === 0) return {effects: ["There is nothing to reset."], warnings: notes, possible: false};
      return {effects: cleared.map(describeReset), warnings: notes};
    },
    apply: () => change("POST", "v1/lookup/reset", request),
  };
}

/** @param {Limit} limit */
function describeReset(limit) {
  if (limit.state === "unavailable") return `The usage of ${labelOf(limit)} is unknown, and will be cleared.`;
  const held = limit.in_use ?? 0;
  const from = limit.used + (limit.over ?? 0);
  const block = limit.state === "blocked" ? " Its block will end." : "";
  const whole = onlyCounts(limit) ? "" : ` of ${exact(limit.limit)}`;
  return `The usage of ${labelOf(limit)} will go from ${exact(from)} to ${exact(held)}${whole}.${block}`;
}

/**
 * Returns a time as the value of a datetime-local input.
 * @param {Date} time
 */
const inputValueOf = time => new Date(time.getTime() - time.getTimezoneOffset() * 60000).toISOString().slice(0, 16);

/** @param {string} value of a datetime-local input */
const timeOf = value => value ? new Date(value).toISOString() : undefined;

/** Returns this time tomorrow, rounded up to a full hour. */
function tomorrow() {
  const now = new Date();
  return new Date(now.getFullYear(), now.getMonth(), now.getDate() + 1, now.getHours() + 1);
}

/**
 * @param {string | undefined} value
 * @returns {Field}
 */
const reasonField = value => ({name: "reason", label: "Reason (the customer never sees it)", type: "text", value: value ?? ""});

/**
 * @param {"limit" | "burst"} name
 * @param {number} now
 * @param {number} used
 * @returns {Field}
 */
function amountField(name, now, used = 0) {
  return {name, label: `New ${name} (now ${exact(now)})`, type: "number", value: String(2 * Math.max(now, used)), required: true};
}

/**
 * Returns the fields for the end and the reason of a raise.
 * @param {Raise | undefined} earlier
 * @returns {Field[]}
 */
function termFields(earlier) {
  const until = inputValueOf(earlier ? new Date(earlier.until) : tomorrow());
  return [{name: "until", label: `Until (${zone})`, type: "datetime-local", value: until, required: true}, reasonField(earlier?.reason)];
}

/**
 * Returns the functions that try and store a raise with the values of a dialog.
 * @param {string} entry
 * @param {Raise | undefined} earlier
 * @returns {Pick<Action, "preview" | "apply">}
 */
function raiseWriter(entry, earlier) {
  const headers = entryHeaders(entry, earlier);
  /** @param {Record<string, string>} values */
  const bodyOf = values => ({
    limit: Number(values.limit),
    burst: values.burst ? Number(values.burst) : undefined,
    until: timeOf(values.until),
    reason: values.reason || undefined,
  });
  return {
    preview: values => /** @type {Promise<Preview>} */ (ask("PUT", "v1/dry-run/raises/", bodyOf(values), headers)),
    apply: values => change("PUT", "v1/raises/", bodyOf(values), headers),
  };
}

/**
 * Reports whether the values of a dialog raise a limit or its burst, and lower neither.
 * @param {Record<string, string>} values
 * @param {number} limit
 * @param {number} burst
 */
function isHigher(values, limit, burst) {
  const gains = [Number(values.limit) - limit, Number(values.burst || values.limit) - burst];
  return Math.min(...gains) >= 0 && Math.max(...gains) > 0;
}

/** @type {Preview} */
const notHigher = {effects: ["A raise must be higher than the current limit."], warnings: [], possible: false};

/**
 * @param {Customer} customer
 * @param {Limit} limit
 * @param {RaiseTarget} target
 * @returns {Action}
 */
export function raise(customer, limit, {subject, entry}) {
  const earlier = customer.raises?.find(other => other.entry === entry);
  const used = limit.used + (limit.over ?? 0);
  const amounts = limit.rate // for a token bucket with its own burst, limit.limit is the burst
    ? [amountField("limit", limit.rate), amountField("burst", limit.limit, used)]
    : [amountField("limit", limit.limit, used)];
  const writer = raiseWriter(entry, earlier);
  return {
    title: `Raise ${limit.name} for ${whom(customer, subject)}`,
    confirm: "Raise limit",
    done: "The raise was stored.",
    fields: [...amounts, ...termFields(earlier)],
    async preview(values) {
      const {effects, warnings} = await writer.preview(values);
      const capacity = Number(values.burst || values.limit);
      if (!earlier && !isHigher(values, limit.rate ?? limit.limit, limit.limit)) return notHigher;
      if (valuesOf(limit).length > 0) effects.push(`This applies to all of the ${subject.kind}'s counters of ${limit.name}, not only to ${labelOf(limit)}.`);
      if (capacity <= used) warnings.push(`The usage is already ${exact(used)}, so requests will be denied.`);
      if (limit.state === "blocked") warnings.push("A raise does not end the block. To end it, reset the limit.");
      return {effects, warnings};
    },
    apply: writer.apply,
  };
}

/**
 * @param {string} rule a limit in code, such as "(caller)/login"
 * @param {RaiseForEveryone} own has the limit's numbers in the code.
 * @param {Raise[]} raises
 * @returns {Action}
 */
export function raiseForEveryone(rule, own, raises) {
  const earlier = raises.find(other => other.entry === own.entry);
  const amounts = [amountField("limit", Math.max(own.limit, earlier?.limit ?? 0))];
  const burst = Math.max(own.burst ?? 0, earlier?.burst ?? 0);
  if (burst > 0) amounts.push(amountField("burst", burst));
  const writer = raiseWriter(own.entry, earlier);
  return {
    title: `Raise ${ruleName(rule)} for everyone`,
    needsFullToken: true,
    confirm: "Raise limit",
    done: "The raise was stored.",
    fields: [...amounts, ...termFields(earlier)],
    preview: async values => isHigher(values, own.limit, own.burst ?? own.limit) ? writer.preview(values) : notHigher,
    apply: writer.apply,
  };
}

/**
 * @param {Raise} active
 * @returns {Action}
 */
export function endRaise(active) {
  const headers = entryHeaders(active.entry, active);
  return {
    title: `End the raise of ${ruleName(active.rule)} for ${active.client ?? active.account ?? active.ip ?? "everyone"}`,
    needsFullToken: active.everyone === true,
    confirm: "End raise",
    done: "The raise has ended.",
    preview: () => /** @type {Promise<Preview>} */ (ask("DELETE", "v1/dry-run/raises/", undefined, headers)),
    apply: () => change("DELETE", "v1/raises/", undefined, headers),
  };
}

/**
 * @param {Override} override
 * @returns {Action}
 */
export function endOverride(override) {
  const {of, rule} = override;
  const collection = of.kind === "account" ? "accounts" : "clients";
  const patch = {overrides: {[rule]: {temporary: null}}};
  const headers = entryHeaders(of.name ?? "", override);
  return {
    title: `End the override of ${rule} for the ${of.kind} ${of.name ?? ""}`,
    confirm: "End override",
    done: "The override has ended.",
    async preview() {
      const preview = /** @type {Preview} */ (await ask("PATCH", `v1/dry-run/${collection}/`, patch, headers));
      if (preview.effects.length === 0) preview.effects.push(`The usual limit of ${rule} will apply again.`);
      return preview;
    },
    apply: () => change("PATCH", `v1/${collection}/`, patch, headers),
  };
}

/** @param {{action: "block" | "unblock", entry: string, until?: string}} request */
const previewBan = request => /** @type {Promise<Preview>} */ (ask("POST", "v1/preview/blocked", request));

/**
 * Returns the ban that a new ban of the customer would replace.
 * @param {Customer} customer
 */
export const ownBan = customer => customer.blocks.find(other => other.source !== "list" && other.entry === customer.ban_entry);

/**
 * Bans a customer, or changes the reason and the end of its ban.
 * @param {Customer} customer
 * @returns {Action}
 */
export function ban(customer) {
  const {subject, ban_entry: entry = ""} = customer;
  const earlier = ownBan(customer);
  const until = earlier?.until ? inputValueOf(new Date(earlier.until)) : "";
  return {
    title: `${earlier ? "Change the ban of" : "Ban"} ${whom(customer, subject)}`,
    confirm: earlier ? "Change ban" : "Ban",
    done: earlier ? "The ban was changed." : `The ${subject.kind} was banned.`,
    dangerous: true,
    fields: [reasonField(earlier?.reason), {name: "until", label: `Until (${zone}, optional)`, type: "datetime-local", value: until}],
    preview: values => previewBan({action: "block", entry, until: timeOf(values.until)}),
    apply: values => change("PUT", "v1/blocked/", {reason: values.reason || undefined, until: timeOf(values.until)}, entryHeaders(entry, earlier)),
  };
}

/**
 * @param {Ban} active
 * @returns {Action}
 */
export function unban(active) {
  return {
    title: `Lift the ban of ${[active.client, active.account, active.ip, active.route].filter(Boolean).join(", ")}`,
    confirm: "Unban",
    done: "The ban was lifted.",
    async preview() {
      const preview = await previewBan({action: "unblock", entry: active.entry});
      // The user may lack the role.
      if (preview.possible) await ask("DELETE", "v1/dry-run/blocked/", undefined, entryHeaders(active.entry, active));
      return preview;
    },
    apply: () => change("POST", "v1/unban", {entry: active.entry}, ifUnchanged(active)),
  };
}
