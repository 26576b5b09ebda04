export { Client, type ClientOptions } from "./client.js";
export { type ErrorCode, RinglimitError, withoutStatus } from "./errors.js";
export { DeniedError, type Hold, type Reservation } from "./hold.js";
export type * from "./types.js";
export type { WaitOptions } from "./wait/waiter.js";
