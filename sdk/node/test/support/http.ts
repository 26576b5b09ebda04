import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";

export interface Answer {
  status: number | undefined;
  headers: http.IncomingHttpHeaders;
  body: string;
}

/** Unlike fetch, it sends the target and repeated headers as they are. */
export async function get(address: string, path: string, headers: http.OutgoingHttpHeaders = {}): Promise<Answer> {
  const [response] = (await once(http.get(`http://${address}`, { path, headers }), "response")) as [
    http.IncomingMessage,
  ];
  return { status: response.statusCode, headers: response.headers, body: await text(response) };
}
