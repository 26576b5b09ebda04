"""Probes the nodes that keep calls waiting. Both clients probe in a thread, which a busy event loop cannot delay."""

import threading
from contextlib import ExitStack, closing
from functools import partial

from . import _clock
from ._connection import Connection, wait_for
from ._errors import DeadlineError, Error
from ._http import Response
from ._liveness import CROWD_SIZE, Liveness
from ._nodes import Node, Nodes
from ._owners import Owners

# These shares of the client's deadline add up to less than 1, so that a hung node is found before the call ends.
_OVERDUE_SHARE = 0.1
_PROBE_SHARE = 0.6

# A failed probe waits this much longer, because a late answer shows that the node was only overloaded.
_LATE_ANSWER_SECONDS = 5


class Monitor:
    def __init__(self, nodes: Nodes, timeout: float) -> None:
        self.timeout = timeout
        self.overdue_after = timeout * _OVERDUE_SHARE
        self.nodes = nodes
        self.owners = Owners(nodes.order, timeout) if len(nodes.order) > 1 else None
        self._liveness = Liveness([node.address for node in nodes.order], timeout)
        self._probing = {node: threading.Lock() for node in nodes.order}
        self._awaiting_late_answer = {node: threading.Lock() for node in nodes.order}

    def note_response(self, node: Node, response: Response) -> None:
        if response.status == 200 or response.overloaded:
            self._liveness.note_answer(node.address, _clock.now())

    def note_overload(self) -> None:
        self._liveness.note_overload(_clock.now())

    def note_waiting_checks(self, count: int) -> None:
        if count >= CROWD_SIZE:
            self._liveness.note_crowd(_clock.now())

    def is_probing(self) -> bool:
        return any(lock.locked() for lock in self._probing.values())

    def suspect(self, node: Node) -> None:
        """Find out in the background whether a node that keeps a call waiting is down or only busy."""
        self._liveness.note_overdue_call(node.address, _clock.now())
        self._start_probe(node)

    def demote(self, node: Node) -> None:
        """Prefer the other nodes, except those that are down. A flood must not drive calls to a hung node."""
        self.nodes.demote(node)
        if self.owners:
            self.owners.avoid(node)
        if self._liveness.is_down(node.address):
            return
        for other in self.nodes.order:
            if self._liveness.is_down(other.address):
                self.nodes.demote(other)
                self._start_probe(other)  # it may have recovered

    def is_outage(self) -> bool:
        """Report whether calls that time out now do so because a node is down. Otherwise the cause is overload."""
        return self._liveness.is_outage(_clock.now())

    def classify(self, timeout: Error) -> Error:
        """Mark the error of a call that has run out of time as overload, unless a node is down."""
        timeout.overloaded = not self.is_outage()
        return timeout

    def _start_probe(self, node: Node) -> None:
        if not self._probing[node].acquire(blocking=False):
            return
        try:
            threading.Thread(target=self._probe, args=[node], name="ringlimit-probe", daemon=True).start()
        except RuntimeError:  # the process has run out of threads
            self._probing[node].release()

    def _probe(self, node: Node) -> None:
        started_at = _clock.now()
        with ExitStack() as afterwards:
            try:
                if self._fails_probe(node, started_at, afterwards):
                    self._liveness.note_failed_probe(node.address, started_at)
            finally:
                self._probing[node].release()

    def _fails_probe(self, node: Node, started_at: float, afterwards: ExitStack) -> bool:
        # Each step gets the whole time, so that the node is not blamed for time in which this thread did not run.
        wait = partial(wait_for, seconds=self.timeout * _PROBE_SHARE)
        try:
            connection = afterwards.enter_context(closing(Connection(node, wait)))
            response = connection.round_trip(node.probe, wait)
        except DeadlineError:
            afterwards.callback(self._await_late_answer, node, connection, started_at)
            return True
        except Error as error:
            # A node that refuses connections keeps no call waiting, so it does not explain a timeout.
            return not error.overloaded and not isinstance(error.__cause__, ConnectionRefusedError)
        self.note_response(node, response)
        return response.status != 200

    def _await_late_answer(self, node: Node, connection: Connection, started_at: float) -> None:
        """Only one probe waits at a time, so that a hung node does not collect threads."""
        if not self._awaiting_late_answer[node].acquire(blocking=False):
            return
        try:
            response = connection.round_trip(b"", partial(wait_for, seconds=_LATE_ANSWER_SECONDS))  # only reads
        except Error:
            return
        finally:
            self._awaiting_late_answer[node].release()
        if response.status == 200:
            now = _clock.now()
            self._liveness.note_late_answer(now, now - started_at)
            self.note_response(node, response)
