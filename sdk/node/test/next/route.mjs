// The routes that test/support/streaming.ts expects, in Next.js.
import { redirect } from "next/navigation";
import { Client } from "ringlimit";
import { holdOf, ringlimit } from "ringlimit/fetch";

const client = new Client({ addresses: process.env.RINGLIMIT_ADDRESSES ?? "127.0.0.1:7700", timeoutMs: 60_000 });
const limit = ringlimit(client, { trustedProxies: ["private"] });

export const GET = limit(async (request, { params }) => {
  const { action } = await params;
  switch (action) {
    case "answer":
      return new Response(answer(holdOf(request), Number(request.nextUrl.searchParams.get("words"))));
    case "redirect":
      return Response.redirect("https://example.com/");
    case "thrown-redirect":
      return redirect("https://example.com/");
    default:
      throw new Error("the handler has failed, as the test expects");
  }
});

function answer(hold, words) {
  let sent = 0;
  return new ReadableStream({
    async pull(stream) {
      await new Promise((resolve) => setTimeout(resolve, 20));
      stream.enqueue(new TextEncoder().encode("word "));
      hold.cost = ++sent;
      if (sent === words) {
        stream.close();
      }
    },
    cancel() {
      hold.cost = 77;
    },
  });
}
