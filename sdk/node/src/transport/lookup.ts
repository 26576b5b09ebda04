import dns from "node:dns";
import type { LookupFunction } from "node:net";

/** Returns a lookup function that moves the first `rotation` addresses of a name to the end of the list. */
export function rotatedLookup(rotation: number): LookupFunction {
  return (host, options, callback) => {
    dns.lookup(host, { ...options, all: true }, (error, found) => {
      if (error) {
        callback(error, []);
        return;
      }
      // A socket that tries only one address must stay with the family that the system prefers.
      const addresses = options.all ? found : found.filter(({ family }) => family === found[0]?.family);
      const start = rotation % addresses.length;
      const first = addresses[start];
      if (first && !options.all) {
        callback(null, first.address, first.family);
      } else {
        callback(null, [...addresses.slice(start), ...addresses.slice(0, start)]);
      }
    });
  };
}
