// A limit or a cost often comes from a customer's record, so it may be a fraction, a string or a way to say "unlimited".
import { inspect } from "node:util";
import { invalid } from "./errors.js";
import { isNumeric } from "./options.js";

/** The largest number that a node accepts. */
export const maxAmount: number = Number.MAX_SAFE_INTEGER;

// Further digits are the noise of floating point: 0.29 * 100 is 28.999999999999996.
const reliableDigits = 15;

/** Returns the whole units that a limit allows. It rounds down, but not to 0, which would deny every request. */
export function allowanceOf(field: string, value: unknown): number {
  const amount = amountOf(field, value);
  return amount === 0 ? 0 : Math.max(Math.floor(amount), 1);
}

/** Returns the whole units that a request uses. It rounds up. */
export function costOf(field: string, value: unknown): number {
  return Math.ceil(amountOf(field, value));
}

/** An estimate has at least one unit. */
export function unitsOf(field: string, value: unknown): number | undefined {
  return isGiven(value) ? Math.max(costOf(field, value), 1) : undefined;
}

export function isGiven(value: unknown): boolean {
  return value !== undefined && value !== null;
}

function amountOf(field: string, value: unknown): number {
  const amount = isNumeric(value) ? Number(value) : NaN;
  if (!(amount >= 0)) {
    throw invalid(field, `is ${inspect(value, { maxStringLength: 40 })}; it must be a number of at least 0`);
  }
  if (amount >= maxAmount) {
    return maxAmount;
  }
  return Number.isInteger(amount) ? amount : Number(amount.toPrecision(reliableDigits));
}
