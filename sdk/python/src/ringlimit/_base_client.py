"""What the blocking and the asyncio client have in common."""

import logging
import math
import os
import ssl
import time
import weakref
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import TypeVar

from ._errors import OVERLOAD_RETRY_SECONDS, Error, InputError
from ._exchange import Call
from ._holds import Renewer
from ._monitor import Monitor
from ._nodes import Nodes
from ._options import check_function, to_flag, to_list, to_seconds, to_tls, to_token
from ._transport import Transport
from ._types import Decision
from ._wait import RetryBudget

T = TypeVar("T")

_LOG_INTERVAL_SECONDS = 10

_logger = logging.getLogger("ringlimit")
_clients: "weakref.WeakSet[BaseClient]" = weakref.WeakSet()


class BaseClient:
    def __init__(
        self,
        addresses: str | Sequence[str],
        *,
        deadline: float | str | timedelta = 1.0,
        fail_open: bool | str = False,
        token: str | None = None,
        tls: ssl.SSLContext | bool | str | None = None,
        on_error: Callable[[Error], object] | None = None,
    ) -> None:
        """Create a client, which connects when it is first used.

        An option may be a string, such as "false" or "250ms". A value that is not valid raises ValueError.

        Args:
            addresses: The HTTP addresses of the nodes, as a list or separated by commas.
            deadline: The seconds that a call may take, including failover.
            fail_open: Whether to allow a request if the cluster is down. Overload never fails open.
            token: The authentication token, if the nodes require one.
            tls: Turns on TLS. True, or an https:// address without this argument, uses the system's CAs.
            on_error: Receives each error that is not raised. By default such errors are logged.
        """
        check_function("on_error", on_error)
        self._nodes = Nodes(to_list("addresses", addresses), to_token("token", token), to_tls("tls", tls))
        self._timeout = to_seconds("deadline", deadline)
        self._fail_open = to_flag("fail_open", fail_open)
        self._failed_open = 0
        self._retry_budget = RetryBudget()
        self._on_error = on_error
        self._next_log_time = -math.inf
        self._unlogged_errors = 0
        self._init_connections()
        _clients.add(self)

    @property
    def failed_open(self) -> int:
        """How many requests fail_open has allowed without a decision from the cluster."""
        return self._failed_open

    def _init_connections(self) -> None:
        """Start with no connections, no waiting checks and no holds."""
        self._monitor = Monitor(self._nodes, self._timeout)
        self._transport = Transport(self._monitor)
        self._renewer = Renewer(self._send_blocking, self._report)

    def _after_fork(self) -> None:
        self._transport.close()  # closes only the child's copies of the sockets
        self._nodes.shuffle()
        self._init_connections()

    def _send_blocking(self, call: Call[T]) -> T:
        return self._transport.send(call, self._deadline())

    def _deadline(self) -> float:
        return time.monotonic() + self._timeout

    def _undecided(self, error: Error) -> Decision:
        """Fail open or closed. Invalid input and overload never fail open, because end users could provoke them."""
        if isinstance(error, InputError):
            raise error
        self._report(error)
        if error.overloaded:
            return Decision(allowed=False, retry_after=OVERLOAD_RETRY_SECONDS, error=error)
        if self._fail_open:
            self._failed_open += 1
        return Decision(allowed=self._fail_open, error=error)

    def _report(self, error: Error) -> None:
        if self._on_error:
            self._on_error(error)
            return
        self._unlogged_errors += 1
        now = time.monotonic()
        if now >= self._next_log_time:
            self._next_log_time = now + _LOG_INTERVAL_SECONDS
            _logger.warning("a call to ringlimit failed (%d since the last warning): %s", self._unlogged_errors, error)
            self._unlogged_errors = 0


def _after_fork() -> None:
    for client in _clients:
        client._after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
