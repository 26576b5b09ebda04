"""Runs a few calls at a time, oldest first. It is for calls that cannot be batched, and so each need a connection."""

import asyncio
import math
import threading
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager

from . import _clock
from ._errors import UnavailableError

_MAX_RUNNING = 8

# A call is dropped if it has waited for this many times the client's deadline.
_MAX_QUEUED_DEADLINES = 10


class _Turns:
    def __init__(self, timeout: float, now: Callable[[], float]) -> None:
        self._timeout = timeout
        self._now = now
        self._succeeded_at = -math.inf

    @contextmanager
    def _run(self, queued_at: float) -> Iterator[float]:
        """Yield the seconds that are left for a call whose turn has come, which may be negative.

        The time of a waiting call starts again whenever another call succeeds, so a burst may outlast the deadline, but
        a cluster that hangs fails every call in time.
        """
        now = self._now()
        if now - queued_at > _MAX_QUEUED_DEADLINES * self._timeout:
            error = UnavailableError("the call was not sent, because too many calls are waiting")
            error.overloaded = True
            raise error
        yield max(queued_at, self._succeeded_at) + self._timeout - now
        self._succeeded_at = self._now()


class TaskTurns(_Turns):
    def __init__(self, timeout: float, now: Callable[[], float]) -> None:
        super().__init__(timeout, now)
        self._semaphore = asyncio.Semaphore(_MAX_RUNNING)

    @asynccontextmanager
    async def take(self) -> AsyncIterator[float]:
        queued_at = self._now()
        async with self._semaphore:
            with self._run(queued_at) as seconds:
                yield seconds


class ThreadTurns(_Turns):
    """With threading.Semaphore, threads that call in a loop would keep their turns, and starve the others."""

    def __init__(self, timeout: float) -> None:
        super().__init__(timeout, _clock.now)
        self._lock = threading.Lock()
        self._queue: deque[threading.Lock] = deque()
        self._running: set[threading.Lock] = set()

    @contextmanager
    def take(self) -> Iterator[float]:
        queued_at = self._now()
        wakeup = threading.Lock()  # released when the call's turn has come
        wakeup.acquire()
        try:
            self._enter(wakeup)
            wakeup.acquire()
            with self._run(queued_at) as seconds:
                yield seconds
        finally:
            self._leave(wakeup)

    def _enter(self, wakeup: threading.Lock) -> None:
        with self._lock:
            self._queue.append(wakeup)
            self._admit()

    def _leave(self, wakeup: threading.Lock) -> None:
        with self._lock:
            if wakeup in self._running:
                self._running.remove(wakeup)
            elif wakeup in self._queue:  # the caller was interrupted
                self._queue.remove(wakeup)
            self._admit()

    def _admit(self) -> None:
        while self._queue and len(self._running) < _MAX_RUNNING:
            wakeup = self._queue.popleft()
            self._running.add(wakeup)
            wakeup.release()
