"""Connections to the nodes for one asyncio event loop."""

import asyncio
import selectors
import socket
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from typing import TypeVar, cast

from . import _clock
from ._connection import new_selector
from ._dialing import Dialing
from ._errors import DeadlineError, Error, LostError, UnavailableError
from ._exchange import Exchange, read_response
from ._failover import PROBE_POLL_SECONDS, Failover, is_node_failure
from ._http import Response, ResponseParser
from ._loop_clock import LoopClock
from ._loop_end import at_loop_end
from ._monitor import Monitor
from ._nodes import GREET_AFTER_SECONDS, MAX_IDLE_SECONDS, Node
from ._pool import Pool
from ._shortage import connect_error, main_error

T = TypeVar("T")


class _Connection(asyncio.Protocol):
    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._parser = ResponseParser()
        self._response: asyncio.Future[Response] | None = None
        self._last_used = _clock.now()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._selector = new_selector()
        self._selector.register(transport.get_extra_info("socket"), selectors.EVENT_READ)

    def data_received(self, data: bytes) -> None:
        if self._response is None or self._response.done():
            self.close()
            return
        try:
            response = self._parser.feed(data)
        except ValueError as error:
            self._fail(LostError(f"the response was lost: {error}"))
            return
        if response:
            self._response.set_result(response)

    def connection_lost(self, error: Exception | None) -> None:
        self._fail(LostError(f"the response was lost: {error or 'the node closed the connection'}"))

    def is_usable(self) -> bool:
        if self._transport.is_closing() or _clock.now() - self._last_used >= MAX_IDLE_SECONDS:
            return False
        return not self._selector.select(0)  # a busy event loop may not have noticed that the node has closed it

    def needs_greeting(self) -> bool:
        return _clock.now() - self._last_used >= GREET_AFTER_SECONDS

    async def round_trip(self, request: bytes, clock: LoopClock, deadline: float) -> Response:
        if self._transport.is_closing():
            raise UnavailableError("the node closed the connection")
        self._parser = ResponseParser()
        self._response = self._loop.create_future()
        self._last_used = _clock.now()
        alarm = clock.at(deadline, self._expire)
        try:
            self._transport.write(request)
            return await self._response
        finally:
            clock.cancel(alarm)

    def close(self) -> None:
        self._transport.abort()

    def _expire(self) -> None:
        self._fail(DeadlineError())

    def _fail(self, error: Error) -> None:
        if self._response and not self._response.done():
            self._response.set_exception(error)


class _Dialer:
    def __init__(self, node: Node, clock: LoopClock) -> None:
        self.node = node
        self._clock = clock

    async def connect(self, seconds: float) -> _Connection:
        loop = asyncio.get_running_loop()
        timeout = asyncio.timeout(None)
        alarm = self._clock.at(self._clock.now() + seconds, lambda: timeout.reschedule(loop.time()))
        try:
            async with timeout:
                connection = await _connect_to_any_address(self.node)
        except OSError as error:
            raise connect_error(self.node.host, error) from error
        finally:
            self._clock.cancel(alarm)
        return connection

    async def greet(self, connection: _Connection, seconds: float) -> Response:
        return await connection.round_trip(self.node.greeting, self._clock, self._clock.now() + seconds)


async def _connect_to_any_address(node: Node) -> _Connection:
    loop = asyncio.get_running_loop()
    server_hostname = node.host if node.tls else None
    errors: list[OSError] = []
    rotation = node.rotation
    for host in node.rotate(await _resolve(node), rotation):
        try:
            _, connection = await loop.create_connection(
                _Connection, host, node.port, ssl=node.tls, server_hostname=server_hostname
            )
        except OSError as error:
            errors.append(error)
        else:
            return connection
    raise main_error(errors)


async def _resolve(node: Node) -> list[str]:
    """Skip the lookup of an IP address, because a lookup waits for a thread."""
    with suppress(ValueError):
        ip_address(node.host)
        return [node.host]
    found = await asyncio.get_running_loop().getaddrinfo(node.host, node.port, type=socket.SOCK_STREAM)
    return [str(address[0]) for _, _, _, _, address in found]


class AsyncTransport(Pool[_Connection]):
    def __init__(self, monitor: Monitor) -> None:
        super().__init__(monitor)
        self.clock = LoopClock(monitor.timeout)
        self._closer = at_loop_end(self.close)

    def deadline(self) -> float:
        """Return the deadline for a new call, on the transport's clock."""
        return self.clock.now() + self.monitor.timeout

    async def send(self, exchange: Exchange[T], deadline: float) -> T:
        failover = Failover(self.monitor, exchange)
        while True:
            now = self.clock.now()
            node, connect_timeout = failover.next_attempt(deadline - now)
            overdue_at = now + self.monitor.overdue_after + exchange.open_for
            overdue = self.clock.at(overdue_at, partial(failover.suspect, node))
            try:
                request = node.request(exchange.path, exchange.body_for(node))
                return read_response(exchange, await self._round_trip(node, request, connect_timeout, deadline))
            except Error as error:
                if not is_node_failure(error):
                    raise
                self._note_failure(node, error)
                failover.failed(node, error)
            finally:
                self.clock.cancel(overdue)
            while failover.awaits_probe() and self.clock.now() < deadline:
                await asyncio.sleep(PROBE_POLL_SECONDS)

    async def _round_trip(self, node: Node, request: bytes, connect_timeout: float, deadline: float) -> Response:
        connection = self._take_usable(node)
        if not connection or (connection.needs_greeting() and node.has_time_to_greet(deadline - self.clock.now())):
            dialing = Dialing(node, self._idle.keys(), connect_timeout, lambda: deadline - self.clock.now())
            connection = await self._dial(_Dialer(node, self.clock), dialing, connection)
        try:
            response = await connection.round_trip(request, self.clock, deadline)
        except BaseException:
            connection.close()
            raise
        self._put_back(node, connection, response)
        return response
