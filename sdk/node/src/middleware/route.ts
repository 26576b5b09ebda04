import { invalid } from "../errors.js";

/** How an application's router reads a path. */
export interface Routing {
  lowercasePath: boolean;
  semicolonEndsPath: boolean;
}

const schemeAndHost = /^[a-z][a-z\d+.-]*:\/\/[^/\\?#]*(?=\/|$)/i;

/**
 * Returns the route of a request. It keeps only the path, as routers do, also of a target such as
 * http://host/path#fragment. The path stays percent-encoded, because the node decodes it.
 */
export function routeOf(method: string, target: string, { lowercasePath, semicolonEndsPath }: Routing): string {
  const pathAndQuery = target.replace(schemeAndHost, "") || "/";
  const isAboutServer = method === "OPTIONS" && target === "*";
  if (!pathAndQuery.startsWith("/") && !isAboutServer) {
    // Some routers read * as the path /, and both *login and http://host?/login as the path /login.
    throw invalid("route", "has no path that begins with /");
  }
  const path = pathAndQuery.replace(semicolonEndsPath ? /[?#;].*/s : /[?#].*/s, "");
  return `${method} ${lowercasePath ? lowercase(path) : path}`;
}

function lowercase(path: string): string {
  return path.toLowerCase().replace(/(?:%[\da-f]{2})+/g, lowercaseEscapes);
}

/** A router may decode %41 to A, and then match it with a. */
function lowercaseEscapes(escapes: string): string {
  const text = Buffer.from(escapes.replaceAll("%", ""), "hex").toString();
  const lowercased = text.toLowerCase();
  return lowercased === text ? escapes : Buffer.from(lowercased).toString("hex").replace(/../g, "%$&");
}
