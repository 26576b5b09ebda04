export interface Response {
  status: number;
  body: string;
  /** The other side closes the connection after this response. */
  closes: boolean;
  /** Set if the node is shutting down. Behind a proxy, the connection may stay open. */
  draining?: true;
  /** The Date header. */
  date?: string;
  /** Set if the node has shed the call, or a part of it. */
  overloaded?: true;
}

const maxResponseBytes = 64 * 1024 * 1024;

/** Parses an HTTP/1.1 response. It returns undefined if more bytes are needed, and throws if the bytes are invalid. */
export function parseResponse(bytes: Buffer): Response | undefined {
  if (bytes.length > maxResponseBytes) {
    throw new Error("the response is too large");
  }
  const text = bytes.toString("latin1"); // one character per byte; searching a string is cheaper than a Buffer
  const headEnd = text.indexOf("\r\n\r\n");
  if (headEnd < 0) {
    return undefined;
  }
  const head = text.slice(0, headEnd + 2);
  const status = /^HTTP\/1\.1 (\d{3})/.exec(head)?.[1];
  if (status === undefined) {
    throw new Error("the response is not HTTP/1.1; check the port, and whether the node requires TLS");
  }
  const body = parseBody(head, bytes, headEnd + 4);
  if (body === undefined) {
    return undefined;
  }
  const closes = /\nconnection: *close\r/i.test(head);
  const response: Response = { status: Number(status), body, closes };
  if (/\nringlimit-draining: *1\r/i.test(head)) {
    response.draining = true;
  }
  const date = /\ndate: *([^\r]+)/i.exec(head)?.[1];
  if (date !== undefined) {
    response.date = date;
  }
  return /\nringlimit-overloaded: *1\r/i.test(head) ? { ...response, overloaded: true } : response;
}

function parseBody(head: string, bytes: Buffer, start: number): string | undefined {
  if (/\ntransfer-encoding: *chunked\r/i.test(head)) {
    return parseChunks(bytes, start);
  }
  const length = /\ncontent-length: *(\d+)\r/i.exec(head)?.[1];
  if (length === undefined) {
    throw new Error("the response has no length");
  }
  const end = start + Number(length);
  if (bytes.length < end) {
    return undefined;
  }
  refuseExtraBytes(bytes, end);
  return bytes.toString("utf8", start, end);
}

function parseChunks(bytes: Buffer, start: number): string | undefined {
  const chunks: Buffer[] = [];
  for (let offset = start; ;) {
    const lineEnd = bytes.indexOf("\r\n", offset);
    if (lineEnd < 0) {
      return undefined;
    }
    const size = parseChunkSize(bytes.toString("latin1", offset, lineEnd));
    if (size === 0) {
      const trailerEnd = bytes.indexOf("\r\n\r\n", lineEnd);
      if (trailerEnd < 0) {
        return undefined;
      }
      refuseExtraBytes(bytes, trailerEnd + 4);
      return Buffer.concat(chunks).toString();
    }
    const dataStart = lineEnd + 2;
    const dataEnd = dataStart + size;
    offset = dataEnd + 2;
    if (bytes.length < offset) {
      return undefined;
    }
    if (bytes.toString("latin1", dataEnd, offset) !== "\r\n") {
      throw new Error("the response has a chunk that is longer than its size");
    }
    chunks.push(bytes.subarray(dataStart, dataEnd));
  }
}

function parseChunkSize(line: string): number {
  const digits = /^([\da-f]{1,8})(?:;|$)/i.exec(line)?.[1];
  if (digits === undefined) {
    throw new Error("the response has an invalid chunk size");
  }
  return Number.parseInt(digits, 16);
}

/** After extra bytes, it is not clear where the next response on the connection begins. */
function refuseExtraBytes(bytes: Buffer, end: number): void {
  if (bytes.length > end) {
    throw new Error("the response is longer than it declares");
  }
}
