const intervalMs = 10_000;

/** Returns a function that reports errors as process warnings, at most once every ten seconds. */
export function throttledWarning(): (error: Error) => void {
  let next = 0;
  let failures = 0;
  return (error) => {
    failures++;
    const now = performance.now();
    if (now >= next) {
      process.emitWarning(`${error.message} (failed calls since the last warning: ${failures})`, "RinglimitWarning");
      next = now + intervalMs;
      failures = 0;
    }
  };
}
