/** Returns an integer from 0 to bound - 1. */
export type Random = (bound: number) => number;

export function seededRandom(seed: number): Random {
  let state = seed;
  return (bound) => {
    state = (state * 48271) % 0x7fffffff;
    return state % bound;
  };
}

/** Joins up to `maxCount` random pieces. */
export function randomText(random: Random, pieces: readonly string[], maxCount: number): string {
  return Array.from({ length: random(maxCount + 1) }, () => pieces[random(pieces.length)]).join("");
}
