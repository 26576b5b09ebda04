export { Client, type ClientOptions } from "./client.js";
export { type ErrorCode, RinglimitError } from "./errors.js";
export type { Group, GroupHold } from "./group.js";
export { DeniedError, type Hold, type Reservation } from "./hold.js";
export type { FetchOptions } from "./outgoing/fetch.js";
export { withCost } from "./outgoing/scope.js";
export type * from "./types.js";
export type { WaitOptions } from "./wait/caller.js";
