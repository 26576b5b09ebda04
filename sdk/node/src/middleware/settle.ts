import { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Hold } from "../hold.js";

/**
 * Settles a hold when its request ends. A handler keeps running if its client hangs up, and a client could use that to
 * exceed a concurrency limit. So until the response has begun, the request ends only when the handler ends the
 * response, or at the latest one lifetime of the hold after the client has hung up.
 */
export function settleAtEnd(
  hold: Hold,
  { socket }: IncomingMessage,
  response: ServerResponse,
  onError: (error: unknown) => void,
): void {
  const settle = () => void hold.settle().catch(onError);
  // A pipelined response that waits for its turn is not told of a closed socket. An adapter's socket may have no events.
  const queued = !response.socket && socket instanceof EventEmitter;
  const stopListening = () => {
    response.off("finish", onFinish);
    response.off("close", onClose);
    if (queued) {
      socket.off("close", onClose);
    }
  };
  const onFinish = () => {
    stopListening();
    settle();
  };
  const onClose = () => {
    stopListening();
    if (response.headersSent) {
      settle();
      return;
    }
    const timer = setTimeout(settle, hold.ttlSeconds * 1000).unref();
    beforeEnd(response, () => {
      clearTimeout(timer);
      settle();
    });
  };
  response.on("finish", onFinish); // behind a serverless adapter, a response never closes
  response.on("close", onClose);
  if (queued) {
    socket.on("close", onClose);
  }
}

/** A response that has lost its connection emits no event when the handler ends it. */
function beforeEnd(response: ServerResponse, callback: () => void): void {
  const end = response.end.bind(response);
  response.end = ((...args: Parameters<typeof end>) => {
    callback();
    return end(...args);
  }) as typeof end;
}
