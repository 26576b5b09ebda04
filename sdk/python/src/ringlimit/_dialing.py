"""How a call gets a new connection. This module does no I/O.

A sidecar accepts connections even if its node is dead, and a check that is lost there could not be sent again. So a
node must answer a greeting on each new connection first.
"""

from collections.abc import Callable, Collection

from ._errors import DeadlineError, Error, UnavailableError
from ._http import Response
from ._nodes import Node

_MAX_DIALS = 8
_MAX_PATIENCE_SECONDS = 0.5

# A dial gets at least this many times as long as the last successful dial took.
_SLOWNESS_FACTOR = 4


class TooLateError(UnavailableError):
    """A greeting has left too little time for the call. The node and its connections are fine."""


def check_greeting(response: Response) -> None:
    if response.status >= 500 and not response.overloaded:
        raise UnavailableError(f"the response with status {response.status} is not from a ringlimit node")


class Dialing:
    """The connections that one call opens to one address.

    If the client has no other address, a failed dial is followed by others, which may lead to another node. All
    points in time are expressed as the seconds that the call has left.
    """

    def __init__(self, node: Node, nodes: Collection[Node], seconds: float, time_left: Callable[[], float]) -> None:
        """The dials may take the given seconds in all. The rest of the call's time is for the other nodes."""
        self._node = node
        self._time_left = time_left
        self._dials_left = _MAX_DIALS if len(nodes) == 1 and not node.unreachable else 1
        self._all_unreachable = all(other.unreachable for other in nodes)
        self._patience = _first_patience(node, seconds)
        self._left_at_end = time_left() - seconds
        self._left_at_dial = self._left_at_timeout = self._left_at_greeting = 0.0
        self._greeting_seconds = 0.0
        self._reuses_connection = False

    def seconds_left(self) -> float:
        return self._time_left() - self._left_at_end

    def begin(self, *, reuses_connection: bool) -> float:
        """Return the time that the next connection may take."""
        self._reuses_connection = reuses_connection
        self._left_at_dial = self._time_left()
        self._dials_left -= 1
        seconds = self._left_at_dial - self._left_at_end
        if self._dials_left and seconds >= 3 * self._patience:  # the next dial can get twice as long
            seconds = self._patience
        self._left_at_timeout = self._left_at_dial - seconds
        return seconds

    def begin_greeting(self) -> float:
        """Return the time that the greeting may take."""
        self._left_at_greeting = self._time_left()
        if self._all_unreachable:  # a share of the call's time may be too short for any node
            return self._left_at_greeting
        return self._left_at_greeting - self._left_at_timeout

    def accepts(self, greeting: Response) -> bool:
        """Report whether the call should go ahead after this response to its greeting. Otherwise it dials again."""
        time_left = self._time_left()
        dial_seconds = self._left_at_dial - time_left
        if greeting.closes and greeting.draining and self._dials_left and time_left > _SLOWNESS_FACTOR * dial_seconds:
            self._node.rotation += 1
            return False
        self._greeting_seconds = self._left_at_greeting - time_left
        self._node.last_greeting_seconds = self._greeting_seconds
        if not self._reuses_connection:  # a greeting alone says nothing about the time for DNS and TLS
            self._node.last_dial_seconds = dial_seconds
        self._node.unreachable = False
        return True

    def is_too_late(self) -> bool:
        """Report whether the call would be counted but time out. That would also close the new connection."""
        return self._time_left() < self._greeting_seconds

    def failed(self, error: Error) -> None:
        """Raise an UnavailableError, unless the call may open another connection."""
        self._node.rotation += 1
        time_left = self._time_left()
        if time_left <= self._left_at_timeout:
            self._patience *= 2
        if self._dials_left and not error.overloaded and self.seconds_left() > 0:
            return
        self._node.unreachable = True
        if isinstance(error, UnavailableError):
            raise error
        if isinstance(error, DeadlineError):
            raise UnavailableError("a new connection got no response in time") from TimeoutError()
        raise UnavailableError(f"a new connection failed: {error}") from error


def _first_patience(node: Node, seconds: float) -> float:
    if node.last_dial_seconds is None:  # nothing suggests that a slow connection leads to a dead node
        return seconds
    share = min(seconds / _MAX_DIALS, _MAX_PATIENCE_SECONDS)
    return max(share, _SLOWNESS_FACTOR * node.last_dial_seconds)
