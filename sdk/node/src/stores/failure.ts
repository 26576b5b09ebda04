import { RinglimitError } from "../errors.js";
import type { Decision } from "../types.js";

/** A store throws after a failure, so that the library's own setting for store errors decides. */
export function throwIfFailed({ error, reason }: Decision): void {
  if (error) {
    throw error;
  }
  if (reason === "unavailable") {
    throw new RinglimitError("unavailable", "the counter's owner did not answer", { mayHaveCounted: true });
  }
}
