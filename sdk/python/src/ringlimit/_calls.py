"""The steps of each call, for both clients. A client adds the public methods, and its way to sleep and send.

Each client has its own _check, because running a coroutine would add to the cost of every blocking check.
"""

from abc import abstractmethod
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Generic, TypeVar

from ._base_client import BaseClient
from ._errors import DeniedError, Error, InputError
from ._exchange import CHECKS, RESERVES, SETTLES, Batch, Call, Endpoint, Exchange, Omitted, key_field
from ._holds import DEFAULT_TTL, WAITING_TTL, BaseHold
from ._keys import Key
from ._numbers import to_cost, to_number
from ._refunds import Refund
from ._requests import prepare, without_none
from ._types import (
    Decision,
    Fields,
    Json,
    Quota,
    Reset,
    Usage,
    parse_decision,
    parse_paused,
    parse_quota,
    parse_reset,
    parse_usage,
)
from ._waiter import ACQUIRE, Answer, Waiter, waiter_for_check

T = TypeVar("T")
HoldT = TypeVar("HoldT", bound=BaseHold)

BATCHED_ENDPOINTS: tuple[Endpoint[Any], ...] = (CHECKS, RESERVES, SETTLES, ACQUIRE)

# A node waits this long for the owners to confirm a pause.
_PAUSE_ANSWER_SECONDS = 2.0


class Calls(BaseClient, Generic[HoldT]):
    async def _pace(self, check: Json, timeout: float | None) -> Decision:
        answer = await self._wait(waiter_for_check(check, timeout))
        if answer.decision.delay:
            await self._sleep(answer.decision.delay)
        return replace(answer.decision, delay=0)

    async def _reserve(self, request: Json, ttl: int | None, timeout: float | Omitted | None) -> HoldT:
        if ttl is None:
            ttl = DEFAULT_TTL if isinstance(timeout, Omitted) else WAITING_TTL
        if not isinstance(timeout, Omitted):
            return await self._acquire(Waiter([request], timeout, ttl), ttl)
        request = {**request, "ttl_s": ttl}
        try:
            decision = await self._send_batched(RESERVES, without_none(prepare(request, self._name_prefix)))
        except Error as error:
            decision = self._failed(request, error)
        if not decision.allowed:
            raise DeniedError(decision) from decision.error
        return await self._begin(decision, ttl)

    async def _acquire(self, waiter: Waiter, ttl: int) -> HoldT:
        answer = await self._wait(waiter)
        return await self._begin(answer.decision, ttl)

    async def _begin(self, decision: Decision, ttl: int) -> HoldT:
        """Take over the hold of an allowed request, and wait for the request's turn."""
        hold = self._new_hold(decision, ttl)
        if decision.delay:
            await hold._wait_for_turn(decision.delay)
        return hold

    async def _settle(self, request: Json) -> bool:
        try:
            return await self._send_batched(SETTLES, request)
        except InputError:
            raise
        except Error as error:
            self._settle_retries.failed(request, error)
            return False

    async def _release(self, hold_id: str) -> None:
        """End a hold whose caller has stopped waiting."""
        await self._settle({"hold": hold_id, "cost": 0})

    async def _refund(self, request: Json) -> Decision:
        call = Call(b"/v1/refund", prepare(request, self._name_prefix), parse_decision)
        return await self._send_in_turn(call)

    async def _send_refund(self, refund: Refund) -> None:
        """No request waits for the refund, so its deadline starts with its turn, even if those ahead have hung."""
        try:
            await self._take_turn(b"/v1/refund", lambda _: self._try_refund(refund))
        except Error as error:
            self._report(error)

    async def _try_refund(self, refund: Refund) -> None:
        if call := refund.call(self._nodes.order, self._name_prefix):
            try:
                await self._send(call, self._timeout)
            except InputError as error:
                refund.drop_unknown_tier(error)
                await self._try_refund(refund)

    async def _reset(self, key: Key | Omitted, rule: str | None, fields: Fields) -> Reset:
        return await self._call_counters(b"/v1/reset", {**key_field(key), "rule": rule, **fields}, parse_reset)

    async def _usage(self, key: Key | Omitted, fields: Fields) -> Usage:
        return await self._call_counters(b"/v1/usage", {**key_field(key), **fields}, parse_usage)

    async def _quota(self, request: Json) -> Quota:
        if not request.get("limit"):
            raise InputError("limit: is missing; for the limits in the rules, call usage", "limit")
        return await self._call_counters(b"/v1/usage", {**request, "literal": True}, parse_quota)

    async def _call_counters(self, path: bytes, request: Json, parse: Callable[[Json], T]) -> T:
        """Read or reset counters."""
        call = Call(path, prepare(request, self._name_prefix), parse, repeatable=True)
        return await self._send_in_turn(call)

    async def _pause(self, checks: Sequence[Json], seconds: float) -> None:
        request = {
            "checks": [prepare(check, self._name_prefix) for check in checks],
            "duration_ms": to_cost("seconds", to_number("seconds", seconds) * 1000),
        }
        call = Call(b"/v1/pause", request, parse_paused, repeatable=True)
        call.open_for = _PAUSE_ANSWER_SECONDS
        await self._send_in_turn(call)

    async def _send_in_turn(self, call: Call[T]) -> T:
        return await self._take_turn(call.path, partial(self._send, call))

    async def _send_open(self, batch: Batch[Answer]) -> None:
        """Send the request of a waiting caller, which the node may keep open."""
        await self._send(batch, self._timeout)

    @abstractmethod
    def _new_hold(self, decision: Decision, ttl: int) -> HoldT: ...

    @abstractmethod
    async def _sleep(self, seconds: float) -> None: ...

    @abstractmethod
    async def _wait(self, waiter: Waiter) -> Answer: ...

    @abstractmethod
    async def _send(self, exchange: Exchange[T], seconds: float) -> T: ...

    @abstractmethod
    async def _send_batched(self, endpoint: Endpoint[T], request: Json) -> T: ...

    @abstractmethod
    async def _take_turn(self, path: bytes, send: Callable[[float], Awaitable[T]]) -> T:
        """Wait for a turn, and call send with the seconds that are left."""
