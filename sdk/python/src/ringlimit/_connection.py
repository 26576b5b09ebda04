"""A blocking connection to a node."""

import os
import selectors
import socket
from collections.abc import Callable
from contextlib import suppress
from ssl import SSLContext
from typing import Any

from . import _clock
from ._errors import DeadlineError, LostError
from ._http import Response, ResponseParser
from ._nodes import GREET_AFTER_SECONDS, MAX_IDLE_SECONDS, Node
from ._shortage import connect_error, main_error
from ._tls import TlsSession

# Returns when the selector's socket is ready, or raises TimeoutError.
Wait = Callable[[selectors.BaseSelector], None]

_READ_BYTES = 16384


def new_selector() -> selectors.BaseSelector:
    """Look the class up each time, because eventlet may replace it after this module is imported."""
    # select cannot watch high file descriptors, but Windows and eventlet have no poll.
    return getattr(selectors, "PollSelector", selectors.SelectSelector)()


def wait_for(selector: selectors.BaseSelector, seconds: float) -> None:
    # Look a second time, because a busy gevent process can report a timeout although the socket is ready.
    if not selector.select(max(seconds, 0)) and not selector.select(0):
        raise TimeoutError


class Connection:
    def __init__(self, node: Node, wait: Wait) -> None:
        try:
            self._socket = _connect(node, wait)
            self._selector = new_selector()
            self._selector.register(self._socket, selectors.EVENT_READ)
            self._tls = self._start_tls(node, node.tls, wait) if node.tls else None
        except OSError as error:
            raise connect_error(node.host, error) from error
        self._socket_class = socket.socket
        self._last_used = _clock.now()

    def is_usable(self) -> bool:
        """An idle connection is readable only if the node has closed it."""
        if self._socket_class is not socket.socket:
            return False  # it is older than a patch by gevent or eventlet, and would block all green threads
        return _clock.now() - self._last_used < MAX_IDLE_SECONDS and not self._selector.select(0)

    def needs_greeting(self) -> bool:
        return _clock.now() - self._last_used >= GREET_AFTER_SECONDS

    def round_trip(self, request: bytes, wait: Wait) -> Response:
        try:
            self._write(self._tls.encrypt(request) if self._tls else request, wait)
            response = self._read(wait)
        except TimeoutError as error:
            raise DeadlineError from error
        except (OSError, ValueError) as error:
            raise LostError(f"the response was lost: {error}") from error
        self._last_used = _clock.now()
        return response

    def close(self) -> None:
        self._socket.close()

    def _start_tls(self, node: Node, context: SSLContext, wait: Wait) -> TlsSession:
        try:
            session = TlsSession(context, node.host)
            received = b""
            while True:
                reply, complete = session.continue_handshake(received)
                self._write(reply, wait)
                if complete:
                    return session
                received = self._receive(wait)
        except BaseException:
            self.close()
            raise

    def _write(self, data: bytes, wait: Wait) -> None:
        while data:
            try:
                sent = self._socket.send(data)
                data = data[sent:]
            except BlockingIOError:
                _wait_for_event(self._socket, selectors.EVENT_WRITE, wait)

    def _read(self, wait: Wait) -> Response:
        parser = ResponseParser()
        while True:
            data = self._receive(wait)
            if response := parser.feed(self._tls.decrypt(data) if self._tls else data):
                return response

    def _receive(self, wait: Wait) -> bytes:
        while True:
            wait(self._selector)
            try:
                data = self._socket.recv(_READ_BYTES)
            except BlockingIOError:
                continue
            if not data:
                raise ConnectionError("the node closed the connection")
            return data


def _connect(node: Node, wait: Wait) -> socket.socket:
    """Unlike socket.create_connection, leave the waiting to the caller, which probes a node that is slow."""
    errors: list[OSError] = []
    rotation = node.rotation
    for family, address in node.rotate(_resolve(node), rotation):
        try:
            return _open(family, address, wait)
        except OSError as error:
            errors.append(error)
    raise main_error(errors)


def _resolve(node: Node) -> list[tuple[int, Any]]:
    """Skip the lookup of an IPv4 address. Under gevent, a lookup lets busy requests run and use up the deadline."""
    with suppress(OSError):
        socket.inet_pton(socket.AF_INET, node.host)
        return [(socket.AF_INET, (node.host, node.port))]
    found = socket.getaddrinfo(node.host, node.port, 0, socket.SOCK_STREAM)
    return [(family, address) for family, _, _, _, address in found]


def _open(family: int, address: Any, wait: Wait) -> socket.socket:
    plain = socket.socket(family, socket.SOCK_STREAM)
    try:
        plain.setblocking(False)  # a socket with a timeout would need three more system calls for each request
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(BlockingIOError):
            plain.connect(address)
        _wait_for_event(plain, selectors.EVENT_WRITE, wait)
        if code := plain.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, os.strerror(code))
    except BaseException:
        plain.close()
        raise
    return plain


def _wait_for_event(connection: socket.socket, event: int, wait: Wait) -> None:
    with new_selector() as selector:
        selector.register(connection, event)
        wait(selector)
