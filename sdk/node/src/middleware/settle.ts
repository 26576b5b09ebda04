import { EventEmitter } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Hold } from "../hold.js";

// Many handlers of streams simply stop writing when their client has gone, and never end the response.
const silenceMs = 2000;

/**
 * Settles a hold when its request ends. A handler keeps running if its client hangs up, and a client could use that to
 * exceed a concurrency limit or to avoid the cost. So the request ends only when the handler ends the response, or at
 * the latest one lifetime of the hold after the client has hung up. Unless the hold awaits a cost, a stream also ends
 * when its handler falls silent.
 */
export function settleAtEnd(
  hold: Hold,
  { socket }: IncomingMessage,
  response: ServerResponse,
  onError: (error: unknown) => void,
  awaitsCost = false,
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
    if (response.writableEnded) {
      settle();
    } else {
      awaitHandler(response, hold.ttlSeconds * 1000, response.headersSent && !awaitsCost, settle);
    }
  };
  response.on("finish", onFinish); // behind a serverless adapter, a response never closes
  response.on("close", onClose);
  if (queued) {
    socket.on("close", onClose);
  }
}

function awaitHandler(response: ServerResponse, maxMs: number, endsInSilence: boolean, onEnd: () => void): void {
  const end = () => {
    clearTimeout(deadline);
    clearTimeout(silence);
    onEnd();
  };
  const deadline = setTimeout(end, maxMs).unref();
  const silence = endsInSilence ? setTimeout(end, silenceMs).unref() : undefined;
  beforeCall(response, "write", () => silence?.refresh());
  beforeCall(response, "end", end);
}

/** A response that has lost its connection emits no event when the handler writes to it or ends it. */
function beforeCall(response: ServerResponse, method: "write" | "end", callback: () => void): void {
  const original = response[method].bind(response) as (...args: unknown[]) => never;
  response[method] = (...args: unknown[]) => {
    callback();
    return original(...args);
  };
}
