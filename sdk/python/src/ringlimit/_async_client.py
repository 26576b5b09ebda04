"""The asyncio client."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Self, TypeVar, Unpack

from . import _clock
from ._alarm import TaskAlarm
from ._async_batcher import AsyncBatcher
from ._async_transport import AsyncTransport
from ._base_client import BaseClient
from ._errors import DeniedError, Error, InputError
from ._exchange import OMITTED, Call, Omitted, key_field
from ._holds import DEFAULT_TTL, WAITING_TTL, BaseHold
from ._keys import Key
from ._numbers import Number
from ._refunds import Refund
from ._requests import prepare
from ._types import Decision, Fields, Json, Quota, Reset, Usage, parse_reset, parse_usage
from ._wait import Lines, Wait

T = TypeVar("T")


class AsyncClient(BaseClient):
    """An asyncio client for a ringlimit cluster. Each event loop has its own connections and waiting lines."""

    async def check(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Decide whether a request is allowed, and count it if so. The only error raised is InputError."""
        return await self._check({"key": key, **fields})

    async def peek(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Return the decision that check would return, without counting anything."""
        return await self._check({"key": key, "peek": True, **fields})

    async def wait(self, key: Key, *, timeout: float | None = None, **fields: Unpack[Fields]) -> Decision:
        """Wait until the request is allowed and its turn has come. Use it to pace outgoing calls.

        The callers for one counter are served in order. It raises DeniedError as soon as waiting cannot help, or would
        take longer than timeout seconds. For a concurrency limit, use reserve with a timeout.
        """
        wait, decision = await self._wait_in_line({"key": key, **fields}, timeout, self._check, holds=False)
        try:
            if delay := wait.time_until_turn(_clock.now()):
                await asyncio.sleep(delay)
        except BaseException:
            wait.give_back_turn(_clock.now())
            raise
        return replace(decision, delay=0)

    async def refund(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Give the cost of a request back."""
        return await self._send(self._decision_call(b"/v1/refund", {"key": key, **fields}))

    async def reset(self, key: Key | Omitted = OMITTED, *, rule: str | None = None, **fields: Unpack[Fields]) -> Reset:
        """Give a key its whole quota back, for all rules or for the named rule.

        To reset an account, pass attributes={"account": name} and no key.
        """
        request = {**key_field(key), "rule": rule, **fields}
        return await self._send(self._counter_call(b"/v1/reset", request, parse_reset))

    async def usage(self, key: Key | Omitted = OMITTED, **fields: Unpack[Fields]) -> Usage:
        """Report how much of each limit a key has used. For an account, pass attributes={"account": name} alone."""
        return await self._send(self._counter_call(b"/v1/usage", {**key_field(key), **fields}, parse_usage))

    async def quota(self, key: Key, **fields: Unpack[Fields]) -> Quota:
        """Report how much of the given limit in code a key has used, and count nothing.

        It raises an Error if the owner of the counter does not answer, whatever fail_open says.
        """
        return await self._send(self._quota_call({"key": key, **fields}))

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
        if ttl is None:
            ttl = DEFAULT_TTL if isinstance(timeout, Omitted) else WAITING_TTL
        request = {"key": key, "estimate": estimate, "ttl_s": ttl, **fields}
        if isinstance(timeout, Omitted):
            decision = await self._reserve(request)
        else:
            decision = await self._reserve_in_line(request, timeout)
        if not decision.allowed:
            raise DeniedError(decision) from decision.error
        hold = await self._begin(decision, ttl, self._counter_of(request))
        try:
            yield hold
        finally:
            await hold.settle()

    async def close(self) -> None:
        """Wait for the checks, settlements and refunds of the running event loop, and close the idle connections."""
        await self._batcher().close()
        self._transport.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def _init_connections(self) -> None:
        super()._init_connections()
        self._batchers: dict[asyncio.AbstractEventLoop, AsyncBatcher] = {}
        # Each loop has its own lines, because a task in a stopped loop would never leave its place.
        self._loop_lines: dict[asyncio.AbstractEventLoop, Lines] = {}

    def _batcher(self) -> AsyncBatcher:
        self._notice_fork()
        loop = asyncio.get_running_loop()
        if loop not in self._batchers:
            self._forget_closed_loops()
            self._loop_lines[loop] = Lines(self._spare_turns)
            self._batchers[loop] = AsyncBatcher(AsyncTransport(self._monitor), self._release)
        return self._batchers[loop]

    def _lines(self) -> Lines:
        self._batcher()  # notices a fork or a new loop
        return self._loop_lines[asyncio.get_running_loop()]

    def _free(self, counter: str) -> None:
        for lines in list(self._loop_lines.values()):
            lines.free(counter)

    def _forget_closed_loops(self) -> None:
        for loop in list(self._batchers):
            if loop.is_closed():
                self._batchers.pop(loop, None)
                self._loop_lines.pop(loop, None)

    async def _wait_in_line(
        self, request: Json, timeout: float | None, send: Callable[[Json], Awaitable[Decision]], *, holds: bool
    ) -> tuple[Wait, Decision]:
        """Send the request whenever its line permits, until it is allowed."""
        alarm = TaskAlarm()
        with self._new_wait(self._lines(), request, timeout, alarm.wake, holds=holds) as wait:
            while True:
                step = wait.next_step(_clock.now())
                if not isinstance(step, str):
                    await alarm.sleep(step)
                    continue
                answer = await send({**request, "peek": True} if step == "peek" else request)
                if decision := wait.answered(answer, _clock.now(), _clock.unix_time()):
                    return wait, decision

    async def _reserve_in_line(self, request: Json, timeout: float | None) -> Decision:
        wait, decision = await self._wait_in_line(request, timeout, self._reserve, holds=True)
        try:
            wait.time_until_turn(_clock.now())
        except DeniedError:
            await self._release(decision, self._counter_of(request))
            raise
        return decision

    async def _check(self, request: Json) -> Decision:
        request = self._optional_fields.adapt(request)
        try:
            return await self._batcher().check(prepare(request, self._name_prefix))
        except Error as error:
            if self._optional_fields.note_refusal(request, error):
                return await self._check(request)
            return self._failed(request, error)

    async def _send(self, call: Call[T]) -> T:
        transport = self._batcher().transport
        return await transport.send(call, transport.deadline())

    async def _reserve(self, request: Json) -> Decision:
        """Take a hold. If the caller is cancelled, release the hold when it arrives."""
        batcher = self._batcher()
        try:
            reservation = batcher.start_task(self._send(self._decision_call(b"/v1/reserve", request)))
            return await asyncio.shield(reservation)
        except Error as error:
            return self._failed(request, error)
        except asyncio.CancelledError:
            batcher.start_task(self._release_on_arrival(reservation, self._counter_of(request)))
            raise

    async def _release_on_arrival(self, reservation: asyncio.Task[Decision], counter: str | None) -> None:
        try:
            await self._release(await reservation, counter)
        except Error as error:
            self._report(error)

    async def _begin(self, decision: Decision, ttl: int, counter: str | None = None) -> "AsyncHold":
        """Take over the hold of an allowed request, and wait for the request's turn."""
        hold = AsyncHold(self, decision, ttl, counter)
        if decision.delay:
            try:
                await asyncio.sleep(decision.delay)
            except asyncio.CancelledError:
                await hold.settle(0)  # the request has never run
                raise
        return hold

    async def _release(self, decision: Decision, counter: str | None = None) -> None:
        """End the hold of a check whose caller has stopped waiting."""
        await AsyncHold(self, decision, DEFAULT_TTL, counter).settle(0)

    async def _send_refund(self, refund: Refund) -> None:
        try:
            async with self._batcher().refund_turns:
                await self._try_refund(refund)
        except Error as error:
            self._report(error)

    async def _try_refund(self, refund: Refund) -> None:
        if call := refund.call(self._nodes.order, self._timeout, self._name_prefix):
            try:
                await self._send(call)
            except InputError as error:
                refund.drop_refused_field(error)
                await self._try_refund(refund)


class AsyncHold(BaseHold):
    """Quota that is reserved while a request runs."""

    def __init__(self, client: AsyncClient, decision: Decision, ttl: int, counter: str | None = None) -> None:
        super().__init__(client._renewer, decision, ttl)
        self._client = client
        self._counter = counter

    async def settle(self, cost: Number | None = None) -> bool:
        """End the hold and count the cost, which defaults to the estimate. Report whether this call stored the cost.

        The work is already done, so a failure goes to on_error. The only error raised is InputError.
        If no node gives a final answer, the client keeps trying in the background for a minute.
        """
        call = self._end(cost)
        if not call:
            return False
        # Starlette cancels every await of a cancelled request, which would leave the quota reserved.
        return await asyncio.shield(self._client._batcher().start_task(self._send(call)))

    def _undo(self, refund: Refund | None) -> list[asyncio.Task[object]]:
        """End the hold at no cost, and send the refund. Return the tasks that wait for the node."""
        batcher = self._client._batcher()
        tasks: list[asyncio.Task[object]] = []
        if call := self._end(0):
            tasks.append(batcher.start_task(self._send(call)))
        if refund:
            tasks.append(batcher.start_task(self._client._send_refund(refund)))
        return tasks

    async def _send(self, call: Call[bool]) -> bool:
        try:
            return await self._client._send(call)
        except InputError:
            self._resume()
            raise
        except Error as error:
            self._client._settle_retries.failed(call, error)
            return False
        finally:
            if self._counter:
                self._client._free(self._counter)
