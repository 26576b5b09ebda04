"""The thread that repeats failed settles, so that no request has to wait for a node that is paused or cut off."""

import logging
import threading
from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from . import _clock
from ._errors import Error, InputError, NodeError
from ._exchange import Call

# The pause is much shorter than the 10 seconds for which a node remembers that a hold was settled.
_PAUSE_SECONDS = 1.0
_RETRY_SECONDS = 60.0

_logger = logging.getLogger("ringlimit")


class _Retry(NamedTuple):
    call: Call[bool]
    due: float
    give_up_at: float


class SettleRetries:
    """Repeats settles in a thread, which runs only while there are any."""

    def __init__(self, send: Callable[[Call[bool]], bool], report: Callable[[Error], None]) -> None:
        self._send = send
        self._report = report
        self._lock = threading.Lock()
        self._queue: deque[_Retry] = deque()
        self._running = False

    def failed(self, call: Call[bool], error: Error) -> None:
        """Report a settle's first failure, and repeat the settle if that can help."""
        if _may_pass(error):
            now = _clock.now()
            self._add(_Retry(call, now + _PAUSE_SECONDS, now + _RETRY_SECONDS))
        self._report(error)

    def _add(self, retry: _Retry) -> None:
        with self._lock:
            self._queue.append(retry)
            if self._running:
                return
            self._running = True
        try:  # outside the lock, because under gevent starting a thread lets other requests run
            threading.Thread(target=self._run, name="ringlimit-settler", daemon=True).start()
        except RuntimeError:
            self._running = False  # the next failed settle tries to start the thread again

    def _run(self) -> None:
        while retry := self._take():
            threading.Event().wait(retry.due - _clock.now())  # an application's tests may replace time.sleep
            try:
                self._repeat(retry)
            except Exception:
                _logger.exception("settling a hold failed")  # on_error must not end the thread

    def _take(self) -> _Retry | None:
        """Return the next retry, or None if the thread must end."""
        with self._lock:
            self._running = bool(self._queue)
            return self._queue.popleft() if self._queue else None

    def _repeat(self, retry: _Retry) -> None:
        try:
            self._send(retry.call)
        except Error as error:
            now = _clock.now()
            if _may_pass(error) and now < retry.give_up_at:
                self._add(retry._replace(due=now + _PAUSE_SECONDS))
            else:
                self._report(error)


def _may_pass(error: Error) -> bool:
    """Report whether the error is a 503 or a missing response, rather than a node's final answer."""
    return not isinstance(error, InputError | NodeError)
