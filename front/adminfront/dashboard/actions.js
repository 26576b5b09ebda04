// The changes that support staff can make. The node decides what each one would do, in a dry run.
/** @import {Action, Ban, Customer, Field, Limit, Override, Preview, Subject} from "./types.js" */
import {ask, ipv6Prefix, needsToken} from "./api.js";
import {exact, zone} from "./format.js";

/**
 * Returns a limit's name, with the values that tell its counters apart, as in "tokens (model large)".
 * @param {Limit} limit
 */
export function labelOf(limit) {
  const values = Object.entries(limit.by ?? {}).filter(([, value]) => value !== limit.subject?.name).map(([name, value]) => `${name.replace(/^attribute /, "")} ${value}`);
  return values.length > 0 ? `${limit.name} (${values.join(", ")})` : limit.name;
}

/**
 * Resets one limit of a customer, or all of them.
 * @param {Required<Subject>} subject
 * @param {Limit} [limit]
 * @returns {Action}
 */
export function reset(subject, limit) {
  const request = {subject, rule: limit?.name, tier: limit?.tier, by: limit?.by};
  return {
    title: `Reset ${limit ? labelOf(limit) : "all quotas"} of the ${subject.kind} ${subject.name}`,
    confirm: "Reset",
    done: limit ? "The quota was reset." : "The quotas were reset.",
    async preview() {
      const answer = await ask("POST", "v1/lookup/reset", {...request, dry_run: true});
      const {cleared = [], notes = []} = /** @type {{cleared?: Limit[], notes?: string[]}} */ (answer);
      if (cleared.length === 0) return {effects: ["There is nothing to reset."], warnings: notes, possible: false};
      return {effects: cleared.map(describeReset), warnings: notes};
    },
    apply: () => ask("POST", "v1/lookup/reset", request),
  };
}

/** @param {Limit} limit */
function describeReset(limit) {
  if (limit.state === "unavailable") return `The usage of ${labelOf(limit)} is unknown, and will be cleared.`;
  const held = limit.in_use ?? 0;
  const from = limit.used + (limit.over ?? 0);
  const block = limit.state === "blocked" ? " Its block will end." : "";
  return `The usage of ${labelOf(limit)} will go from ${exact(from)} to ${exact(held)} of ${exact(limit.limit)}.${block}`;
}

/** Returns this time tomorrow, rounded up to a full hour, as the value of a datetime-local input. */
function tomorrow() {
  const now = new Date();
  const local = Date.UTC(now.getFullYear(), now.getMonth(), now.getDate() + 1, now.getHours() + 1);
  return new Date(local).toISOString().slice(0, 16);
}

/** @param {string} value of a datetime-local input */
const timeOf = value => value ? new Date(value).toISOString() : undefined;

/**
 * Sets or ends the temporary override of one rule.
 * @param {Subject} subject
 * @param {string} rule
 * @param {object | null} temporary
 * @param {boolean} dryRun
 */
function patchOverride(subject, rule, temporary, dryRun) {
  const path = `${subject.kind === "account" ? "accounts" : "clients"}/${encodeURIComponent(subject.name ?? "")}`;
  const answer = ask("PATCH", dryRun ? `v1/dry-run/${path}` : `v1/${path}`, {overrides: {[rule]: {temporary}}});
  return /** @type {Promise<Preview>} */ (answer);
}

/**
 * @param {Required<Subject>} subject
 * @param {Limit} limit
 * @returns {Action}
 */
export function raise(subject, limit) {
  const rate = limit.rate ?? limit.limit; // for a token bucket with its own burst, limit.limit is the burst
  const used = limit.used + (limit.over ?? 0);
  const doubled = String(2 * Math.max(limit.limit, used));
  /** @type {Field[]} */
  const amounts = limit.rate
    ? [{name: "limit", label: `New limit (now ${exact(rate)})`, type: "number", value: String(2 * rate), required: true},
      {name: "burst", label: `New burst (now ${exact(limit.limit)})`, type: "number", value: doubled, required: true}]
    : [{name: "limit", label: `New limit (now ${exact(rate)})`, type: "number", value: doubled, required: true}];
  /** @param {Record<string, string>} values */
  const override = values =>
    ({limit: Number(values.limit), burst: values.burst ? Number(values.burst) : undefined, until: timeOf(values.until)});
  return {
    title: `Raise ${limit.name} for the ${subject.kind} ${subject.name}`,
    confirm: "Raise limit",
    done: "The limit was changed.",
    fields: [...amounts, {name: "until", label: `Until (${zone})`, type: "datetime-local", value: tomorrow(), required: true}],
    async preview(values) {
      const wanted = override(values);
      const {effects, warnings} = await patchOverride(subject, limit.name, wanted, true);
      if (effects.length === 0) { // the node cannot tell the effect if requests name their own tier
        effects.push(`The limit of ${limit.name} will be ${exact(wanted.limit)} until ${wanted.until ?? ""}.`);
      }
      if (wanted.burst) effects.push(`The burst changes from ${exact(limit.limit)} to ${exact(wanted.burst)} for the same time.`);
      if (labelOf(limit) !== limit.name) effects.push(`This applies to all of the ${subject.kind}'s counters of ${limit.name}, not only to ${labelOf(limit)}.`);
      if (wanted.limit < rate) warnings.push("This lowers the limit.");
      if ((wanted.burst ?? wanted.limit) <= used) warnings.push(`The usage is already ${exact(used)}, so requests will be denied.`);
      return {effects, warnings};
    },
    apply: values => patchOverride(subject, limit.name, override(values), false),
  };
}

/**
 * @param {Override} override
 * @returns {Action}
 */
export const endOverride = override => ({
  title: `End the override of ${override.rule} for the ${override.of.kind} ${override.of.name ?? ""}`,
  confirm: "End override",
  done: "The override has ended.",
  async preview() {
    const preview = await patchOverride(override.of, override.rule, null, true);
    if (preview.effects.length === 0) preview.effects.push(`The usual limit of ${override.rule} will apply again.`);
    return preview;
  },
  apply: () => patchOverride(override.of, override.rule, null, false),
});

/** @param {string} entry */
const banPath = entry => `v1/blocked/${encodeURIComponent(entry)}`;

/** @param {{action: "block" | "unblock", entry: string, until?: string}} change */
const previewBan = change => /** @type {Promise<Preview>} */ (ask("POST", "v1/preview/blocked", change));

/**
 * Returns the name of the list entry that bans a customer. An IPv6 client has a whole network, and a secret key is
 * banned by its hash.
 * @param {Customer} customer
 */
function entryFor({subject: {kind, name}, hash}) {
  if (kind === "address") return /:[^/]*$/.test(name) ? `ip=${name}/${ipv6Prefix}` : `ip=${name}`;
  const entry = kind === "account" ? `account=${name}` : `client=${hash ?? name}`;
  return entry.replaceAll("%", "%25").replaceAll("&", "%26");
}

/**
 * @param {Customer} customer
 * @returns {Action}
 */
export function ban(customer) {
  const {subject} = customer;
  const entry = entryFor(customer);
  return {
    title: `Ban the ${subject.kind} ${subject.name}`,
    confirm: "Ban",
    done: `The ${subject.kind} was banned.`,
    dangerous: true,
    fields: [
      {name: "reason", label: "Reason (the customer never sees it)", type: "text"},
      {name: "until", label: `Until (${zone}, optional)`, type: "datetime-local"},
    ],
    preview: values => previewBan({action: "block", entry, until: timeOf(values.until)}),
    apply: values => ask("PUT", banPath(entry), {reason: values.reason || undefined, until: timeOf(values.until)}),
  };
}

/**
 * @param {Ban} active
 * @returns {Action}
 */
export const unban = ({entry}) => ({
  title: `Lift the ban of ${entry}`,
  confirm: "Unban",
  done: "The ban was lifted.",
  async preview() {
    const preview = await previewBan({action: "unblock", entry});
    try {
      if (preview.possible) await ask("DELETE", `v1/dry-run/blocked/${encodeURIComponent(entry)}`);
    } catch (error) {
      if (!needsToken(error)) throw error;
      throw new Error("This ban covers more than one customer. Lift it with ringlimit unblock and a token with the role full.");
    }
    return preview;
  },
  apply: () => ask("DELETE", banPath(entry)),
});
