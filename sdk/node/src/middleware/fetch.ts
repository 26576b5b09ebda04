import { inspect } from "node:util";
import type { Client } from "../client.js";
import { invalid } from "../errors.js";
import type { Hold } from "../hold.js";
import { booleanOption, functionOption, listOption } from "../options.js";
import type { Loose } from "../types.js";
import { parseAddress, TrustedProxies } from "./address.js";
import { type Denial, denialOf } from "./denial.js";
import { FetchExchange } from "./fetch-exchange.js";
import { type Admission, Gate, type MiddlewareOptions, type RequestClient, type RequestFields } from "./gate.js";
import { warnOfUnknownOptions } from "./known-options.js";
import { Nesting } from "./nesting.js";
import { addHeaders, headOf, responseOf, withoutForbiddenBody } from "./response-copy.js";

export type { Denial } from "./denial.js";
export type { RequestClient, RequestFields } from "./gate.js";

type Fields = Loose<RequestFields>;

/** Each function also receives the arguments that the handler gets after the request. */
export interface FetchOptions<Incoming extends Request = Request, Args extends unknown[] = []> extends Omit<
  MiddlewareOptions<never>,
  "request" | "skip"
> {
  /**
   * Returns the key, cost, tier or other fields for a request. If it returns no key, the client is identified by its IP
   * address, or first by `keyHeader` if you have set that option.
   */
  request?: (request: Incoming, client: RequestClient, ...args: Args) => Fields | Promise<Fields>;
  /** Returns true for a request that passes without a check, such as a health probe. */
  skip?: (request: Incoming, ...args: Args) => boolean | Promise<boolean>;
  /**
   * Returns the IP address at the other end of the connection, which a Request does not have. Without this option,
   * setting `trustedProxies` declares that every request comes through your proxy. If the function returns no IP address,
   * the middleware throws, unless `trustedProxies` has `unix`.
   */
  peerAddress?: (request: Incoming, ...args: Args) => string | null | undefined;
  /** Returns the response to a denied request. It gets the rate limit headers, and the denial's status instead of 200. */
  handler?: (request: Incoming, denial: Denial, ...args: Args) => Response | Promise<Response>;
}

/**
 * Returns a handler that applies the limits, and then calls `handler` with the same arguments.
 *
 * It returns a copy of the handler's response. The rate limit headers replace the handler's headers of the same name,
 * unless the status is 429. In Node.js, the body of a request with a hold is a stream, so it has a `Content-Length` only
 * if the handler sets that header.
 */
export type Limiter<Incoming extends Request = Request, Args extends unknown[] = []> = <
  Own extends Incoming = Incoming,
  OwnArgs extends [...Args, ...unknown[]] = [...Args, ...unknown[]],
>(
  handler: (request: Own, ...args: OwnArgs) => Response | Promise<Response>,
) => (request: Own, ...args: OwnArgs) => Promise<Response>;

interface Call<Incoming, Args> {
  request: Incoming;
  args: Args;
}

// An application may load both the CommonJS and the ES module build, which share no variables.
const holdKey: unique symbol = Symbol.for("ringlimit.hold");

/**
 * Returns a request's hold, on which its handler can set the real `cost`. It is undefined if nothing is held. When the
 * middleware cancels a body, it waits up to 2 seconds for the stream's `cancel` function, which can still set the cost.
 */
export function holdOf(request: Request): Hold | undefined {
  return Reflect.get(request, holdKey) as Hold | undefined;
}

/** Returns middleware for handlers that take a Request and return a Response, as in Next.js and Hono. */
export function ringlimit<Incoming extends Request = Request, Args extends unknown[] = []>(
  client: Client,
  options: FetchOptions<Incoming, Args> = {},
): Limiter<Incoming, Args> {
  warnOfUnknownOptions(options, ["handler", "peerAddress"]);
  const writeDenial = functionOption("handler", options.handler);
  const peerOf = peerFunctionOf(options);
  const gate = new Gate(client, gateOptionsOf(options));
  // The routers of Next.js and Hono respect case, so /HEALTHZ must not get the exemption of /healthz.
  const lowercasePath = booleanOption("lowercasePath", options.lowercasePath) ?? false;
  const routing = { lowercasePath, semicolonEndsPath: false };

  async function refuse(admission: Admission, { request, args }: Call<Incoming, Args>): Promise<Response> {
    const denial = writeDenial && denialOf(admission);
    if (!denial) {
      const { status, headers, body } = admission;
      return new Response(request.method === "HEAD" ? null : body, { status, headers });
    }
    const response = withoutForbiddenBody(await writeDenial(request, denial, ...args));
    const head = headOf(response);
    const copy = responseOf(response.body, head.status === 200 ? { status: denial.status, headers: head.headers } : head);
    addHeaders(copy, denial.headers);
    return copy;
  }

  return (handler) =>
    async (request, ...ownArgs) => {
      const args = ownArgs as unknown[] as Args;
      const exchange = new FetchExchange(request, routing, peerOf({ request, args }), args);
      const admission = await gate.admit({ request, args }, exchange);
      if (admission.status !== undefined) {
        return refuse(admission, { request, args });
      }
      if (admission.hold) {
        Reflect.set(request, holdKey, admission.hold);
      }
      try {
        return await exchange.serve(() => handler(request, ...ownArgs), admission.headers);
      } finally {
        new Nesting(request, undefined).leave(admission.headers);
      }
    };
}

/** A connection that its client has reset has no address, and must not avoid the limits per IP address that way. */
function peerFunctionOf<Incoming extends Request, Args extends unknown[]>(
  options: FetchOptions<Incoming, Args>,
): (call: Call<Incoming, Args>) => string | undefined {
  const peerAddress = functionOption("peerAddress", options.peerAddress);
  const allowsSocket = listOption("trustedProxies", options.trustedProxies).includes("unix");
  if (!peerAddress) {
    return () => undefined;
  }
  return ({ request, args }) => {
    const text = peerAddress(request, ...args);
    const address = typeof text === "string" ? parseAddress(text) : undefined;
    if (address === undefined && (text || !allowsSocket)) {
      const advice = "return an IP address as a string, or add unix to trustedProxies for a Unix socket";
      throw invalid("peerAddress", `returned ${inspect(text)}; ${advice}`);
    }
    return address;
  };
}

function gateOptionsOf<Incoming extends Request, Args extends unknown[]>(
  options: FetchOptions<Incoming, Args>,
): MiddlewareOptions<Call<Incoming, Args>> {
  const fieldsOf = functionOption("request", options.request);
  const skips = functionOption("skip", options.skip);
  return {
    ...options,
    trustedProxies: options.peerAddress ? options.trustedProxies : proxiesWithoutPeer(options.trustedProxies),
    request: fieldsOf && (({ request, args }, client) => fieldsOf(request, client, ...args)),
    skip: skips && (({ request, args }) => skips(request, ...args)),
  };
}

/** Without the connection's address, only the application can say that a proxy exists, so the default trusts none. */
function proxiesWithoutPeer(option: unknown): string[] {
  const proxies = listOption("trustedProxies", option);
  return new TrustedProxies(proxies).empty ? [] : [...proxies, "unix"]; // a Unix socket has no address either
}
