"""A pool of blocking connections to the nodes."""

import math
import selectors
import time
from collections import deque
from collections.abc import Collection
from functools import partial
from typing import TypeVar

from ._connection import Connection, Wait
from ._deadline import Deadline
from ._dialing import Dialing, TooLateError, check_greeting
from ._errors import Error
from ._exchange import Exchange, read_response
from ._failover import PROBE_POLL_SECONDS, Failover, is_node_failure
from ._http import Response
from ._monitor import Monitor
from ._nodes import Node

T = TypeVar("T")


class _Attempt:
    """Waits for the next node of a call, and reports when that node is overdue."""

    def __init__(self, failover: Failover, overdue_after: float, deadline: Deadline) -> None:
        time_left = deadline.left()
        self.node, self._connect_timeout = failover.next_attempt(time_left)
        self._failover = failover
        self._left_when_overdue = time_left - overdue_after
        self._deadline = deadline

    def time_left(self) -> float:
        return self._deadline.left()

    def dialing(self, nodes: Collection[Node]) -> Dialing:
        return Dialing(self.node, nodes, self._connect_timeout, self._deadline.left)

    def wait_at_most(self, seconds: float) -> Wait:
        """Return a function whose waits all end within the given time from now."""
        return partial(self._wait_until_left, seconds=max(self._deadline.left() - seconds, 0))

    def wait(self, selector: selectors.BaseSelector) -> None:
        self._wait_until_left(selector, 0)

    def _wait_until_left(self, selector: selectors.BaseSelector, seconds: float) -> None:
        if self._left_when_overdue > seconds:
            if self._deadline.wait(selector.select, self._left_when_overdue):
                return
            self._left_when_overdue = -math.inf
            self._failover.suspect(self.node)
        if not self._deadline.wait(selector.select, seconds):
            raise TimeoutError


def _greet(attempt: _Attempt, dialing: Dialing, idle: Connection | None) -> tuple[Connection, Response]:
    """Greet the idle connection, or else a new connection."""
    seconds = dialing.begin(reuses_connection=idle is not None)
    connection = idle or Connection(attempt.node, attempt.wait_at_most(seconds))
    try:
        response = connection.round_trip(attempt.node.greeting, attempt.wait_at_most(dialing.begin_greeting()))
        check_greeting(response)
    except BaseException:
        connection.close()
        raise
    if response.closes:
        connection.close()
    return connection, response


class Transport:
    """A pool of connections. It relies on the atomic operations of deque, so a fork cannot inherit a held lock."""

    def __init__(self, monitor: Monitor) -> None:
        self.monitor = monitor
        self._idle: dict[Node, deque[Connection]] = {node: deque() for node in monitor.nodes.order}

    def send(self, exchange: Exchange[T], deadline: Deadline) -> T:
        failover = Failover(self.monitor, exchange)
        while True:
            attempt = _Attempt(failover, self.monitor.overdue_after + exchange.open_for, deadline)
            node = attempt.node
            try:
                request = node.request(exchange.path, exchange.body_for(node))
                return read_response(exchange, self._round_trip(node, request, attempt))
            except Error as error:
                if not is_node_failure(error):
                    raise
                if not error.overloaded and not isinstance(error, TooLateError):
                    self._close_idle(node)
                failover.failed(node, error)
            while failover.awaits_probe() and deadline.left() > 0:
                time.sleep(PROBE_POLL_SECONDS)

    def close(self) -> None:
        for node in self._idle:
            self._close_idle(node)

    def _round_trip(self, node: Node, request: bytes, attempt: _Attempt) -> Response:
        connection = self._take_usable(node)
        if not connection or (connection.needs_greeting() and node.has_time_to_greet(attempt.time_left())):
            connection = self._dial(attempt, connection)
        try:
            response = connection.round_trip(request, attempt.wait)
        except BaseException:
            connection.close()
            raise
        self.monitor.note_response(node, response)
        if response.closes or response.draining:
            connection.close()
        else:
            self._idle[node].append(connection)
        if response.draining:
            self.monitor.demote(node)
            self._close_idle(node)
        return response

    def _dial(self, attempt: _Attempt, idle: Connection | None) -> Connection:
        node = attempt.node
        dialing = attempt.dialing(self._idle.keys())
        while True:
            try:
                connection, greeting = _greet(attempt, dialing, idle)
            except Error as error:
                dialing.failed(error)
                continue
            finally:
                idle = None
            if not dialing.accepts(greeting):
                continue
            if greeting.closes:  # a stopping node still decides checks, but answers only one request on each connection
                return Connection(node, attempt.wait_at_most(dialing.seconds_left()))
            if dialing.is_too_late():
                self._idle[node].append(connection)
                raise TooLateError("connecting left too little time for the call") from TimeoutError()
            return connection

    def _take_usable(self, node: Node) -> Connection | None:
        while connection := self._take_idle(node):
            if connection.is_usable():
                return connection
            connection.close()
        return None

    def _take_idle(self, node: Node) -> Connection | None:
        try:
            return self._idle[node].pop()
        except IndexError:
            return None

    def _close_idle(self, node: Node) -> None:
        while connection := self._take_idle(node):
            connection.close()
