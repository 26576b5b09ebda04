"""How a call gets a new connection. This module does no I/O.

A sidecar accepts connections even if its node is dead, and a check that is lost there could not be sent again. So a
node must answer a greeting on each new connection first.
"""

from collections.abc import Callable

from ._errors import DeadlineError, Error, UnavailableError
from ._http import Response
from ._nodes import Node

_MAX_DIALS = 8
_MAX_PATIENCE_SECONDS = 0.5

# A connection gets at least this many times as long as the last one took.
_SLOWNESS_FACTOR = 4


def check_greeting(response: Response) -> None:
    if response.status >= 500 and not response.overloaded:
        raise UnavailableError(f"the response with status {response.status} is not from a ringlimit node")


class Dialing:
    """The connections that one call opens to one address."""

    def __init__(self, node: Node, alone: bool, seconds: float, now: Callable[[], float]) -> None:
        """If the address is alone, a failed connection is followed by others. They may lead to another node."""
        self._node = node
        self._seconds = seconds
        self._now = now
        self._dials_left = _MAX_DIALS if alone and not node.unreachable else 1
        self._started_at = now()
        self._deadline = self._started_at + seconds

    def begin(self) -> float:
        """Return the time that the next connection and its greeting may take."""
        self._started_at = self._now()
        self._dials_left -= 1
        time_left = self._deadline - self._started_at
        return min(self._patience(), time_left) if self._dials_left else time_left

    def succeeded(self) -> None:
        self._node.last_dial_seconds = self._now() - self._started_at
        self._node.unreachable = False

    def failed(self, error: Error) -> None:
        """Raise an UnavailableError, unless the call may open another connection."""
        if self._dials_left and not error.overloaded and self._now() < self._deadline:
            return
        self._node.unreachable = True
        if isinstance(error, UnavailableError):
            raise error
        if isinstance(error, DeadlineError):
            raise UnavailableError("a new connection got no response in time") from TimeoutError()
        raise UnavailableError(f"a new connection failed: {error}") from error

    def _patience(self) -> float:
        if self._node.last_dial_seconds is None:
            return self._seconds / 2
        share = min(self._seconds / _MAX_DIALS, _MAX_PATIENCE_SECONDS)
        return max(share, _SLOWNESS_FACTOR * self._node.last_dial_seconds)
