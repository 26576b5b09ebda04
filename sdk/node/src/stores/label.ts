// The names under which people see the stores' limits.
import type { Client } from "../client.js";

const maxLength = 56; // leaves room for a suffix
const maxLabels = 100; // a program may create a limiter with a new prefix for each tenant
const otherLabel = "other limits";

const units = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1000],
] as const;

const labelsByClient = new WeakMap<Client, Set<string>>();

/** Returns the name in a form that nodes accept. A limit without a name is called after its rate. */
export function labelOf(client: Client, name: unknown, limit?: unknown, windowMs?: number): string {
  const readable = String(name).replace(/[^ -~]/g, "?").slice(0, maxLength).replace(/^[ :_-]+|[ :_-]+$/g, "");
  const label = readable || describeRate(limit, windowMs);
  const labels = labelsByClient.get(client) ?? new Set<string>();
  labelsByClient.set(client, labels);
  if (labels.size < maxLabels) {
    labels.add(label);
  }
  return labels.has(label) ? label : otherLabel;
}

function describeRate(limit: unknown, windowMs: number | undefined): string {
  if (!windowMs) {
    return "default";
  }
  const [unit, unitMs] = units.find(([, unitMs]) => windowMs % unitMs === 0) ?? ["second", 1000];
  const count = Math.ceil(windowMs) / unitMs;
  const period = count === 1 ? unit : `${count} ${unit}s`;
  return `${typeof limit === "number" ? limit : "requests"} per ${period}`;
}
