"""When a call may go to another node, and which error it ends with."""

from . import _clock
from ._errors import DeadlineError, Error, InputError, NodeError, UnavailableError, WrongNodeError
from ._exchange import Exchange
from ._monitor import Monitor
from ._nodes import Node

# A healthy node answers with these statuses if a token may not refund, a hold has ended, or a refund did not complete.
_STATUSES_OF_HEALTHY_NODES = (403, 404, 424)

PROBE_POLL_SECONDS = 0.005


def is_node_failure(error: Error) -> bool:
    """Report whether the client should prefer another node after this error."""
    if isinstance(error, NodeError):
        return error.status not in _STATUSES_OF_HEALTHY_NODES
    return not isinstance(error, InputError)


class Failover:
    """The attempts of one call, at most one for each node that fails."""

    def __init__(self, monitor: Monitor, exchange: Exchange[object]) -> None:
        self._monitor = monitor
        self._untried = monitor.nodes.order[::-1]
        if exchange.preferred:
            self._untried.remove(exchange.preferred)
            self._untried.append(exchange.preferred)
        self._repeatable = exchange.repeatable
        self._timeout = monitor.timeout + exchange.open_for
        self._right_nodes = len(self._untried)  # those that are not known to be wrong for the call
        self._failures: list[str] = []
        self._error_type: type[Error] = UnavailableError
        self._attempt_started_at = 0.0
        self._overloaded = False
        self._timed_out = False

    def next_attempt(self, time_left: float) -> tuple[Node, float]:
        """Return the next node and its time to connect, which leaves time for the other nodes."""
        if time_left <= 0:
            self._timed_out = True
            self._failures.append("the deadline passed")
        if time_left <= 0 or not self._untried:
            raise self._classify(self._error_type("no node answered: " + "; ".join(self._failures)))
        self._attempt_started_at = _clock.now()
        connect_timeout = time_left / len(self._untried)
        return self._untried.pop(), connect_timeout

    def suspect(self, node: Node) -> None:
        """Report only a call's first slow node, so that failing over from busy nodes to a hung one is no outage."""
        if not self._timed_out and not self._overloaded:
            self._monitor.suspect(node)

    def failed(self, node: Node, error: Error) -> None:
        """Record a failed attempt. Raise the error if another attempt could count the call twice."""
        if error.overloaded:
            self._overloaded = True
            self._monitor.note_overload()
        elif self._is_timeout(error):
            self.suspect(node)
            self._timed_out = True
        self._monitor.demote(node)
        message = f"{node.address}: {error}"
        self._failures.append(message)
        if isinstance(error, WrongNodeError):
            self._right_nodes -= 1
            if not self._right_nodes:
                self._error_type = WrongNodeError
        if isinstance(error, UnavailableError):
            return
        if isinstance(error, NodeError):
            raise self._classify(NodeError(message, error.status)) from error
        if not self._repeatable:
            raise self._classify(type(error)(message)) from error
        self._error_type = type(error)

    def awaits_probe(self) -> bool:
        """Report whether the call has run out of nodes before a probe has shown if its timeout was an outage."""
        return self._timed_out and not self._untried and self._monitor.is_probing() and not self._monitor.is_outage()

    def _is_timeout(self, error: Error) -> bool:
        if isinstance(error, DeadlineError) or isinstance(error.__cause__, TimeoutError):
            return True
        # A node closes a connection on which a stalled process has sent nothing, so a late error is a timeout too.
        return _clock.now() - self._attempt_started_at > self._timeout

    def _classify(self, error: Error) -> Error:
        error.overloaded = self._overloaded or (self._timed_out and not self._monitor.is_outage())
        return error
