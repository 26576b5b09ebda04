// Limits each user in a Next.js route handler. Save it as app/api/hello/route.js.
import { Client } from "ringlimit";
import { ringlimit } from "ringlimit/fetch";

export const runtime = "nodejs"; // the Edge runtime has no sockets

const client = new Client({ addresses: (process.env.RINGLIMIT_ADDRESSES ?? "127.0.0.1:7700").split(",") });
const limit = ringlimit(client, {
  request: (request) => ({ key: authenticate(request) }),
  trustedProxies: ["private"], // only if every request comes through your load balancer
});

// The body may be a stream. The request then keeps its slot until the stream ends.
const hello = limit(() => new Response("Hello\n"));

export async function GET(request, context) {
  const response = authenticate(request) ? await hello(request, context) : new Response(null, { status: 401 });
  return withCors(response);
}

export function OPTIONS() {
  return withCors(new Response(null, { status: 204 }));
}

// Every response needs these headers. Otherwise a browser would hide a 429 from your page.
function withCors(response) {
  response.headers.set("Access-Control-Allow-Origin", "https://app.example.com");
  response.headers.set("Access-Control-Allow-Headers", "Authorization");
  response.headers.set("Access-Control-Expose-Headers", "Retry-After");
  return response;
}

// Replace this function with your own authentication.
function authenticate(request) {
  return request.headers.get("Authorization") === "Bearer example" ? "alice" : undefined;
}
