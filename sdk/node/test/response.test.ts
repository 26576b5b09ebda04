import assert from "node:assert/strict";
import { test } from "node:test";
import { parseResponse } from "../src/transport/response.js";

test("a response is complete only with its last byte", () => {
  for (const rest of [
    "Content-Length: 4\r\n\r\näbc",
    "Transfer-Encoding: chunked\r\n\r\n2\r\nä\r\n2\r\nbc\r\n0\r\n\r\n",
  ]) {
    const bytes = Buffer.from(`HTTP/1.1 200 OK\r\nConnection: close\r\n${rest}`);
    for (let length = 0; length < bytes.length; length++) {
      assert.equal(parseResponse(bytes.subarray(0, length)), undefined);
    }
    assert.deepEqual(parseResponse(bytes), { status: 200, body: "äbc", closes: true });
  }
});

test("a malformed response is an error", () => {
  for (const text of [
    "-ERR\r\n\r\n",
    "HTTP/1.1 200 OK\r\n\r\n",
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-5\r\n",
  ]) {
    assert.throws(() => parseResponse(Buffer.from(text)));
  }
});
