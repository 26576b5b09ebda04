/** A response without its body. */
export interface ResponseHead {
  status: number;
  statusText?: string;
  headers: Headers;
}

const statusesWithoutBody = [204, 205, 304];

// On Node.js, Hono's Response accepts more than the standard does. Reading `body` or `statusText` of such a response throws,
// and leaves the response unusable. Passing the response to the constructor is safe.

/**
 * The exceptions are Response.error(), an upgrade to a WebSocket, no response, and a status or status text that the standard
 * does not allow. Those can come from `fetch` or from Hono.
 */
export function canBeCopied(response: Response | undefined): boolean {
  const status = response?.status ?? 0;
  if (status < 200 || status > 599) {
    return false;
  }
  try {
    Reflect.get(new Response(null, response), "statusText");
    return true;
  } catch {
    return false;
  }
}

/** Returns a copy without a body if the status allows none, as for Hono's `c.json({}, 204)`, and otherwise the response. */
export function withoutForbiddenBody(response: Response): Response {
  return statusesWithoutBody.includes(response.status) ? new Response(null, response) : response;
}

/** Call this before you read `body`, after which Bun and Hono no longer add the content type that they would send. */
export function headOf(response: Response): ResponseHead {
  return { status: response.status, headers: new Headers(response.headers), statusText: response.statusText };
}

export function responseOf(body: Response["body"], head: ResponseHead): Response {
  const response = new Response(body, head);
  // Hono's server sends the length of a complete body, and notices RESPONSE_ALREADY_SENT, only if it has had to create a
  // standard Response, as for this property.
  Reflect.get(response, "statusText");
  return response;
}

/** A denial keeps its own rate limit headers, which describe the limit that has denied the request. */
export function addHeaders({ status, headers }: Response, added: Record<string, string>): void {
  for (const [name, value] of Object.entries(added)) {
    if (status !== 429 || !headers.has(name)) {
      headers.set(name, value);
    }
  }
}
