"""A server that fails in ways that a real node cannot be made to fail on demand."""

import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from cluster import free_address

Request = dict[str, Any]
Reply = tuple[int, object] | None  # None closes the connection without a response

UNAVAILABLE = {"status": 503, "detail": "the node is joining"}
OVERLOADED = {"status": 503, "detail": "the node is overloaded; the check was not counted", "overloaded": True}


def allow_all(request: Request) -> Reply:
    return 200, {"verdicts": [{"allowed": True} for _ in request["checks"]]}


def one_by_one(answer: Callable[[Request], Reply]) -> Callable[[Request], Reply]:
    """Answer each call of a batch of reserves, settles or waiters as if it had come alone."""

    def result(call: Request) -> object:
        status, body = answer(call) or (503, UNAVAILABLE)
        return body if status == 200 else {"error": body}

    def answer_batch(request: Request) -> Reply:
        calls = request.get("reserves") or request.get("settles") or request.get("waiters")
        return (200, {"results": list(map(result, calls))}) if calls else answer(request)

    return answer_batch


def refuse(field: str, words: str = "unknown field") -> Callable[[Request], Reply]:
    """Answer as a node that does not know the field, and allow every request without the field."""
    refusal = {"status": 400, "field": field, "detail": f"{field}: {words}"}
    allowed = {"allowed": True, "rule": "daily", "response": {"headers": {}}}

    def answer(request: Request) -> Reply:
        is_refused = f'"{field}":' in json.dumps(request)
        if "checks" in request:
            return 200, {"verdicts": [{"error": refusal} if is_refused else allowed for _ in request["checks"]]}
        return (400, refusal) if is_refused else (200, allowed)

    return answer


@contextmanager
def fake_node(
    answer: Callable[[Request], Reply], *, alive: bool = False, headers: bytes = b""
) -> Iterator[tuple[str, list[Request]]]:
    """Yield the server's address and the list of the requests that it has received.

    The server passes probes only if alive is set. It adds the headers to each answer.
    """
    requests: list[Request] = []

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            status = 200 if alive or self.path == "/livez?greeting" else 502
            self.wfile.write(b"HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n" % status)

        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            requests.append(request)
            reply = answer(request)
            self.close_connection = reply is None
            if reply:
                body = json.dumps(reply[1]).encode()
                head = b"HTTP/1.1 %d X\r\n%bContent-Length: %d\r\n\r\n" % (reply[0], headers, len(body))
                self.wfile.write(head + body)

    address = free_address()
    host, port = address.split(":")
    with ThreadingHTTPServer((host, int(port)), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            yield address, requests
        finally:
            server.shutdown()
