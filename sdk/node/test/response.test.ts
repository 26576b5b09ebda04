import assert from "node:assert/strict";
import { test } from "node:test";
import { parseResponse, type Response } from "../src/transport/response.js";
import { type Random, randomText, seededRandom } from "./support/random.js";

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
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1z\r\n",
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nabc0\r\n\r\n",
    "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nab",
  ]) {
    assert.throws(() => parseResponse(Buffer.from(text)));
  }
});

const pieces = ["\r\n", "\r\n\r\n", "0", "f", "-", ";", "ä", "😀", "\nConnection: close\r", "\nContent-Length: 1\r"];

function encodeChunks(random: Random, body: Buffer): Buffer[] {
  const parts: Buffer[] = [];
  for (let offset = 0; offset < body.length; ) {
    const chunk = body.subarray(offset, offset + 1 + random(30));
    const extension = randomText(random, [";name=value"], 1);
    parts.push(Buffer.from(`${chunk.length.toString(16)}${extension}\r\n`), chunk, Buffer.from("\r\n"));
    offset += chunk.length;
  }
  const trailer = randomText(random, ["Name: value\r\n"], 2);
  return [...parts, Buffer.from(`0\r\n${trailer}\r\n`)];
}

function randomResponse(random: Random): { bytes: Buffer; expected: Response } {
  const expected = { status: 200 + random(400), body: randomText(random, pieces, 12), closes: random(2) === 0 };
  const body = Buffer.from(expected.body);
  const chunked = random(2) === 0;
  const headers = ["X-Content-Length: 3", expected.closes ? "Connection: close" : "X-Connection: close"];
  headers.splice(random(3), 0, chunked ? "Transfer-Encoding: chunked" : `Content-Length: ${body.length}`);
  const lines = headers.map((header) => (random(2) === 0 ? header : header.toLowerCase()));
  const head = Buffer.from([`HTTP/1.1 ${expected.status} Reason`, ...lines, "", ""].join("\r\n"));
  return { bytes: Buffer.concat([head, ...(chunked ? encodeChunks(random, body) : [body])]), expected };
}

test("a random response is parsed at its last byte, and only then", () => {
  const random = seededRandom(1);
  for (let i = 0; i < 500; i++) {
    const { bytes, expected } = randomResponse(random);
    for (let length = 0; length < bytes.length; length++) {
      assert.equal(parseResponse(bytes.subarray(0, length)), undefined);
    }
    assert.deepEqual(parseResponse(bytes), expected);
    assert.throws(() => parseResponse(Buffer.concat([bytes, bytes])), /longer than it declares/);
  }
});

test("a damaged response causes only the parser's own errors, and is never complete before its last byte", () => {
  const random = seededRandom(2);
  const seen = { incomplete: 0, complete: 0, refused: 0 };
  for (let i = 0; i < 5000; i++) {
    const { bytes } = randomResponse(random);
    const at = random(bytes.length);
    const damage = Buffer.from(randomText(random, pieces, 2));
    const damaged = Buffer.concat([bytes.subarray(0, at), damage, bytes.subarray(at + random(4))]);
    let response: Response | undefined;
    try {
      response = parseResponse(damaged);
    } catch (error) {
      assert.match(String(error), /^Error: the response /);
      seen.refused++;
      continue;
    }
    if (response) {
      assert.equal(parseResponse(damaged.subarray(0, -1)), undefined);
    }
    seen[response ? "complete" : "incomplete"]++;
  }
  assert.ok(Math.min(...Object.values(seen)) > 100, JSON.stringify(seen));
});
