"""Batches the checks of concurrent tasks. Checks from the same turn of the event loop share a request."""

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from ._async_transport import AsyncTransport
from ._errors import DeadlineError, Error
from ._exchange import MAX_BATCHES_IN_FLIGHT, Batch, Check, encode, expired_in_queue, take_batch
from ._owners import hash_of
from ._refunds import MAX_REFUNDS_IN_FLIGHT
from ._types import Decision, Json

T = TypeVar("T")


class _TaskCheck(Check):
    def __init__(self, request: Json, deadline: float, wakeup: asyncio.Future[None]) -> None:
        super().__init__(encode(request), hash_of(request))
        self.deadline = deadline
        self.wakeup = wakeup
        self.sent = False
        self.abandoned = False

    def wake(self) -> None:
        if not self.wakeup.done():
            self.wakeup.set_result(None)

    def expire(self) -> None:
        """Let a sender with the same deadline finish first, because it knows whether the check has reached a node."""
        self.wakeup.get_loop().call_soon(self.wake)


class AsyncBatcher:
    def __init__(self, transport: AsyncTransport, release: Callable[[Decision], Coroutine[Any, Any, None]]) -> None:
        """The batcher calls release for each hold that no caller receives."""
        self.transport = transport
        self.refund_turns = asyncio.Semaphore(MAX_REFUNDS_IN_FLIGHT)
        self._release = release
        self._loop = asyncio.get_running_loop()
        self._queue: deque[_TaskCheck] = deque()
        self._waiting = 0  # checks that are queued or sent
        self._senders: set[asyncio.Task[None]] = set()
        self._tasks: set[asyncio.Task[Any]] = set()

    async def check(self, request: Json) -> Decision:
        check = _TaskCheck(request, self.transport.deadline(), self._loop.create_future())
        self._queue.append(check)
        self._waiting += 1
        self.transport.monitor.note_waiting_checks(self._waiting)
        if len(self._queue) == 1:
            self._start_sender()
        alarm = self.transport.clock.at(check.deadline, check.expire)
        try:
            await check.wakeup
        except asyncio.CancelledError:
            self._abandon(check)
            raise
        finally:
            self._waiting -= 1
            self.transport.clock.cancel(alarm)
        if not check.sent:
            raise self.transport.monitor.classify(expired_in_queue())
        if check.outcome is None:  # the deadline has passed
            self._abandon(check)
            raise self.transport.monitor.classify(DeadlineError())
        return check.result()

    def start_task(self, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Start a task that may outlive its caller, and that close waits for."""
        task = self._loop.create_task(coroutine)
        task.add_done_callback(self._tasks.remove)
        self._tasks.add(task)
        return task

    async def close(self) -> None:
        while self._senders or self._tasks:
            await asyncio.wait(self._senders | self._tasks)
        self.transport.close()

    def _abandon(self, check: _TaskCheck) -> None:
        """Release the check's hold if it has arrived. Otherwise the sender calls this method again."""
        check.abandoned = True
        if isinstance(check.outcome, Decision) and check.outcome.hold_id:
            self.start_task(self._release(check.outcome))
            check.outcome = None

    def _start_sender(self) -> None:
        if self._queue and len(self._senders) < MAX_BATCHES_IN_FLIGHT:
            sender = self._loop.create_task(self._send_batch())
            sender.add_done_callback(self._sender_done)
            self._senders.add(sender)

    def _sender_done(self, sender: asyncio.Task[None]) -> None:
        self._senders.remove(sender)
        self._start_sender()

    async def _send_batch(self) -> None:
        checks = [check for check in take_batch(self._queue) if not check.wakeup.done()]
        if not checks:
            return
        for check in checks:
            check.sent = True
        batch = Batch(checks)
        owners = self.transport.monitor.owners
        try:
            if owners:
                owners.direct(batch)
            await self.transport.send(batch, checks[-1].deadline)  # the newest check has the latest deadline
        except Error as error:
            batch.fail(error)
        finally:
            if owners:
                owners.learn(batch)
        for check in checks:
            if check.abandoned:
                self._abandon(check)
            check.wake()
