"""Batches the checks of concurrent tasks. Checks from the same turn of the event loop share a request."""

import asyncio
import time
from collections import deque

from ._async_transport import AsyncTransport
from ._errors import Error
from ._exchange import MAX_BATCHES_IN_FLIGHT, Batch, Check, expired_in_queue, take_batch
from ._types import Decision


class _TaskCheck(Check):
    def __init__(self, body: bytes, deadline: float, wakeup: asyncio.Future[None]) -> None:
        super().__init__(body, deadline)
        self.wakeup = wakeup
        self.sent = False

    def wake(self) -> None:
        if not self.wakeup.done():
            self.wakeup.set_result(None)


class AsyncBatcher:
    def __init__(self, transport: AsyncTransport) -> None:
        self.transport = transport
        self._loop = asyncio.get_running_loop()
        self._queue: deque[_TaskCheck] = deque()
        self._senders: set[asyncio.Task[None]] = set()

    async def check(self, body: bytes, deadline: float) -> Decision:
        check = _TaskCheck(body, deadline, self._loop.create_future())
        self._queue.append(check)
        if len(self._queue) == 1:
            self._start_sender()
        timer = self._loop.call_later(deadline - time.monotonic(), check.wake)
        try:
            await check.wakeup
        finally:
            timer.cancel()
        if not check.sent:
            raise expired_in_queue()
        return check.result()

    async def close(self) -> None:
        while self._senders:
            await asyncio.wait(self._senders)
        self.transport.close()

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
        try:
            await self.transport.send(batch, checks[-1].deadline)  # the newest check has the latest deadline
        except Error as error:
            batch.fail(error)
        for check in checks:
            check.wake()
