// Limits each user in a Next.js route handler. Save it as app/api/hello/route.js.
// A route handler cannot see its client's IP address, so limit anonymous requests in your gateway.
import { Client, DeniedError } from "ringlimit";

export const runtime = "nodejs"; // the Edge runtime has no sockets

const client = new Client({ addresses: (process.env.RINGLIMIT_ADDRESSES ?? "127.0.0.1:7700").split(",") });

// Every response needs these headers. Otherwise a browser would hide a 429 from your page.
const cors = {
  "Access-Control-Allow-Origin": "https://app.example.com",
  "Access-Control-Allow-Headers": "Authorization",
  "Access-Control-Expose-Headers": "Retry-After",
};

export function OPTIONS() {
  return new Response(null, { status: 204, headers: cors });
}

export async function GET(request) {
  const user = authenticate(request);
  if (!user) {
    return new Response("Unauthorized\n", { status: 401, headers: cors });
  }
  try {
    // withHold also applies delays and concurrency limits. If your rules have neither, check() saves a round trip.
    return await client.withHold({ key: user, route: "GET /api/hello", estimate: 1 }, () => {
      return new Response("Hello\n", { headers: cors });
    });
  } catch (error) {
    if (error instanceof DeniedError) {
      return refusal(error.decision);
    }
    throw error;
  }
}

function refusal({ reason, retryAfterMs }) {
  const headers = new Headers(cors);
  if (retryAfterMs) {
    headers.set("Retry-After", String(Math.ceil(retryAfterMs / 1000)));
  }
  if (reason === "unavailable") {
    return new Response("Service Unavailable\n", { status: 503, headers });
  }
  return new Response("Too Many Requests\n", { status: 429, headers });
}

// Replace this function with your own authentication.
function authenticate(request) {
  return request.headers.get("Authorization") === "Bearer example" ? "alice" : undefined;
}
