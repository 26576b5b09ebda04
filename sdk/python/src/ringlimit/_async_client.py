"""The asyncio client."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any, Self, TypeVar, Unpack

from ._alarm import TaskAlarm
from ._async_batcher import AsyncBatcher, Background
from ._async_transport import AsyncTransport
from ._calls import BATCHED_ENDPOINTS, Calls
from ._errors import Error
from ._exchange import CHECKS, OMITTED, UNBATCHED_PATHS, Batch, Endpoint, Exchange, Omitted
from ._group import BaseGroup
from ._holds import WAITING_TTL, BaseHold
from ._keys import Key
from ._monitor import Monitor
from ._numbers import Number
from ._queue import Queues
from ._refunds import Refund
from ._requests import prepare
from ._turns import TaskTurns
from ._types import Decision, Fields, Json, Limit, Quota, Reset, Usage
from ._waiter import Answer, Waiter
from ._waiting import Wait

T = TypeVar("T")

# A node allows an open request at once or not at all. So the request of a cancelled caller stays open for this long,
# in case a hold is already on its way.
_LAST_ANSWER_SECONDS = 0.1


class _LoopState:
    """What a client has in each event loop. A task in a stopped loop would never leave a queue that loops share."""

    def __init__(self, monitor: Monitor, release: Callable[[str], Coroutine[Any, Any, object]]) -> None:
        self.transport = AsyncTransport(monitor)
        self.background = Background(release)
        self.batchers = {each: AsyncBatcher(each, self.transport, self.background) for each in BATCHED_ENDPOINTS}
        self.checks: AsyncBatcher[Decision] = self.batchers[CHECKS]
        self.turns = {path: TaskTurns(monitor.timeout, self.transport.clock.now) for path in UNBATCHED_PATHS}
        self.queues = Queues()


class AsyncClient(Calls["AsyncHold"]):
    """An asyncio client for a ringlimit cluster. Each event loop has its own connections and waiting lines."""

    async def check(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Decide whether a request is allowed, and count it if so. The only error raised is InputError."""
        return await self._check({"key": key, **fields})

    async def peek(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Return the decision that check would return, without counting anything."""
        return await self._check({"key": key, "peek": True, **fields})

    async def wait(self, key: Key, *, timeout: float | None = None, **fields: Unpack[Fields]) -> Decision:
        """Wait until the request is allowed and its turn has come. Use it to pace outgoing calls.

        The callers of all processes are served in one order. It raises DeniedError as soon as waiting cannot help, or
        would take longer than timeout seconds. For a concurrency limit, use reserve with a timeout.
        """
        return await self._pace({"key": key, **fields}, timeout)

    def group(self, *limits: Limit) -> "AsyncGroup":
        """Return a group, whose calls wait until they fit into all these limits at once."""
        return AsyncGroup(self, limits)

    async def refund(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Give the cost of a request back."""
        return await self._refund({"key": key, **fields})

    async def reset(self, key: Key | Omitted = OMITTED, *, rule: str | None = None, **fields: Unpack[Fields]) -> Reset:
        """Give a key its whole quota back, for all rules or for the named rule.

        To reset an account, pass attributes={"account": name} and no key.
        """
        return await self._reset(key, rule, fields)

    async def usage(self, key: Key | Omitted = OMITTED, **fields: Unpack[Fields]) -> Usage:
        """Report how much of each limit a key has used. For an account, pass attributes={"account": name} alone."""
        return await self._usage(key, fields)

    async def quota(self, key: Key, **fields: Unpack[Fields]) -> Quota:
        """Report how much of the given limit in code a key has used, and count nothing.

        It raises an Error if the owner of the counter does not answer, whatever fail_open says.
        """
        return await self._quota({"key": key, **fields})

    @asynccontextmanager
    async def reserve(
        self,
        key: Key,
        *,
        estimate: Number | None = None,
        ttl: int | None = None,
        timeout: float | Omitted | None = OMITTED,
        **fields: Unpack[Fields],
    ) -> AsyncIterator["AsyncHold"]:
        """Reserve quota while the block runs, after waiting for any delay. A denial raises DeniedError.

        Pass the cost, or an estimate if the cost is not known yet. The default is the limit's estimate, or else 1.

        With a timeout, a denied call waits in line for up to that many seconds, as in wait. None sets no bound.

        The hold is renewed in the background. If the process dies, the hold expires after ttl seconds. The default is
        60, or 15 with a timeout.
        """
        hold = await self._reserve({"key": key, "estimate": estimate, **fields}, ttl, timeout)
        try:
            yield hold
        finally:
            await hold.settle()

    async def close(self) -> None:
        """Wait for the checks, settlements and refunds of the running event loop, and close the idle connections."""
        state = self._state()
        await state.background.finish()
        state.transport.close()
        self._transport.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def _init_connections(self) -> None:
        super()._init_connections()
        self._states: dict[asyncio.AbstractEventLoop, _LoopState] = {}

    def _state(self) -> _LoopState:
        self._notice_fork()
        loop = asyncio.get_running_loop()
        if loop not in self._states:
            self._forget_closed_loops()
            self._states[loop] = _LoopState(self._monitor, self._release)
        return self._states[loop]

    def _forget_closed_loops(self) -> None:
        for loop in list(self._states):
            if loop.is_closed():
                self._states.pop(loop, None)

    async def _check(self, request: Json) -> Decision:
        try:
            return await self._state().checks.send(prepare(request, self._name_prefix))
        except Error as error:
            return self._failed(request, error)

    def _new_hold(self, decision: Decision, ttl: int) -> "AsyncHold":
        return AsyncHold(self, decision, ttl)

    async def _sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def _wait(self, waiter: Waiter) -> Answer:
        return await Wait(self, self._state().queues, TaskAlarm(), waiter).until_allowed()

    async def _send(self, exchange: Exchange[T], seconds: float) -> T:
        transport = self._state().transport
        return await transport.send(exchange, transport.clock.now() + seconds + exchange.open_for)

    async def _send_batched(self, endpoint: Endpoint[T], request: Json) -> T:
        batcher: AsyncBatcher[T] = self._state().batchers[endpoint]
        return await batcher.send(request)

    async def _take_turn(self, path: bytes, send: Callable[[float], Awaitable[T]]) -> T:
        async with self._state().turns[path].take() as seconds:
            return await send(seconds)

    async def _send_open(self, batch: Batch[Answer]) -> None:
        background = self._state().background
        sending = asyncio.create_task(super()._send_open(batch))
        try:
            await asyncio.shield(sending)
        except asyncio.CancelledError:
            background.start(self._withdraw(sending, batch))
            raise

    async def _withdraw(self, sending: asyncio.Task[None], batch: Batch[Answer]) -> None:
        """Close the request, which tells the node that the caller has gone."""
        with suppress(Error, TimeoutError):
            await asyncio.wait_for(sending, _LAST_ANSWER_SECONDS)
        for hold_id in batch.entries[0].take_hold_ids():
            await self._release(hold_id)


class AsyncHold(BaseHold):
    """Quota that is reserved while a request runs."""

    _client: AsyncClient

    async def settle(self, cost: Number | None = None) -> bool:
        """End the hold and count the cost, which defaults to the estimate. Report whether this call stored the cost.

        The work is already done, so a failure goes to on_error. The only error raised is InputError.
        If no node gives a final answer, the client keeps trying in the background for a minute.
        """
        request = self._end(cost)
        if not request:
            return False
        # Starlette cancels every await of a cancelled request, which would leave the quota reserved.
        return await asyncio.shield(self._client._state().background.start(self._send(request)))

    async def _settle(self, cost: Number | None) -> bool:
        return await self.settle(cost)

    def _undo(self, refund: Refund | None) -> list[asyncio.Task[object]]:
        """End the hold at no cost, and send the refund. Return the tasks that wait for the node."""
        background = self._client._state().background
        return [background.start(job()) for job in self._undo_jobs(refund)]


class AsyncGroup(BaseGroup[AsyncClient]):
    """Limits that a call must fit into all at once. Create it with AsyncClient.group."""

    @asynccontextmanager
    async def acquire(
        self,
        key: Key,
        cost: Number | None = None,
        *,
        priority: int = 0,
        timeout: float | None = None,
        ttl: int = WAITING_TTL,
    ) -> AsyncIterator[AsyncHold]:
        """Wait until the call fits into all limits, and hold its slots and its cost while the block runs.

        The cost goes to the limits with an estimate, and defaults to that estimate. Each level of priority moves the
        call ahead by 30 seconds. It raises DeniedError as soon as waiting cannot help, or would take longer than
        timeout seconds. If the process dies, the hold expires after ttl seconds.
        """
        waiter = Waiter(self._checks(key), timeout, ttl, cost, priority)
        hold = await self._client._acquire(waiter, ttl)
        try:
            yield hold
        finally:
            await hold.settle()

    async def pause(self, key: Key, seconds: float) -> None:
        """Keep the waiting calls of all processes from these limits, for up to an hour. A failure raises an Error."""
        await self._client._pause(self._checks(key), seconds)
