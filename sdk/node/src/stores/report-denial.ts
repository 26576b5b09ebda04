import type { Client } from "../client.js";
import { storeRequest } from "./failure.js";
import type { Subject } from "./subject.js";

const closed = { name: "store-denial", algorithm: "fixed_window", limit: 0, window: "1s", onFailure: "deny" } as const;

/**
 * Makes the nodes' statistics show a denial that no count of theirs has caused, such as one during a block. A limit of
 * zero denies every check, and keeps no count.
 */
export async function reportDenial(client: Client, subject: Subject, label: string): Promise<void> {
  await client.check(storeRequest(subject, { ...closed, label })).catch(client.report);
}
