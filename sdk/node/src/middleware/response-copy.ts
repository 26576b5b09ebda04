/** A response without its body. */
export interface ResponseHead {
  status: number;
  statusText?: string;
  headers: Headers;
}

/** Call this before you read `body`, after which Bun and Hono no longer add the content type that they would send. */
export function headOf(response: Response): ResponseHead {
  const head = { status: response.status, headers: new Headers(response.headers) };
  try {
    return { ...head, statusText: response.statusText };
  } catch {
    return head; // Hono accepts a body with a status such as 204, and throws only here
  }
}

export function responseOf(body: Response["body"], head: ResponseHead): Response {
  const response = new Response(body, head);
  // Hono's server sends the length of a complete body only if it has had to create a standard Response, as for this property.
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
