"""The options of both clients, and how they deal with forks and failures."""

import logging
import math
import os
import ssl
import threading
import weakref
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import TypeVar

from . import _clock
from ._deadline import Deadline
from ._errors import OVERLOAD_RETRY_SECONDS, Error, InputError
from ._exchange import Exchange
from ._holds import Renewer
from ._monitor import Monitor
from ._namespace import read_prefix
from ._nodes import Nodes
from ._options import check_function, to_flag, to_list, to_seconds, to_tls, to_token
from ._settle_retries import SettleRetries
from ._shadow import is_shadow
from ._transport import Transport
from ._types import Decision, Json

T = TypeVar("T")

_LOG_INTERVAL_SECONDS = 10

_logger = logging.getLogger("ringlimit")
_clients: "weakref.WeakSet[BaseClient]" = weakref.WeakSet()


class BaseClient:
    def __init__(
        self,
        addresses: str | Sequence[str],
        *,
        namespace: str | None = None,
        deadline: float | str | timedelta = 1.0,
        fail_open: bool | str = False,
        token: str | None = None,
        tls: ssl.SSLContext | bool | str | None = None,
        on_error: Callable[[Error], object] | None = None,
    ) -> None:
        """Create a client, which connects when it is first used.

        An option may be a string, such as "false" or "250ms". A value that is not valid raises ValueError.

        Args:
            addresses: The HTTP addresses of the nodes, as a list or separated by commas. The default port is 7700.
            namespace: The name of your service, which limits in code and stores need. It goes before each limit's
                name, as in "shop:login", unless it is "none". The variable RINGLIMIT_NAMESPACE replaces it.
            deadline: The seconds that a call may take, including failover. A slow DNS lookup in Client, or a busy
                process, can exceed the deadline.
            fail_open: Whether to allow a request if the cluster is down. Overload never fails open.
            token: The authentication token, if the nodes require one.
            tls: Turns on TLS. True, or an https:// address without this argument, uses the system's CAs.
            on_error: Receives each error that is not raised, possibly in another thread. By default such errors are
                logged.
        """
        check_function("on_error", on_error)
        addresses = to_list("addresses", addresses)
        self._nodes = Nodes(addresses, to_token("token", token), to_tls("tls", tls))
        self._name_prefix = read_prefix(namespace, addresses)
        self._timeout = to_seconds("deadline", deadline)
        self._fail_open = to_flag("fail_open", fail_open)
        self._failed_open = 0
        self._on_error = on_error
        self._next_log_time = -math.inf
        self._unlogged_errors = 0
        self._pid = os.getpid()
        self._fork_locks: dict[int, threading.Lock] = {}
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
        self._settle_retries = SettleRetries(self._send_blocking, self._report)

    def _notice_fork(self) -> None:
        """Start afresh in a new process, which would otherwise read responses that are meant for its relatives.

        Every call does this first, because servers such as uWSGI fork without running Python's hooks.
        """
        pid = os.getpid()
        if pid == self._pid:
            return
        # Each process has its own lock, because an inherited lock may be held by a thread that no longer exists.
        with self._fork_locks.setdefault(pid, threading.Lock()):
            if pid == self._pid:
                return
            self._transport.close()  # closes only the child's copies of the sockets
            self._nodes.shuffle()
            self._init_connections()
            self._pid = pid

    def _send_blocking(self, exchange: Exchange[T]) -> T:
        self._notice_fork()
        return self._transport.send(exchange, Deadline(self._timeout + exchange.open_for))

    def _failed(self, request: Json, error: Error) -> Decision:
        """Decide a check or a reservation that has failed. No error makes a shadow limit stop a request."""
        if not is_shadow(request):
            return self._undecided(error)
        lacks_key = "key" not in request and isinstance(error, InputError) and error.field == "key"
        if not lacks_key:  # a middleware sends such a check only to apply bans
            self._report(error)
        return Decision(allowed=True, error=error)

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
        now = _clock.now()
        if now >= self._next_log_time:
            self._next_log_time = now + _LOG_INTERVAL_SECONDS
            _logger.warning("a call to ringlimit failed (%d since the last warning): %s", self._unlogged_errors, error)
            self._unlogged_errors = 0


def _after_fork() -> None:
    """Close the inherited sockets at once, because a daemon may close all descriptors and reuse their numbers."""
    for client in _clients:
        client._notice_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
