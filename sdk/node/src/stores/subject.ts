import { requireOwnText, storeKey } from "../key.js";

/** Whom a store counts. */
export interface Subject {
  /** Identifies the counter. */
  readonly key: string;
  /** The client's key or address as the application knows it. Lookups, resets and bans go by this. */
  readonly client?: string;
}

export function subjectOf(counterKey: string, client: string | number): Subject {
  requireOwnText(client);
  return { key: storeKey(counterKey), client: client === "" ? undefined : storeKey(client) };
}
