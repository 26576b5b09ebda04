import { BlockList, isIP } from "node:net";
import { invalid } from "../errors.js";

/** Returns an IP address in standard notation, without a port or zone, or undefined if the text is no address. */
export function parseAddress(text: string): string | undefined {
  const host = /^\[(.*)\](?::\d+)?$/.exec(text)?.[1] ?? /^([\d.]+):\d+$/.exec(text)?.[1] ?? text;
  switch (isIP(host)) {
    case 4:
      return host;
    case 6:
      return formatAddress(groupsOf(host.replace(/%.*/, "")));
    default:
      return undefined;
  }
}

/** Returns the part of an address that identifies a client: the whole IPv4 address, or an IPv6 prefix. */
export function networkOf(address: string, ipv6Prefix: number): string {
  if (!address.includes(":")) {
    return address;
  }
  const masked = groupsOf(address).map((group, i) => {
    const droppedBits = Math.min(16, Math.max(0, 16 * (i + 1) - ipv6Prefix));
    return (group >> droppedBits) << droppedBits;
  });
  return formatIPv6(masked);
}

/** Returns the eight groups of a valid IPv6 address. Bun's URL refuses some addresses with a dotted ending. */
function groupsOf(address: string): number[] {
  const [head = [], tail = []] = address.split("::").map((part) => (part ? part.split(":").flatMap(parseGroup) : []));
  return [...head, ...Array<number>(8 - head.length - tail.length).fill(0), ...tail];
}

/** A dotted ending stands for two groups. */
function parseGroup(text: string): number[] {
  if (!text.includes(".")) {
    return [Number.parseInt(text, 16)];
  }
  const [a = 0, b = 0, c = 0, d = 0] = text.split(".").map(Number);
  return [a * 256 + b, c * 256 + d];
}

/** After these groups comes an IPv4 address, of a client on a dual-stack socket or behind a NAT64 translator. */
const ipv4Prefixes = [groupsOf("::ffff:0:0"), groupsOf("64:ff9b::")].map((groups) => groups.slice(0, 6));

function formatAddress(groups: number[]): string {
  if (!ipv4Prefixes.some((prefix) => prefix.every((group, i) => group === groups[i]))) {
    return formatIPv6(groups);
  }
  return groups
    .slice(6)
    .flatMap((group) => [group >> 8, group & 0xff])
    .join(".");
}

/** URL gives the standard notation in every runtime, unlike SocketAddress. */
function formatIPv6(groups: number[]): string {
  const address = groups.map((group) => group.toString(16)).join(":");
  return new URL(`http://[${address}]`).hostname.slice(1, -1);
}

/** The addresses that no client on the internet can have. Istio's sidecar uses ::6. */
const privateNetworks = [
  ...["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16"],
  ...["fc00::/7", "fe80::/10", "::1", "::6"],
];

/** The proxies that may report their clients' addresses. */
export class TrustedProxies {
  readonly #networks = { ipv4: new BlockList(), ipv6: new BlockList() }; // in one list, ::/0 would match IPv4
  readonly #unix: boolean;
  readonly #empty: boolean;
  #trustsAll = false;

  constructor(given: readonly string[]) {
    const listed = given.filter((entry) => entry.toLowerCase() !== "none");
    if (listed.length > 0 && listed.length < given.length) {
      throw invalid("trustedProxies", "has both none and a proxy; remove one of them");
    }
    const entries = listed.flatMap((entry) => (entry.toLowerCase() === "private" ? privateNetworks : entry));
    this.#unix = entries.includes("unix");
    this.#empty = entries.length === 0;
    for (const entry of entries.filter((entry) => entry !== "unix")) {
      const [, host = "", length] = /^([^/]*)(?:\/(\d+))?$/.exec(entry) ?? [];
      const address = parseAddress(host);
      const bits = address?.includes(":") ? 128 : 32;
      const prefix = Number(length ?? bits);
      if (address === undefined || prefix > bits) {
        const advice = "write it like 10.0.0.0/8, or private for all private networks, or unix for a socket";
        throw invalid("trustedProxies", `"${entry}" is not a network; ${advice}`);
      }
      if (hasHostBits(address, prefix)) {
        throw invalid("trustedProxies", `"${entry}" has bits set beyond its prefix length`);
      }
      const family = familyOf(address);
      this.#networks[family].addSubnet(address, prefix, family);
      this.#trustsAll ||= prefix === 0;
    }
  }

  get empty(): boolean {
    return this.#empty;
  }

  /** Whether the list includes all IPv4 or all IPv6 addresses. */
  get trustsAll(): boolean {
    return this.#trustsAll;
  }

  /** An undefined address stands for a Unix socket. */
  has(address: string | undefined): boolean {
    if (address === undefined) {
      return this.#unix;
    }
    const family = familyOf(address);
    return !this.#empty && this.#networks[family].check(address, family);
  }
}

const internalNetworks = new TrustedProxies(["private"]);

/** Reports whether no client on the internet can have this address. */
export function isInternal(address: string): boolean {
  return internalNetworks.has(address);
}

/** Reports whether this is an address from which Istio's sidecar delivers the requests of other machines. */
export function isSidecar(address: string): boolean {
  return address === "127.0.0.6" || address === "::6";
}

/** With such bits, it is not clear whether the address or its network is meant. */
function hasHostBits(address: string, prefix: number): boolean {
  if (address.includes(":")) {
    return networkOf(address, prefix) !== address;
  }
  const value = address.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);
  return value % 2 ** (32 - prefix) !== 0;
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return address.includes(":") ? "ipv6" : "ipv4";
}
