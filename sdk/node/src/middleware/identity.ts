import { isUtf8 } from "node:buffer";
import type { Server } from "node:http";
import type { Http2ServerRequest } from "node:http2";
import { isIP } from "node:net";
import { invalid } from "../errors.js";
import { escapeKey, fitKey, isAddressKey, maxKeyBytes } from "../key.js";
import { booleanOption, isUnset, listOption, numberOption, parseBoolean } from "../options.js";
import {
  type AddressSource,
  addressSourceOf,
  type AddressSourceOptions,
  entriesOf,
  headerName,
  parseHeaderAddress,
  readAddress,
} from "./address-source.js";
import { isInternal, isSidecar, networkOf, parseAddress, TrustedProxies } from "./address.js";
import type { RequestHead } from "./exchange.js";

export interface IdentityOptions extends AddressSourceOptions {
  /**
   * The header that carries the client's key, or false to use only the IP address. The default is `X-API-Key`. The key is
   * hidden if the header is `Authorization` or `Cookie`, or has `key`, `token` or `secret` in its name. Nodes with
   * `names: hashed` hash the key from any header. To keep a key readable on all nodes, append `:plain` to the name.
   */
  keyHeader?: string | false;
  /**
   * The IP addresses and CIDR ranges of your proxies, `private` for all private networks, `unix` for a socket, or `none`.
   * The default is `private`, but a forwarded address earns an exemption only if you set this option.
   */
  trustedProxies?: readonly string[] | string;
  /** Whether the per-IP backstop applies. The default is true. */
  addressLimit?: boolean | string;
  /**
   * How many leading bits of an IPv6 address identify a client. The default is 64. Give the nodes the same value. Below
   * 64, the `blocked` and `exempt` lists see only the client's network.
   */
  ipv6Prefix?: number | string;
}

export interface ClientFields {
  /** Undefined if the request has no key, or needs none. */
  key: string | undefined;
  ip: string | undefined;
  /** The IPv6 network that the key stands for, if the node cannot tell its size. */
  network?: string;
  claimed?: boolean;
  /** Undefined if the key is the application's. */
  secret?: boolean;
  /** Restricts `secret` to nodes with `names: hashed`, because the key's header has no credential. */
  readable?: boolean;
  /** Whether `ip` comes from a proxy that is trusted only by default. */
  unverifiedIp?: boolean;
  /** Whether the key comes from a header such as X-API-Key. */
  hasHeaderKey?: boolean;
  /** Marks a CORS preflight, which does not use the client's quota. */
  preflight?: boolean;
}

interface ClientAddress {
  address: string | undefined;
  /** The connection comes from a trusted proxy. */
  proxied: boolean;
  /** The address comes from a header, and not from the connection. */
  forwarded: boolean;
  /** The trusted proxies have said who their client is. */
  named: boolean;
  /** The address is from the place that `clientIpHeader` or `proxyCount` names. */
  fromSource?: boolean;
}

const proxyHeader = /^(forwarded$|via$|x-real-ip$|x-forwarded-|x-original-|x-envoy-)/;

// Proxies send their client's address in headers such as X-Real-IP. In other headers, an address may be a name.
const addressHeader = /(^|-)(ip|ipv6|clientip|realip|remoteip|socketip|addr|remoteaddr|address)$/;

const credentialHeader = /^authorization$|^cookie$|key|token|secret/i;
const plainSuffix = /:plain$/;

const defaultMaxHeaders = 1000;
const defaultIpv6Prefix = 64;

/** Identifies the client of a request, by the same rules as the Go middleware. */
export class Identity {
  readonly #keyHeader: string | false;
  readonly #keyIsSecret: boolean;
  readonly #keyIsReadable: boolean;
  readonly #proxies: TrustedProxies;
  readonly #trustsByDefault: boolean;
  readonly #source: AddressSource | undefined;
  readonly #addressLimit: boolean;
  readonly #ipv6Prefix: number;
  #warned = false;
  #warnedOfDenial = false;

  constructor(options: IdentityOptions) {
    const ipv6Prefix = numberOption("ipv6Prefix", options.ipv6Prefix) ?? defaultIpv6Prefix;
    if (!Number.isInteger(ipv6Prefix) || ipv6Prefix < 1 || ipv6Prefix > 128) {
      throw invalid("ipv6Prefix", `is ${ipv6Prefix}; it must be from 1 to 128`);
    }
    const keySource = keyHeaderOption(options.keyHeader ?? "X-Api-Key");
    this.#keyHeader = keySource && keySource.replace(plainSuffix, "");
    this.#keyIsSecret = keySource !== false && !plainSuffix.test(keySource);
    this.#keyIsReadable = this.#keyIsSecret && !credentialHeader.test(String(keySource));
    this.#trustsByDefault = isUnset(options.trustedProxies);
    const proxies = this.#trustsByDefault ? ["private"] : listOption("trustedProxies", options.trustedProxies);
    this.#proxies = new TrustedProxies(proxies);
    this.#addressLimit = booleanOption("addressLimit", options.addressLimit) ?? true;
    this.#ipv6Prefix = ipv6Prefix;
    this.#source = addressSourceOf(options);
    if (this.#source && this.#proxies.empty) {
      const advice = 'also set trustedProxies, for example to "private"';
      throw invalid(this.#source.option, `applies only to requests from a trusted proxy; ${advice}`);
    }
    if (this.#proxies.trustsAll) {
      const problem = "every address is a trusted proxy, so a client can choose its own IP address";
      process.emitWarning(`${problem}; list only your proxies in trustedProxies`, "RinglimitWarning");
    }
  }

  /** Returns the part of the client's IP address that limits count by. */
  clientIp(request: RequestHead): string | undefined {
    const { address } = this.#addressOf(request);
    return address && this.#networkOf(address);
  }

  /** Reports whether the client's address comes from a proxy that is trusted only by default. */
  isUnverified(request: RequestHead): boolean {
    return this.#trustsByDefault && this.#addressOf(request).forwarded;
  }

  /** Says what a request without a key lacks. */
  get sources(): string {
    return this.#keyHeader ? `the header ${this.#keyHeader} or a known client address` : "a known client address";
  }

  get usesOnlyAddress(): boolean {
    return this.#keyHeader === false;
  }

  /** `key` is the application's choice, or empty. */
  identify(request: RequestHead, key: string): ClientFields {
    refuseDroppedHeaders(request);
    const client = this.#addressOf(request);
    const network = client.address && this.#networkOf(client.address);
    const ip = client.address && this.#ipOf(client.address);
    const origin = { ip, unverifiedIp: this.#trustsByDefault && client.forwarded };
    const claimed = this.#addressLimit && ip !== undefined;
    const headerKey = !key && this.#keyHeader && keyInHeader(request, this.#keyHeader);
    const keyAddress = headerKey && this.#addressInKey(headerKey);
    const keyNetwork = keyAddress && this.#networkOf(keyAddress);
    if (keyAddress && keyNetwork && client.proxied && !client.named) {
      // The proxy reports the address only in this header.
      const fromHeader = { ip: this.#ipOf(keyAddress), unverifiedIp: this.#trustsByDefault };
      return { key: keyNetwork, network: this.#wideNetwork(keyNetwork), ...fromHeader, secret: false };
    }
    if (!this.#warned && !client.fromSource && this.#isProxyAddress(request, client)) {
      this.#warnOfSharedAddress(client.address);
    }
    if (key) {
      return { key: escapeKey(key), ...origin, claimed };
    }
    if (keyNetwork) {
      const isOwnNetwork = client.proxied && keyNetwork === network;
      const wide = isOwnNetwork ? this.#wideNetwork(keyNetwork) : undefined;
      return { key: keyNetwork, network: wide, ...origin, claimed: claimed && !isOwnNetwork, secret: false };
    }
    if (headerKey) {
      const marks = { secret: this.#keyIsSecret, readable: this.#keyIsReadable };
      return { key: normalizeKey(headerKey), ...origin, claimed, ...marks, hasHeaderKey: true };
    }
    return { key: network && `ip:${network}`, network: this.#wideNetwork(network), ...origin, secret: false };
  }

  /**
   * Adjusts the result of `identify` for a CORS preflight. It returns undefined if that result stays as it is. `secret` is
   * what the application has said about the key.
   */
  identifyPreflight(client: ClientFields, secret: boolean): ClientFields | undefined {
    const { key = "ip:unknown", ip, unverifiedIp } = client;
    const claimed = this.#addressLimit && ip !== undefined;
    const preflight = { key, ip, unverifiedIp, secret: false, claimed, preflight: true };
    if (isAddressKey(key)) {
      return preflight;
    }
    // Browsers send no API key in a preflight.
    return client.hasHeaderKey || (client.secret ?? secret) ? undefined : preflight;
  }

  /**
   * Warns if a denied address may be a proxy's. These warnings wait for a denial, because any client can send
   * X-Forwarded-For, and because a trusted sidecar also relays health probes without that header.
   */
  noteDeniedAddress(request: RequestHead): void {
    if (this.#warned || this.#warnedOfDenial) {
      return;
    }
    const { address, proxied, fromSource } = this.#addressOf(request);
    if (this.#source && proxied && !fromSource) {
      this.#warnedOfDenial = true;
      const problem = `denied a request that has no address where ${this.#source.option} expects it`;
      const advice = `check that option, and that every proxy passes on ${this.#source.header}`;
      process.emitWarning(`${problem}, so clients may share one limit; ${advice}`, "RinglimitWarning");
    } else if (address !== undefined && isSidecar(address)) {
      this.#warnedOfDenial = true;
      const problem = `clients share one limit because the sidecar at ${address} does not send X-Forwarded-For`;
      const advice = "declare the port as HTTP in your service mesh, and make your ingress send that header";
      process.emitWarning(`${problem}; ${advice}`, "RinglimitWarning");
    } else if (address !== undefined && !proxied && forwardsOther(request, address)) {
      this.#warnedOfDenial = true;
      const advice = "if it is your proxy, its clients share one limit until you add it to trustedProxies";
      process.emitWarning(`denied ${address}, which sends X-Forwarded-For; ${advice}`, "RinglimitWarning");
    }
  }

  /** This leads only to a warning. A client must not be able to change how it is counted by posing as a proxy. */
  #isProxyAddress(request: RequestHead, { address, proxied, named }: ClientAddress): boolean {
    if (address === undefined || (proxied && !named)) {
      return this.#hasProxyHeader(request);
    }
    const { headers } = request;
    const forwards = headers["x-forwarded-for"] ? forwardsOther(request, address) : this.#hasProxyHeader(request);
    return (isSidecar(address) || (forwards && isInternal(address))) && !this.#proxies.has(address);
  }

  #hasProxyHeader(request: RequestHead): boolean {
    return Object.keys(request.headers).some((name) => name === this.#source?.header || proxyHeader.test(name));
  }

  #networkOf(address: string): string {
    return networkOf(address, this.#ipv6Prefix);
  }

  /**
   * A list entry may name a single IPv6 address, so the node needs the whole address. The node counts by its own
   * prefix, so a shorter prefix has to be applied here.
   */
  #ipOf(address: string): string {
    return this.#ipv6Prefix < defaultIpv6Prefix ? this.#networkOf(address) : address;
  }

  /** Returns the IPv6 network that begins at an address, if it is wider than a node assumes. */
  #wideNetwork(first: string | undefined): string | undefined {
    return this.#ipv6Prefix < defaultIpv6Prefix && first?.includes(":") ? `${first}/${this.#ipv6Prefix}` : undefined;
  }

  /** Returns the client's address if the key's header is meant for addresses and has an address. */
  #addressInKey(key: string): string | undefined {
    const header = String(this.#keyHeader).toLowerCase();
    const hasAddresses = header === this.#source?.header || addressHeader.test(header);
    return hasAddresses ? parseHeaderAddress(header, key) : undefined;
  }

  #addressOf(request: RequestHead): ClientAddress {
    const peer = parseAddress(request.socket.remoteAddress ?? "");
    const proxied = this.#proxies.has(peer);
    const reported = proxied && this.#source && readAddress(this.#source, headerValues(request, this.#source.header));
    if (reported) {
      return { address: reported, proxied, forwarded: true, named: true, fromSource: true };
    }
    return proxied ? this.#forwardedFor(request, peer) : { address: peer, proxied, forwarded: false, named: false };
  }

  /** Reads X-Forwarded-For from the right, because only the entries that trusted proxies have added prove anything. */
  #forwardedFor(request: RequestHead, peer: string | undefined): ClientAddress {
    let client: ClientAddress = { address: peer, proxied: true, forwarded: false, named: false };
    for (const text of entriesOf(headerValues(request, "x-forwarded-for")).toReversed()) {
      const hop = parseAddress(text);
      if (hop === undefined) {
        return { ...client, named: false };
      }
      client = { address: hop, proxied: true, forwarded: true, named: true };
      if (!this.#proxies.has(hop)) {
        break;
      }
    }
    return client;
  }

  #warnOfSharedAddress(proxy = "unix"): void {
    this.#warned = true;
    const header = this.#source?.header ?? "X-Forwarded-For";
    const advice = `add ${proxy} to trustedProxies if it is not trusted, and make the proxy send ${header}`;
    process.emitWarning(
      `a request came through a proxy, so its client's address is unknown; ${advice}`,
      "RinglimitWarning",
    );
  }
}

function keyHeaderOption(value: string | false): string | false {
  const enabled = parseBoolean(value);
  if (value === false || enabled === false) {
    return false;
  }
  if (enabled || !headerName.test(value.replace(plainSuffix, ""))) {
    throw invalid("keyHeader", `"${value}" is not a valid header name; use letters, digits and -`);
  }
  return value;
}

/** Browsers send a CORS preflight without the application's headers, so a preflight needs no key. */
export function isPreflight(request: RequestHead): boolean {
  const { method, headers } = request;
  if (method !== "OPTIONS" || hasBody(request)) {
    return false;
  }
  if (headers.authorization !== undefined || headers.cookie !== undefined) {
    return false; // browsers send no credentials in a preflight
  }
  return Boolean(headers.origin) && Boolean(headers["access-control-request-method"]);
}

function hasBody(request: RequestHead | Http2ServerRequest): boolean {
  const { "content-length": length, "transfer-encoding": encoding } = request.headers;
  if (encoding !== undefined) {
    return true;
  }
  if (length !== undefined) {
    return Number(length) !== 0;
  }
  // In HTTP/2, a body needs neither header.
  return request.httpVersionMajor === 2 && "stream" in request && !request.stream.endAfterHeaders;
}

/** Node.js silently drops headers beyond a maximum. A client could use that to drop the headers that a proxy adds. */
function refuseDroppedHeaders(request: RequestHead): void {
  const { socket, rawHeaders = [] } = request;
  const maxHeaders = (socket as { server?: Server }).server?.maxHeadersCount ?? defaultMaxHeaders;
  if (maxHeaders > 0 && rawHeaders.length >= 2 * maxHeaders) {
    throw invalid("headers", `are too many; send fewer than ${maxHeaders}`);
  }
}

/** Reports whether X-Forwarded-For begins with an address other than this one. */
function forwardsOther(request: RequestHead, address: string): boolean {
  const first = String(request.headers["x-forwarded-for"] ?? "").split(",", 1)[0]?.trim();
  return first ? parseAddress(first) !== address : false;
}

/** Returns each line of a header. `request.headers` would join the lines, or drop all but the first. */
function headerValues(request: RequestHead, name: string): string[] {
  const { rawHeaders = [] } = request;
  if (rawHeaders.length === 0) {
    return [request.headers[name] ?? []].flat().map(String);
  }
  return rawHeaders.filter((_, i) => i % 2 === 1 && rawHeaders[i - 1]?.toLowerCase() === name);
}

function keyInHeader(request: RequestHead, name: string): string {
  const lowercaseName = name.toLowerCase();
  const values = headerValues(request, lowercaseName);
  if (values.length > 1) {
    throw invalid(name, `appears ${values.length} times; send it only once`);
  }
  const value = values[0] ?? "";
  const bytes = Buffer.from(lowercaseName === "authorization" ? normalizeCredentials(value) : value, "latin1");
  if (bytes.length > maxKeyBytes || !isUtf8(bytes)) {
    return fitKey(bytes);
  }
  return usableKey(name, bytes.toString().trim());
}

/** Spells the usual schemes in one way, because a client could otherwise get a new key for each spelling. */
function normalizeCredentials(value: string): string {
  return value.replace(/^bearer +/i, "Bearer ").replace(/^basic +/i, "Basic ");
}

/** Spells an IP address in one way. It is not cut to a network, because 1001::5 may be a tenant's fifth user. */
function normalizeKey(key: string): string {
  return isIP(key) === 6 ? (parseAddress(key) ?? key) : key;
}

function usableKey(field: string, text: string): string {
  const key = fitKey(text);
  if (key.startsWith("ip:")) {
    throw invalid(field, 'must not begin with "ip:", which is reserved for IP addresses');
  }
  return key;
}
