import type { ServerResponse } from "node:http";

/**
 * Once any header has been set, as ours will be, `writeHead` in Node.js 20 keeps only the last value of each name in a
 * list of headers. A proxy that passes on `rawHeaders` would then lose all cookies but one.
 */
export function keepRepeatedHeaders(response: ServerResponse): void {
  const writeHead = response.writeHead.bind(response) as (...args: unknown[]) => ServerResponse;
  response.writeHead = (...args: unknown[]) => writeHead(...args.map((arg) => (Array.isArray(arg) ? byName(arg) : arg)));
}

/** The list has names and values in turn, or pairs of them. */
function byName(list: unknown[]): Record<string, unknown> {
  const flat = Array.isArray(list[0]) ? list.flat() : list;
  const headers = new Map<string, [name: string, value: unknown]>();
  for (let i = 0; i < flat.length; i += 2) {
    const name = String(flat[i]);
    const earlier = headers.get(name.toLowerCase());
    headers.set(name.toLowerCase(), earlier ? [earlier[0], [earlier[1], flat[i + 1]].flat()] : [name, flat[i + 1]]);
  }
  return Object.fromEntries(headers.values());
}
