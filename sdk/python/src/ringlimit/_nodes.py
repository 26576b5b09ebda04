"""The nodes of a cluster, and the order in which a client tries them."""

import random
import ssl
from collections.abc import Sequence
from typing import TypeVar
from urllib.parse import urlsplit

_DEFAULT_PORT = 7700

# A stopping node closes idle connections after its shutdown_delay, 7 seconds by default, and a request that crossed the
# close would be lost. Behind a sidecar, the connection may even outlive the node. So a connection that has been idle
# for this long is greeted again.
GREET_AFTER_SECONDS = 4

# Nodes close a connection after two idle minutes.
MAX_IDLE_SECONDS = 60

T = TypeVar("T")


class Node:
    def __init__(self, address: str, token: str | None, tls: ssl.SSLContext | None) -> None:
        default_scheme = "https" if tls else "http"
        url = urlsplit(address if "://" in address else f"{default_scheme}://{address}")
        if "@" in url.netloc:
            raise ValueError("an address must not contain credentials; pass the token separately")
        if url.scheme not in ("http", "https") or not url.hostname or url.path.strip("/") or url.query:
            raise ValueError(f"{address!r} is not the address of a node; write it like 10.0.0.1:7700")
        if tls and url.scheme == "http":
            raise ValueError(f"{address!r} does not use TLS, but tls is set")
        if url.scheme == "https" and not tls:
            tls = ssl.create_default_context()
        self.address = url.netloc
        self.host = url.hostname
        self.port = url.port or _DEFAULT_PORT
        self.tls = tls
        headers = f"Host: {url.netloc}\r\nContent-Type: application/json\r\n"
        if token:
            headers += f"Authorization: Bearer {token}\r\n"
        self._headers = headers.encode()
        self.probe = b"GET /livez HTTP/1.1\r\n%b\r\n" % self._headers
        self.greeting = b"GET /livez?greeting HTTP/1.1\r\n%b\r\n" % self._headers
        self.last_dial_seconds: float | None = None  # how long the last successful connection and greeting took
        self.last_greeting_seconds = 0.0
        self.unreachable = False  # the last call that needed a new connection got none
        self.rotation = 0  # grows with each connection that finds no node

    def has_time_to_greet(self, seconds: float) -> bool:
        """Report whether both a greeting and a call should fit into the given time."""
        return 2 * self.last_greeting_seconds <= seconds

    def rotate(self, addresses: list[T], rotation: int) -> list[T]:
        """Return the host's addresses in the order in which to try them.

        Read `rotation` before the lookup, because other calls may change it meanwhile.
        """
        start = rotation % len(addresses) if addresses else 0
        return addresses[start:] + addresses[:start]

    def request(self, path: bytes, body: bytes) -> bytes:
        return b"POST %b HTTP/1.1\r\n%bContent-Length: %d\r\n\r\n%b" % (path, self._headers, len(body), body)


class Nodes:
    """A client stays with one node until that node fails or begins to shut down, unless it knows a check's owner."""

    def __init__(self, addresses: Sequence[str], token: str | None, tls: ssl.SSLContext | None) -> None:
        if not addresses:
            raise ValueError("addresses is empty; list at least one node")
        # The list is replaced rather than changed, so threads can read it without a lock.
        self.order = [Node(address, token, tls) for address in addresses]
        self.shuffle()

    def shuffle(self) -> None:
        """Choose a random order, so that processes spread over the nodes."""
        self.order = random.SystemRandom().sample(self.order, len(self.order))

    def demote(self, node: Node) -> None:
        self.order = [other for other in self.order if other is not node] + [node]
