"""One address for all nodes, each of which has a sidecar."""

import itertools
import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from blocking import Connect
from cluster import free_address


class Pod:
    """A node behind its sidecar. A dead node's sidecar closes connections, hangs, or answers 503."""

    def __init__(self) -> None:
        self.state = "serves"
        self.checks = 0


@contextmanager
def run_service(pods: list[Pod]) -> Iterator[str]:
    """Send each connection to the next pod."""
    turns = itertools.cycle(pods)

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def setup(self) -> None:
            super().setup()
            self.pod = next(turns)

        def do_GET(self) -> None:
            self.respond(b"")

        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["Content-Length"]))
            self.pod.checks += 1
            self.respond(json.dumps({"verdicts": [{"allowed": True}]}).encode())

        def respond(self, body: bytes) -> None:
            if self.pod.state == "closes":
                self.close_connection = True
            elif self.pod.state == "answers 503":
                self.wfile.write(b"HTTP/1.1 503 X\r\nContent-Length: 0\r\n\r\n")
            elif self.pod.state != "hangs":
                header = b"Ringlimit-Draining: 1\r\n" if self.pod.state == "drains" else b""
                self.wfile.write(b"HTTP/1.1 200 X\r\n%bContent-Length: %d\r\n\r\n%b" % (header, len(body), body))

    address = free_address()
    host, port = address.split(":")
    with ThreadingHTTPServer((host, int(port)), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            yield address
        finally:
            server.shutdown()


@pytest.mark.parametrize("failure", ["closes", "hangs", "answers 503"])
def test_a_dead_node_fails_only_the_check_in_flight(connect: Connect, failure: str) -> None:
    dying, live = Pod(), Pod()
    with run_service([dying, dying, dying, live]) as address:
        client = connect([address], deadline=4)
        assert client.check("a").allowed
        dying.state = failure
        assert client.check("a").error
        assert live.checks == 0, "a check that may have been counted was sent again"
        assert client.check("a").allowed
        assert (dying.checks, live.checks) == (2, 1)


def test_a_rollout_fails_no_check(connect: Connect) -> None:
    stopping, live = Pod(), Pod()
    with run_service([stopping, stopping, live]) as address:  # the Service is slow to drop the pod
        client = connect([address])
        for state in ["serves", "drains", "answers 503"]:
            stopping.state = state
            assert client.check("a").allowed
        assert (stopping.checks, live.checks) == (2, 1)


def test_the_only_node_decides_checks_while_it_drains(connect: Connect) -> None:
    pod = Pod()
    pod.state = "drains"
    with run_service([pod]) as address:
        assert connect([address]).check("a").allowed
