"""Blocking connections to the nodes."""

import selectors
import socket
import ssl
import time
from collections import deque
from typing import TypeVar

from ._errors import DeadlineError, Error, LostError, UnavailableError
from ._exchange import Exchange, Failover, is_node_failure, read_response
from ._http import Response, ResponseParser
from ._nodes import MAX_IDLE_SECONDS, Node, Nodes

T = TypeVar("T")

# select cannot watch high file descriptors, but Windows has no poll.
Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)

# The size of the largest TLS record. A smaller read could leave data in the TLS layer, where a selector cannot see it.
_READ_BYTES = 16384


class _Connection:
    def __init__(self, node: Node, timeout: float) -> None:
        try:
            self._socket = socket.create_connection((node.host, node.port), timeout)
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if node.tls:
                self._socket = node.tls.wrap_socket(self._socket, server_hostname=node.host)
        except OSError as error:
            raise UnavailableError(f"cannot connect: {error}") from error
        # A socket with a timeout would need three more system calls for each request.
        self._socket.setblocking(False)
        self._selector = Selector()
        self._selector.register(self._socket, selectors.EVENT_READ)
        self._last_used = time.monotonic()

    def is_usable(self) -> bool:
        """An idle connection is readable only if the node has closed it."""
        return time.monotonic() - self._last_used < MAX_IDLE_SECONDS and not self._selector.select(0)

    def round_trip(self, request: bytes, deadline: float) -> Response:
        try:
            self._write(request, deadline)
            response = self._read(deadline)
        except TimeoutError as error:
            raise DeadlineError from error
        except (OSError, ValueError) as error:
            raise LostError(f"the response was lost: {error}") from error
        self._last_used = time.monotonic()
        return response

    def close(self) -> None:
        self._socket.close()

    def _write(self, data: bytes, deadline: float) -> None:
        while data:
            try:
                sent = self._socket.send(data)
                data = data[sent:]
            except (BlockingIOError, ssl.SSLWantWriteError):
                self._wait_until_writable(deadline)
            except ssl.SSLWantReadError:
                _wait(self._selector, deadline)

    def _read(self, deadline: float) -> Response:
        parser = ResponseParser()
        while True:
            _wait(self._selector, deadline)
            try:
                data = self._socket.recv(_READ_BYTES)
            except (BlockingIOError, ssl.SSLWantReadError):
                continue
            if not data:
                raise ConnectionError("the node closed the connection")
            if response := parser.feed(data):
                return response

    def _wait_until_writable(self, deadline: float) -> None:
        with Selector() as selector:
            selector.register(self._socket, selectors.EVENT_WRITE)
            _wait(selector, deadline)


def _wait(selector: selectors.BaseSelector, deadline: float) -> None:
    time_left = deadline - time.monotonic()
    if time_left <= 0 or not selector.select(time_left):
        raise TimeoutError


class Transport:
    """A pool of connections. It relies on the atomic operations of deque, so a fork cannot inherit a held lock."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._idle: dict[Node, deque[_Connection]] = {node: deque() for node in nodes.order}

    def send(self, exchange: Exchange[T], deadline: float) -> T:
        failover = Failover(self._nodes, exchange.repeatable, deadline)
        while True:
            node, connect_timeout = failover.next_attempt()
            try:
                request = node.request(exchange.path, exchange.body)
                return read_response(exchange, self._round_trip(node, request, connect_timeout, deadline))
            except Error as error:
                if not is_node_failure(error):
                    raise
                self._close_idle(node)
                failover.failed(node, error)

    def close(self) -> None:
        for node in self._idle:
            self._close_idle(node)

    def _round_trip(self, node: Node, request: bytes, connect_timeout: float, deadline: float) -> Response:
        connection = self._take_usable(node) or _Connection(node, connect_timeout)
        try:
            response = connection.round_trip(request, deadline)
        except BaseException:
            connection.close()
            raise
        if response.closes:  # the node is shutting down
            connection.close()
            self._nodes.demote(node)
            self._close_idle(node)
        else:
            self._idle[node].append(connection)
        return response

    def _take_usable(self, node: Node) -> _Connection | None:
        while connection := self._take_idle(node):
            if connection.is_usable():
                return connection
            connection.close()
        return None

    def _take_idle(self, node: Node) -> _Connection | None:
        try:
            return self._idle[node].pop()
        except IndexError:
            return None

    def _close_idle(self, node: Node) -> None:
        while connection := self._take_idle(node):
            connection.close()
