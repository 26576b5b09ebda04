import { isUtf8 } from "node:buffer";
import type { IncomingMessage } from "node:http";
import { invalid } from "../errors.js";
import { fitKey, maxKeyBytes } from "../key.js";
import type { CheckRequest } from "../types.js";
import { networkOf, parseAddress, TrustedProxies } from "./address.js";

export interface IdentityOptions {
  /** The header that carries the client's key, or false to use only the IP address. The default is `X-API-Key`. */
  keyHeader?: string | false;
  /** The IP addresses and CIDR ranges of your proxies. Use `unix` for connections over a Unix socket. */
  trustedProxies?: readonly string[];
  /** Whether the per-IP backstop applies. The default is true. */
  addressLimit?: boolean;
  /** How many leading bits of an IPv6 address identify a client. The default is 64. */
  ipv6Prefix?: number;
}

export type ClientFields = Pick<CheckRequest, "key" | "ip" | "secret" | "claimed">;

interface ClientAddress {
  address: string | undefined;
  /** A proxy did not say who its client is, or is not trusted, so all its clients may have this address. */
  shared: boolean;
}

const proxyHeader = /^(forwarded$|via$|x-real-ip$|x-forwarded-|x-original-|x-envoy-)/;

/** Identifies the client of a request, by the same rules as the Go middleware. */
export class Identity {
  readonly #keyHeader: string | false;
  readonly #proxies: TrustedProxies;
  readonly #addressLimit: boolean;
  readonly #ipv6Prefix: number;
  #warned = false;

  constructor({ keyHeader = "x-api-key", trustedProxies = [], addressLimit = true, ipv6Prefix = 64 }: IdentityOptions) {
    if (!Number.isInteger(ipv6Prefix) || ipv6Prefix < 1 || ipv6Prefix > 128) {
      throw invalid("ipv6Prefix", `is ${ipv6Prefix}; it must be from 1 to 128`);
    }
    this.#keyHeader = keyHeader && keyHeader.toLowerCase();
    this.#proxies = new TrustedProxies(trustedProxies);
    this.#addressLimit = addressLimit;
    this.#ipv6Prefix = ipv6Prefix;
  }

  /** Returns undefined if the request has neither a key nor an address. `key` is the application's choice, if any. */
  identify(request: IncomingMessage, key: string | undefined): ClientFields | undefined {
    const { address, shared } = this.#addressOf(request);
    const ip = address && networkOf(address, this.#ipv6Prefix);
    const claimed = this.#addressLimit && ip !== undefined && !shared;
    if (shared) {
      this.#warnOfSharedAddress();
    }
    if (key) {
      return { key: usableKey("key", key), ip, claimed };
    }
    const headerKey = this.#keyHeader && keyInHeader(request, this.#keyHeader);
    if (headerKey) {
      return { key: headerKey, ip, claimed, secret: true };
    }
    return ip === undefined ? undefined : { key: `ip:${ip}`, ip };
  }

  #addressOf(request: IncomingMessage): ClientAddress {
    let address = parseAddress(request.socket.remoteAddress ?? "");
    if (!this.#proxies.has(address)) {
      // If the proxies are known, everybody else is a client.
      return { address, shared: this.#proxies.empty && hasProxyHeader(request) };
    }
    // Only the entries that trusted proxies have appended prove anything.
    const entries = headerValues(request, "x-forwarded-for").flatMap((line) => line.split(","));
    let reported = false;
    for (const entry of entries
      .map((text) => text.trim())
      .filter(Boolean)
      .reverse()) {
      const hop = parseAddress(entry);
      if (hop === undefined) {
        return { address, shared: true };
      }
      address = hop;
      reported = true;
      if (!this.#proxies.has(hop)) {
        break;
      }
    }
    return { address, shared: !reported && hasProxyHeader(request) };
  }

  #warnOfSharedAddress(): void {
    if (!this.#warned) {
      this.#warned = true;
      const advice = "set trustedProxies, and make the proxy send X-Forwarded-For";
      process.emitWarning(
        `a request came through a proxy, so its client's address is unknown; ${advice}`,
        "RinglimitWarning",
      );
    }
  }
}

function hasProxyHeader(request: IncomingMessage): boolean {
  return Object.keys(request.headers).some((name) => proxyHeader.test(name));
}

/** Returns each line of a header. `request.headers` would join the lines, or drop all but the first. */
function headerValues({ rawHeaders }: IncomingMessage, name: string): string[] {
  return rawHeaders.filter((_, i) => i % 2 === 1 && rawHeaders[i - 1]?.toLowerCase() === name);
}

function keyInHeader(request: IncomingMessage, name: string): string {
  const values = headerValues(request, name);
  if (values.length > 1) {
    throw invalid(name, `appears ${values.length} times; send it only once`);
  }
  const value = values[0] ?? "";
  const bytes = Buffer.from(name === "authorization" ? normalizeCredentials(value) : value, "latin1");
  if (bytes.length > maxKeyBytes) {
    return fitKey(bytes);
  }
  if (!isUtf8(bytes)) {
    throw invalid(name, "is not valid UTF-8");
  }
  return usableKey(name, bytes.toString().trim());
}

/** Spells the usual schemes in one way, because a client could otherwise get a new key for each spelling. */
function normalizeCredentials(value: string): string {
  return value.replace(/^bearer +/i, "Bearer ").replace(/^basic +/i, "Basic ");
}

function usableKey(field: string, text: string): string {
  const key = fitKey(text);
  if (key.startsWith("ip:")) {
    throw invalid(field, 'must not begin with "ip:", which is reserved for IP addresses');
  }
  return key;
}
