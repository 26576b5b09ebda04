// Callers who share a signal share one listener, because a signal is slow with many listeners, and warns about them.
const callbacksBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/** Runs `callback` when the signal is aborted. It returns a function that undoes this. */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const callbacks = callbacksBySignal.get(signal) ?? new Set();
  if (callbacks.size === 0) {
    callbacksBySignal.set(signal, callbacks);
    signal.addEventListener("abort", runCallbacks);
  }
  callbacks.add(callback);
  return () => {
    if (callbacks.delete(callback) && callbacks.size === 0) {
      signal.removeEventListener("abort", runCallbacks);
    }
  };
}

function runCallbacks(event: Event): void {
  for (const callback of callbacksBySignal.get(event.target as AbortSignal) ?? []) {
    callback();
  }
}
