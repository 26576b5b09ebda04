"""One address for all nodes, each of which has a sidecar."""

import itertools
import json
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from blocking import Connect
from cluster import free_address

from ringlimit import UnavailableError


class Pod:
    """A node behind its sidecar. A dead node's sidecar closes connections, hangs, or answers 503."""

    def __init__(self) -> None:
        self.state = "serves"
        self.checks = 0
        self.greetings = 0
        self.delay = 0.0


@contextmanager
def run_service(pods: list[Pod], address: str = "") -> Iterator[str]:
    """Send each connection to the next pod. Probes go to the first pod, so that they do not change the order."""
    turns = itertools.cycle(pods)

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        pod = pods[0]
        is_routed = False

        def route(self) -> None:
            if not self.is_routed:
                self.pod, self.is_routed = next(turns), True

        def handle(self) -> None:
            with suppress(ConnectionError):  # the client may give up on a slow pod
                super().handle()

        def do_GET(self) -> None:
            if self.path == "/livez?greeting":
                self.route()
                self.pod.greetings += 1
            self.respond(b"")

        def do_POST(self) -> None:
            self.route()
            self.rfile.read(int(self.headers["Content-Length"]))
            self.pod.checks += 1
            self.respond(json.dumps({"verdicts": [{"allowed": True}]}).encode())

        def respond(self, body: bytes) -> None:
            if self.pod.state == "closes":
                self.close_connection = True
            elif self.pod.state == "answers 503":
                self.wfile.write(b"HTTP/1.1 503 X\r\nContent-Length: 0\r\n\r\n")
            elif self.pod.state != "hangs":
                time.sleep(self.pod.delay)
                header = b"" if self.pod.state == "serves" else b"Ringlimit-Draining: 1\r\n"
                if self.pod.state == "drains and closes":
                    header += b"Connection: close\r\n"
                    self.close_connection = True
                self.wfile.write(b"HTTP/1.1 200 X\r\n%bContent-Length: %d\r\n\r\n%b" % (header, len(body), body))

    address = address or free_address()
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


@pytest.mark.parametrize("state", ["drains", "drains and closes"])
def test_the_only_node_decides_checks_while_it_drains(connect: Connect, state: str) -> None:
    pod = Pod()
    pod.state = state
    with run_service([pod]) as address:
        assert connect([address]).check("a").allowed


@pytest.mark.parametrize("state", ["drains", "drains and closes"])
def test_the_greeting_of_a_draining_node_leads_no_check_to_a_dead_node(connect: Connect, state: str) -> None:
    stopping, dead = Pod(), Pod()
    stopping.state, dead.state = state, "answers 503"
    with run_service([stopping, dead, Pod()]) as address:
        assert connect([address]).check("a").allowed
        assert dead.checks == 0


def test_a_connection_that_is_much_slower_than_the_last_one_is_still_used(connect: Connect) -> None:
    pod = Pod()
    with run_service([pod]) as address:
        client = connect([address], deadline=4)
        pod.state = "drains"  # so that the connection is not kept
        assert client.check("a").allowed
        pod.delay = 0.6
        assert client.check("a").allowed


@pytest.mark.parametrize("count", [1, 2])
def test_slow_greetings_do_not_keep_the_pool_empty(connect: Connect, count: int) -> None:
    pod = Pod()
    pod.delay = 0.6
    with run_service([pod]) as first, run_service([pod]) as second:
        client = connect([first, second][:count], deadline=1)
        for _ in range(count):
            assert isinstance(client.check("a").error, UnavailableError)
        assert pod.checks == 0
        assert client.check("a").allowed


def test_an_idle_connection_is_not_greeted_if_time_is_short(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in ["_connection", "_async_transport"]:
        monkeypatch.setattr(f"ringlimit.{module}.GREET_AFTER_SECONDS", 0)
    pod = Pod()
    pod.delay = 0.6
    with run_service([pod]) as address:
        client = connect([address], deadline=1)
        assert isinstance(client.check("a").error, UnavailableError)
        assert client.check("a").allowed
        assert (pod.greetings, pod.checks) == (1, 1)


def test_an_idle_connection_is_greeted_again(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in ["_connection", "_async_transport"]:
        monkeypatch.setattr(f"ringlimit.{module}.GREET_AFTER_SECONDS", 0)
    first, second = Pod(), Pod()
    with run_service([first, second]) as address:
        client = connect([address])
        for state in ["serves", "serves", "answers 503"]:
            first.state = state
            assert client.check("a").allowed
        assert (first.greetings, first.checks, second.checks) == (3, 2, 1)


def test_a_redial_tries_the_next_address_of_a_name(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    dead, live = Pod(), Pod()
    dead.state = "answers 503"
    port = int(free_address().split(":")[1])
    found = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", (host, port)) for host in ["127.0.0.1", "127.0.0.2"]]
    with run_service([dead], f"127.0.0.1:{port}"), run_service([live], f"127.0.0.2:{port}"):
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_: found)
        assert connect([f"localhost:{port}"]).check("a").allowed
        assert live.checks == 1
