import { clearTimeout, setTimeout } from "../real-time.js";

/** Resolves when `work` is done, or after `ms`. `work` must not reject. */
export function waitAtMost(work: Promise<unknown>, ms: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    void work.then(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
