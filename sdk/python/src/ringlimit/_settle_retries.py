"""The thread that repeats failed settles, so that no request has to wait for a node that is paused or cut off."""

import logging
import threading
from collections import deque
from collections.abc import Callable

from . import _clock
from ._errors import Error, InputError, NodeError
from ._exchange import SETTLES, Batch, Entry, encode, take_batch
from ._types import Json

# The pause is much shorter than the 10 seconds for which a node remembers that a hold was settled.
_PAUSE_SECONDS = 1.0
_RETRY_SECONDS = 60.0

_logger = logging.getLogger("ringlimit")


class _Retry(Entry[bool]):
    def __init__(self, request: Json, now: float) -> None:
        super().__init__(encode(request))
        self.due = now + _PAUSE_SECONDS
        self.give_up_at = now + _RETRY_SECONDS


class SettleRetries:
    """Repeats settles in a thread, which runs only while there are any."""

    def __init__(self, send: Callable[[Batch[bool]], None], report: Callable[[Error], None]) -> None:
        self._send = send
        self._report = report
        self._lock = threading.Lock()
        self._queue: deque[_Retry] = deque()
        self._running = False

    def failed(self, request: Json, error: Error) -> None:
        """Report a settle's first failure, and repeat the settle if that can help."""
        if _may_pass(error):
            self._add(_Retry(request, _clock.now()))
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
        while retries := self._take():
            threading.Event().wait(retries[-1].due - _clock.now())  # an application's tests may replace time.sleep
            batch = Batch(SETTLES, retries)
            try:
                self._send(batch)
            except Error as error:
                batch.fail(error)
            for retry in retries:
                try:
                    self._conclude(retry)
                except Exception:
                    _logger.exception("settling a hold failed")  # on_error must not end the thread

    def _take(self) -> list[_Retry]:
        """Return the next retries, or none if the thread must end."""
        with self._lock:
            self._running = bool(self._queue)
            return take_batch(self._queue)

    def _conclude(self, retry: _Retry) -> None:
        if not isinstance(retry.outcome, Error):
            return
        now = _clock.now()
        if _may_pass(retry.outcome) and now < retry.give_up_at:
            retry.due = now + _PAUSE_SECONDS
            self._add(retry)
        else:
            self._report(retry.outcome)


def _may_pass(error: Error) -> bool:
    """Report whether the error is a 503 or a missing response, rather than a node's final answer."""
    return not isinstance(error, InputError | NodeError)
