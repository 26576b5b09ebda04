"""A node of version 0.7.0, which refuses the field shadow and has no default algorithm."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import httpx
from cluster import free_address
from fake_node import Request


class OldNode:
    """Refuses what that version refuses, and passes everything else to a real node."""

    def __init__(self, real: httpx.Client) -> None:
        self.address = free_address()
        self.upgraded = False
        self.requests: list[Request] = []
        self._real = real

    def answer(self, path: str, request: Request) -> tuple[int, object]:
        self.requests.append(request)
        if path == "/v1/checks":
            return 200, {"verdicts": [self._verdict(check) for check in request["checks"]]}
        if refusal := self._refusal(request):
            return 400, refusal
        response = self._real.post(path, json=request)
        return response.status_code, response.json()

    def _verdict(self, check: Request) -> Any:
        if refusal := self._refusal(check):
            return {"error": refusal}
        return self._real.post("/v1/checks", json={"checks": [check]}).json()["verdicts"][0]

    def _refusal(self, request: Request) -> Request | None:
        if self.upgraded or "limit" not in request:
            return None
        if "shadow" in request["limit"]:
            return {"status": 400, "field": "limit.shadow", "detail": "limit.shadow: unknown field"}
        if "algorithm" not in request["limit"]:
            return {"status": 400, "field": "limit.algorithm", "detail": "limit.algorithm: is missing"}
        return None


@contextmanager
def run_old_node(real_address: str) -> Iterator[OldNode]:
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            self._reply(200, {})

        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self._reply(*node.answer(self.path, request))

        def _reply(self, status: int, document: object) -> None:
            body = json.dumps(document).encode()
            self.wfile.write(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%b" % (status, len(body), body))

    with httpx.Client(base_url=f"http://{real_address}", trust_env=False, timeout=60) as real:
        node = OldNode(real)
        host, port = node.address.split(":")
        with ThreadingHTTPServer((host, int(port)), Handler) as server:
            threading.Thread(target=server.serve_forever, args=[0.01]).start()
            try:
                yield node
            finally:
                server.shutdown()
