"""Connections to the nodes for one asyncio event loop."""

import asyncio
import selectors
import time
from typing import TypeVar, cast

from ._errors import DeadlineError, Error, LostError, UnavailableError
from ._exchange import Exchange, Failover, is_node_failure, read_response
from ._http import Response, ResponseParser
from ._nodes import MAX_IDLE_SECONDS, Node, Nodes
from ._transport import Selector

T = TypeVar("T")


class _Connection(asyncio.Protocol):
    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._parser = ResponseParser()
        self._response: asyncio.Future[Response] | None = None
        self._last_used = time.monotonic()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        self._selector = Selector()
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
        if self._transport.is_closing() or time.monotonic() - self._last_used >= MAX_IDLE_SECONDS:
            return False
        return not self._selector.select(0)  # a busy event loop may not have noticed that the node has closed it

    async def round_trip(self, request: bytes, deadline: float) -> Response:
        if self._transport.is_closing():
            raise UnavailableError("the node closed the connection")
        self._parser = ResponseParser()
        self._response = self._loop.create_future()
        self._last_used = time.monotonic()
        timer = self._loop.call_later(deadline - self._last_used, self._expire)
        try:
            self._transport.write(request)
            return await self._response
        finally:
            timer.cancel()

    def close(self) -> None:
        self._transport.abort()

    def _expire(self) -> None:
        self._fail(DeadlineError())

    def _fail(self, error: Error) -> None:
        if self._response and not self._response.done():
            self._response.set_exception(error)


async def _connect(node: Node, timeout: float) -> _Connection:
    loop = asyncio.get_running_loop()
    try:
        async with asyncio.timeout(timeout):
            _, connection = await loop.create_connection(_Connection, node.host, node.port, ssl=node.tls)
    except OSError as error:
        raise UnavailableError(f"cannot connect: {str(error) or 'timed out'}") from error
    return connection


class AsyncTransport:
    """A pool of connections."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self._idle: dict[Node, list[_Connection]] = {node: [] for node in nodes.order}

    async def send(self, exchange: Exchange[T], deadline: float) -> T:
        failover = Failover(self._nodes, exchange.repeatable, deadline)
        while True:
            node, connect_timeout = failover.next_attempt()
            try:
                request = node.request(exchange.path, exchange.body)
                return read_response(exchange, await self._round_trip(node, request, connect_timeout, deadline))
            except Error as error:
                if not is_node_failure(error):
                    raise
                self._close_idle(node)
                failover.failed(node, error)

    def close(self) -> None:
        for node in self._idle:
            self._close_idle(node)

    async def _round_trip(self, node: Node, request: bytes, connect_timeout: float, deadline: float) -> Response:
        connection = self._take_usable(node) or await _connect(node, connect_timeout)
        try:
            response = await connection.round_trip(request, deadline)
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
        while self._idle[node]:
            connection = self._idle[node].pop()
            if connection.is_usable():
                return connection
            connection.close()
        return None

    def _close_idle(self, node: Node) -> None:
        while self._idle[node]:
            self._idle[node].pop().close()
