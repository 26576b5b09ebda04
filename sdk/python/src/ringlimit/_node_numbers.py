"""Finds out which node has which number. A decision names its owner only by that number."""

import json
import math
import threading
from contextlib import closing
from functools import partial

from . import _clock
from ._connection import Connection, wait_for
from ._errors import Error
from ._nodes import Node

# The least time before a node is asked again: if its number is unknown, and if it is known.
_RETRY_SECONDS = 5
_REFRESH_SECONDS = 60


class NodeNumbers:
    """It asks in background threads, so that no check is ever sent to a node only to see whether the node works."""

    def __init__(self, nodes: list[Node], timeout: float) -> None:
        self._timeout = timeout
        self._numbers: dict[Node, int | None] = dict.fromkeys(nodes)
        self._next_question = dict.fromkeys(nodes, -math.inf)

    def of(self, node: Node) -> int | None:
        """Return None if the node has not told its number since it last failed."""
        return self._numbers[node]

    def forget(self, node: Node) -> None:
        self._numbers[node] = None
        self._next_question[node] = _clock.now() + _RETRY_SECONDS

    def refresh(self) -> None:
        """Ask the nodes that have not been asked recently."""
        now = _clock.now()
        for node, due in self._next_question.items():
            if now < due:
                continue
            self._next_question[node] = now + self._timeout + _RETRY_SECONDS
            try:
                threading.Thread(target=self._update, args=[node], name="ringlimit-number", daemon=True).start()
            except RuntimeError:  # the process has run out of threads
                return

    def _update(self, node: Node) -> None:
        number = self._ask(node)
        if number is None:
            self.forget(node)
            return
        self._numbers[node] = number
        self._next_question[node] = _clock.now() + _REFRESH_SECONDS

    def _ask(self, node: Node) -> int | None:
        """Send an empty batch. Return None if the node fails or is shutting down."""
        wait = partial(wait_for, seconds=self._timeout)
        try:
            with closing(Connection(node, wait)) as connection:
                response = connection.round_trip(node.request(b"/v1/checks", b'{"checks":[]}'), wait)
            number = json.loads(response.body)["node"]
        except (Error, KeyError, TypeError, ValueError):
            return None
        return number if isinstance(number, int) and not response.draining else None
