import { invalid } from "../errors.js";
import { isUnset, numberOption } from "../options.js";
import { parseAddress } from "./address.js";

export interface AddressSourceOptions {
  /** The header in which trusted proxies send the client's IP address, such as `CF-Connecting-IP`. */
  clientIpHeader?: string;
  /** How many entries your proxies append to `X-Forwarded-For`. It cannot be combined with `clientIpHeader`. */
  proxyCount?: number | string;
}

/** Where the application has said that trusted proxies put the client's address. */
export interface AddressSource {
  option: keyof AddressSourceOptions;
  /** The name in lowercase. */
  header: string;
  /** The entry, counted from the right, because anything further left may come from the client. */
  position: number;
}

export const headerName: RegExp = /^[\w!#$%&'*+.^`|~-]+$/;

/** Returns undefined if neither option is set. */
export function addressSourceOf({ clientIpHeader, proxyCount }: AddressSourceOptions): AddressSource | undefined {
  const count = numberOption("proxyCount", proxyCount) ?? 0;
  if (!Number.isInteger(count) || count < 0) {
    throw invalid("proxyCount", `is ${count}; it must be a whole number of at least 1, or 0 to turn it off`);
  }
  if (isUnset(clientIpHeader)) {
    return count > 0 ? { option: "proxyCount", header: "x-forwarded-for", position: count } : undefined;
  }
  if (count > 0) {
    throw invalid("proxyCount", "cannot be combined with clientIpHeader; remove one of them");
  }
  const header = typeof clientIpHeader === "string" ? clientIpHeader.trim().toLowerCase() : "";
  if (!headerName.test(header)) {
    throw invalid("clientIpHeader", `"${String(clientIpHeader)}" is not a valid header name; use letters, digits and -`);
  }
  if (header === "x-forwarded-for" || header === "forwarded") {
    const advice = "name a header with a single address, or remove the option to read X-Forwarded-For";
    throw invalid("clientIpHeader", `${header} is a list of proxies; ${advice}`);
  }
  return { option: "clientIpHeader", header, position: 1 };
}

/** Returns the client's address, if the lines of the source's header have one in the right place. */
export function readAddress({ header, position }: AddressSource, lines: string[]): string | undefined {
  const entry = entriesOf(lines).at(-position);
  return entry === undefined ? undefined : parseHeaderAddress(header, entry);
}

/** Parses an address from the header with this lowercase name. */
export function parseHeaderAddress(header: string, text: string): string | undefined {
  // CloudFront always appends a port, and puts no brackets around an IPv6 address.
  const withoutPort = header === "cloudfront-viewer-address" ? parseAddress(text.replace(/:\d+$/, "")) : undefined;
  return withoutPort ?? parseAddress(text);
}

/** Returns the entries of a comma-separated header, without empty ones. */
export function entriesOf(lines: string[]): string[] {
  const entries = lines.flatMap((line) => line.split(","));
  return entries.map((entry) => entry.trim()).filter(Boolean);
}
