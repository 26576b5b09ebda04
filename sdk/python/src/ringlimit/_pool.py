"""The connections to the nodes, for both transports: which are kept, and how a call gets a new connection."""

from collections import deque
from contextlib import suppress
from typing import Generic, Protocol, TypeVar

from ._dialing import Dialing, TooLateError, check_greeting
from ._errors import Error
from ._http import Response
from ._monitor import Monitor
from ._nodes import Node


class _Connection(Protocol):
    def is_usable(self) -> bool: ...

    def close(self) -> None: ...


ConnectionT = TypeVar("ConnectionT", bound=_Connection)


class Dialer(Protocol[ConnectionT]):
    """How a thread or a task reaches one node within the given seconds."""

    node: Node

    async def connect(self, seconds: float) -> ConnectionT: ...

    async def greet(self, connection: ConnectionT, seconds: float) -> Response: ...


class Pool(Generic[ConnectionT]):
    """It relies on the atomic operations of deque, so a fork cannot inherit a held lock."""

    def __init__(self, monitor: Monitor) -> None:
        self.monitor = monitor
        self._idle: dict[Node, deque[ConnectionT]] = {node: deque() for node in monitor.nodes.order}

    def close(self) -> None:
        for node in self._idle:
            self._close_idle(node)

    def _take_usable(self, node: Node) -> ConnectionT | None:
        while True:
            try:
                connection = self._idle[node].pop()
            except IndexError:
                return None
            if connection.is_usable():
                return connection
            connection.close()

    def _put_back(self, node: Node, connection: ConnectionT, response: Response) -> None:
        self.monitor.note_response(node, response)
        if response.closes or response.draining:
            connection.close()
        else:
            self._idle[node].append(connection)
        if response.draining:
            self.monitor.demote(node)
            self._close_idle(node)

    def _note_failure(self, node: Node, error: Error) -> None:
        if not error.overloaded and not isinstance(error, TooLateError):
            self._close_idle(node)

    def _close_idle(self, node: Node) -> None:
        with suppress(IndexError):
            while True:
                self._idle[node].pop().close()

    async def _dial(self, dialer: Dialer[ConnectionT], dialing: Dialing, idle: ConnectionT | None) -> ConnectionT:
        while True:
            try:
                connection, greeting = await _greet(dialer, dialing, idle)
            except Error as error:
                dialing.failed(error)
                continue
            finally:
                idle = None
            if not dialing.accepts(greeting):
                continue
            if greeting.closes:  # a stopping node still decides checks, but answers only one request on each connection
                return await dialer.connect(dialing.seconds_left())
            if dialing.is_too_late():
                self._idle[dialer.node].append(connection)
                raise TooLateError("connecting left too little time for the call") from TimeoutError()
            return connection


async def _greet(
    dialer: Dialer[ConnectionT], dialing: Dialing, idle: ConnectionT | None
) -> tuple[ConnectionT, Response]:
    """Greet the idle connection, or else a new connection."""
    seconds = dialing.begin(reuses_connection=idle is not None)
    connection = idle or await dialer.connect(seconds)
    try:
        response = await dialer.greet(connection, dialing.begin_greeting())
        check_greeting(response)
    except BaseException:
        connection.close()
        raise
    if response.closes:
        connection.close()
    return connection, response
