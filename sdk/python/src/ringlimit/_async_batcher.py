"""Batches the calls of concurrent tasks. Calls from the same turn of the event loop share a request."""

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any, Generic, TypeVar

from ._async_transport import AsyncTransport
from ._errors import DeadlineError, Error
from ._exchange import (
    CHECKS,
    MAX_BATCHES_IN_FLIGHT,
    Batch,
    Endpoint,
    Entry,
    encode,
    expired_in_queue,
    stuck_in_queue,
    take_batch,
)
from ._owners import hash_of
from ._types import Json

T = TypeVar("T")


class _TaskEntry(Entry[T]):
    def __init__(self, request: Json, deadline: float | None, wakeup: asyncio.Future[None]) -> None:
        super().__init__(encode(request), hash_of(request))
        self.deadline = deadline  # None for a patient call
        self.wakeup = wakeup
        self.sent = False
        self.abandoned = False

    def wake(self) -> None:
        if not self.wakeup.done():
            self.wakeup.set_result(None)

    def expire(self) -> None:
        """Let a sender with the same deadline finish first, because it knows whether the call has reached a node."""
        self.wakeup.get_loop().call_soon(self.wake)


class Background:
    """The tasks of one event loop that may outlive their callers."""

    def __init__(self, release: Callable[[str], Coroutine[Any, Any, object]]) -> None:
        self._release = release
        self._loop = asyncio.get_running_loop()
        self._tasks: set[asyncio.Task[Any]] = set()

    def release(self, hold_id: str) -> None:
        """End a hold that no caller has received."""
        self.start(self._release(hold_id))

    def start(self, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        task = self._loop.create_task(coroutine)
        task.add_done_callback(self._tasks.remove)
        self._tasks.add(task)
        return task

    async def finish(self) -> None:
        while self._tasks:
            await asyncio.wait(self._tasks)


class AsyncBatcher(Generic[T]):
    def __init__(self, endpoint: Endpoint[T], transport: AsyncTransport, background: Background) -> None:
        self._endpoint = endpoint
        self._transport = transport
        self._monitor = transport.monitor
        self._owners = self._monitor.owners if endpoint is CHECKS else None
        self._background = background
        self._loop = asyncio.get_running_loop()
        self._queue: deque[_TaskEntry[T]] = deque()
        self._waiting = 0  # calls that are queued or sent
        self._senders = 0

    async def send(self, request: Json) -> T:
        deadline = None if self._endpoint.is_patient else self._transport.deadline()
        entry: _TaskEntry[T] = _TaskEntry(request, deadline, self._loop.create_future())
        self._queue.append(entry)
        self._waiting += 1
        if len(self._queue) == 1:
            self._start_sender()
        alarm = None
        if deadline is not None:
            self._monitor.note_waiting_checks(self._waiting)
            alarm = self._transport.clock.at(deadline, entry.expire)
        try:
            await entry.wakeup
        except asyncio.CancelledError:
            self._abandon(entry)
            raise
        finally:
            self._waiting -= 1
            if alarm:
                self._transport.clock.cancel(alarm)
        if entry.outcome is None:  # the deadline has passed
            self._abandon(entry)
            raise self._monitor.classify(DeadlineError() if entry.sent else expired_in_queue())
        return entry.result()

    def _abandon(self, entry: _TaskEntry[T]) -> None:
        """Release the call's hold if it has arrived. Otherwise the sender calls this method again."""
        entry.abandoned = True
        for hold_id in entry.take_hold_ids():
            self._background.release(hold_id)

    def _start_sender(self) -> None:
        if self._queue and self._senders < MAX_BATCHES_IN_FLIGHT:
            self._senders += 1
            self._background.start(self._send_batch()).add_done_callback(self._sender_done)

    def _sender_done(self, sender: asyncio.Task[None]) -> None:
        self._senders -= 1
        self._start_sender()

    async def _send_batch(self) -> None:
        entries = [entry for entry in take_batch(self._queue) if not entry.wakeup.done()]
        if not entries:
            return
        for entry in entries:
            entry.sent = True
        batch = Batch(self._endpoint, entries)
        try:
            if self._owners:
                self._owners.direct(batch)
            # The newest call has the latest deadline.
            await self._transport.send(batch, entries[-1].deadline or self._transport.deadline())
        except Error as error:
            batch.fail(error)
            if batch.leaves_queue_stuck(error):
                self._fail_queue(stuck_in_queue(error))
        finally:
            if self._owners:
                self._owners.learn(batch)
            for entry in entries:  # even if this task is cancelled, because no deadline ends a patient call
                if entry.abandoned:
                    self._abandon(entry)
                entry.wake()

    def _fail_queue(self, error: Error) -> None:
        while self._queue:
            entry = self._queue.popleft()
            entry.outcome = error
            entry.wake()
