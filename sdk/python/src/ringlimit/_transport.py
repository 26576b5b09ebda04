"""A pool of blocking connections to the nodes."""

import math
import selectors
import time
from collections.abc import Collection
from functools import partial
from typing import TypeVar

from ._blocking import run_blocking
from ._connection import Connection, Wait
from ._deadline import Deadline
from ._dialing import Dialing
from ._errors import Error
from ._exchange import Exchange, read_response
from ._failover import PROBE_POLL_SECONDS, Failover, is_node_failure
from ._http import Response
from ._nodes import Node
from ._pool import Pool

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

    async def connect(self, seconds: float) -> Connection:
        return Connection(self.node, self._wait_at_most(seconds))

    async def greet(self, connection: Connection, seconds: float) -> Response:
        return connection.round_trip(self.node.greeting, self._wait_at_most(seconds))

    def wait(self, selector: selectors.BaseSelector) -> None:
        self._wait_until_left(selector, 0)

    def _wait_at_most(self, seconds: float) -> Wait:
        """Return a function whose waits all end within the given time from now."""
        return partial(self._wait_until_left, seconds=max(self._deadline.left() - seconds, 0))

    def _wait_until_left(self, selector: selectors.BaseSelector, seconds: float) -> None:
        if self._left_when_overdue > seconds:
            if self._deadline.wait(selector.select, self._left_when_overdue):
                return
            self._left_when_overdue = -math.inf
            self._failover.suspect(self.node)
        if not self._deadline.wait(selector.select, seconds):
            raise TimeoutError


class Transport(Pool[Connection]):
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
                self._note_failure(node, error)
                failover.failed(node, error)
            while failover.awaits_probe() and deadline.left() > 0:
                time.sleep(PROBE_POLL_SECONDS)

    def _round_trip(self, node: Node, request: bytes, attempt: _Attempt) -> Response:
        connection = self._take_usable(node)
        if not connection or (connection.needs_greeting() and node.has_time_to_greet(attempt.time_left())):
            dialing = attempt.dialing(self._idle.keys())
            connection = run_blocking(self._dial(attempt, dialing, connection))
        try:
            response = connection.round_trip(request, attempt.wait)
        except BaseException:
            connection.close()
            raise
        self._put_back(node, connection, response)
        return response
