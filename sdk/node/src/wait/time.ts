import { clearTimeout, performance, setTimeout } from "../real-time.js";
import { onAbort } from "./signals.js";

/** The time of waiting callers, in milliseconds. */
export interface Time {
  now: () => number;
  /** Returns a function that stops the timer. */
  startTimer: (fire: () => void, ms: number) => () => void;
}

const maxTimerMs = 2 ** 31 - 1;

export const realTime: Time = {
  now: () => performance.now(),
  startTimer(fire, ms) {
    const at = performance.now() + ms;
    // A timer has a longest duration, and may fire a millisecond early.
    const start = (): NodeJS.Timeout => setTimeout(onTimer, Math.min(Math.max(Math.ceil(at - performance.now()), 1), maxTimerMs));
    const onTimer = () => {
      if (performance.now() >= at) {
        fire();
      } else {
        timer = start();
      }
    };
    let timer = start();
    return () => clearTimeout(timer);
  },
};

/** Throws the signal's reason as soon as the signal is aborted. */
export async function sleep(time: Time, ms: number, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  await new Promise<void>((resolve) => {
    const wake = () => {
      stopTimer();
      stopListening();
      resolve();
    };
    const stopTimer = time.startTimer(wake, ms);
    const stopListening = onAbort(signal, wake);
  });
  signal.throwIfAborted();
}
