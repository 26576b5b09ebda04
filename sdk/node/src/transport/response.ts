export interface Response {
  status: number;
  body: string;
  /** The node closes the connection after this response. */
  closes: boolean;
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
  return { status: Number(status), body, closes: /\nconnection: *close\r/i.test(head) };
}

function parseBody(head: string, bytes: Buffer, start: number): string | undefined {
  const length = /\ncontent-length: *(\d+)\r/i.exec(head)?.[1];
  if (length !== undefined) {
    const end = start + Number(length);
    return bytes.length < end ? undefined : bytes.toString("utf8", start, end);
  }
  if (/\ntransfer-encoding: *chunked\r/i.test(head)) {
    return parseChunks(bytes, start);
  }
  throw new Error("the response has no length");
}

function parseChunks(bytes: Buffer, start: number): string | undefined {
  const chunks: Buffer[] = [];
  for (let offset = start; ;) {
    const lineEnd = bytes.indexOf("\r\n", offset);
    if (lineEnd < 0) {
      return undefined;
    }
    const size = Number.parseInt(bytes.toString("latin1", offset, lineEnd), 16);
    if (!(size >= 0)) {
      throw new Error("the response has an invalid chunk size");
    }
    if (size === 0) {
      return bytes.includes("\r\n\r\n", lineEnd) ? Buffer.concat(chunks).toString() : undefined;
    }
    const dataStart = lineEnd + 2;
    chunks.push(bytes.subarray(dataStart, dataStart + size));
    offset = dataStart + size + 2;
  }
}
