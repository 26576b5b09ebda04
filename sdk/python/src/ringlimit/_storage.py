"""The operations of the storages for limits. The asyncio storage inherits them, and the blocking storage runs them.

All times come from durations, because this host's clock may differ from the nodes' clocks.
"""

import re
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import lru_cache
from typing import Any, Literal, Unpack

from . import _clock
from ._base_client import BaseClient
from ._denials import Denials
from ._errors import Error, InputError, UnavailableError
from ._fake_clock import FakeClockGuard
from ._keys import fit, short_key
from ._requests import PreparedLimit, prepare_limit
from ._storage_limits import (
    CACHED_RATES,
    MAX_COUNT,
    Rate,
    counter,
    limits_of,
    log,
    parse_key,
    parse_rate,
    parts_per_hit,
    rate_of,
    sliding_counter,
)
from ._storage_names import client_of, label_of, watch_keys
from ._storage_settings import Settings
from ._store_fields import CLOSED_LIMIT, StoreFields
from ._types import Decision, Json, Limit
from ._used_up import UsedUpKeys

_MAX_APPLICATION_LETTERS = 16

Method = Literal["check", "peek", "refund", "reset"]


class Operations:
    def __init__(self, settings: Settings[Any], call: Callable[[Method, str, Json], Awaitable[Any]]) -> None:
        """call runs a method of the client with a key and fields."""
        self._client: BaseClient = settings.client
        self._call = call
        self._durability = settings.durability
        self._prefix = f"{settings.key_prefix}:" if settings.key_prefix else ""
        self._application = re.split("[^A-Za-z]", settings.key_prefix[:_MAX_APPLICATION_LETTERS])[0]
        self._store_fields = StoreFields()
        self._denials = Denials()
        self._used_up = UsedUpKeys()
        self._clock_guard = FakeClockGuard()
        self._prepared = lru_cache(CACHED_RATES, typed=True)(self._prepare)
        watch_keys()

    async def incr(self, key: str, expiry: int, amount: int = 1) -> int:
        cost = _whole_cost(amount)
        if cost == 0:
            return await self._read_count(key)
        if cost < 0:
            return _count(await self._refund(key, counter(key), -cost))
        decision = await self._decide("check", key, counter(key, expiry), cost)
        count = _count(decision)
        if decision.remaining is not None:
            await self._remember_count(key, count)
        return count

    async def get(self, key: str) -> int:
        return await self._read_count(key)

    async def get_expiry(self, key: str) -> float:
        time_left = await self._time_left(key)
        return time.time() + time_left

    async def acquire_entry(self, key: str, limit: int, expiry: int, amount: int = 1) -> bool:
        cost = _whole_cost(amount)
        if cost <= 0:  # Redis removes no entries either
            return True
        decision = await self._decide("check", key, log(limit, expiry), cost)
        self._remember_denial(key, decision, 1)
        if decision.allowed:
            self._clock_guard.record_hit(key, cost, expiry)
        elif decision.remaining is not None:  # the key is not blocked, and the cluster has decided
            self._clock_guard.check_denial(key, cost, limit)
        return decision.allowed

    async def get_moving_window(self, key: str, limit: int, expiry: int) -> tuple[float, int]:
        entries, time_left = await self._usage(key, log(limit, expiry), 1)
        return time.time() + (time_left or expiry) - expiry, entries

    async def acquire_sliding_window_entry(self, key: str, limit: int, expiry: int, amount: int = 1) -> bool:
        cost = _whole_cost(amount) * parts_per_hit(limit)
        if cost == 0:
            return True
        if cost < 0:
            decision = await self._refund(key, sliding_counter(limit, expiry), -cost)
            return decision.allowed
        decision = await self._decide("check", key, sliding_counter(limit, expiry), cost)
        self._remember_denial(key, decision, parts_per_hit(limit))
        return decision.allowed

    async def get_sliding_window(self, key: str, expiry: int) -> tuple[int, float, int, float]:
        """Nodes report only the weighted count, so present it as the count of the current window."""
        parsed = parse_key(key)
        if not parsed:
            raise InputError("the sliding window counter needs a key from RateLimitItem.key_for", "key")
        limit, _ = parsed
        hits, time_left = await self._usage(key, sliding_counter(limit, expiry), parts_per_hit(limit))
        if hits == 0:
            return 0, 0.0, 0, 0.0
        # The strategy takes the last result modulo the expiry, so a whole window would become no wait at all.
        return 0, 0.0, hits, expiry + min(time_left, expiry - 0.001)

    async def clear(self, key: str) -> None:
        self._used_up.discard(self._key(key))
        try:
            for limit in limits_of(key):
                await self._call("reset", self._key(key), _fields(key, self._prepared(rate_of(key), **limit)))
        except Error as error:
            if not self._client._fail_open or isinstance(error, InputError):
                raise
            self._client._report(error)  # an application may clear a limit at each login
        self._denials.discard(key)

    async def check(self) -> bool:
        decision: Decision = await self._call("peek", "health", {"limit": self._configured(counter("health"))})
        return decision.error is None and decision.reason != "unavailable"

    async def _report_denial(self, key: str) -> None:
        """Make the nodes' statistics show a denial that the library has decided after a peek."""
        if self._denials.repeat(key, "report") is not None:
            return
        fields = self._store_fields.add({"limit": CLOSED_LIMIT, "secret": True}, client_of(key), label_of(rate_of(key)))
        try:
            decision = await self._call("check", self._key(key), fields)
        except Error as error:
            self._client._report(error)
        else:
            self._denials.add(key, "report", decision, None)

    async def _read_count(self, key: str) -> int:
        return _count(await self._decide("peek", key, counter(key), 1))

    async def _time_left(self, key: str) -> float:
        """Return how long a fixed window lasts. A request for the whole limit would have to wait that long."""
        decision = await self._decide("peek", key, counter(key), MAX_COUNT)
        return decision.retry_after or 0

    async def _usage(self, key: str, limit: Limit, hit_cost: int) -> tuple[int, float]:
        """Return the number of hits, and the time until that number falls."""
        most = int(limit["limit"]) // hit_cost
        decision = await self._decide("peek", key, limit, hit_cost)
        self._remember_denial(key, decision, hit_cost)
        if decision.remaining is None:  # the key is exempt or blocked, or the cluster has not decided
            return 0 if decision.allowed else most, decision.retry_after or 0
        left = decision.remaining // hit_cost
        if 0 < left < most:
            decision = await self._decide("peek", key, limit, (left + 1) * hit_cost)
        return most - left, decision.retry_after or 0

    async def _refund(self, key: str, limit: Limit, cost: int) -> Decision:
        self._used_up.discard(self._key(key))
        return await self._decide("refund", key, limit, min(cost, int(limit["limit"])))

    async def _decide(self, method: Method, key: str, limit: Limit, cost: int) -> Decision:
        """Raise an error if nothing was decided, as the Redis storage does, unless the client fails open.

        The library may allow a request after an error, so a failure that a flood can cause becomes a denial instead.
        """
        question = (method, limit["algorithm"], limit["limit"], cost)
        if (repeated := self._denials.repeat(key, question)) is not None:
            return repeated
        prepared = self._prepared(rate_of(key), **limit)
        decision: Decision
        try:
            decision = await self._call(method, self._key(key), _fields(key, prepared, cost=min(cost, MAX_COUNT)))
        except Error as error:
            decision = self._client._undecided(error)
        if decision.reason == "unavailable":
            decision = self._decide_without_owner(key)
        elif _shows_no_room(method, prepared, decision):
            seconds_left = decision.retry_after or self._used_up.time_left(self._key(key), _clock.now())
            self._denials.add(key, question, decision, seconds_left)
        else:
            self._denials.discard(key)
        if decision.error and not decision.allowed and not decision.error.overloaded:
            raise decision.error
        return decision

    def _prepare(self, rate: Rate, **limit: Unpack[Limit]) -> PreparedLimit:
        """Return the limit that the nodes get for all keys with this rate."""
        sent = {**self._configured(limit), "label": self._store_fields.fit_label(label_of(rate))}
        if nominal_limit := _nominal_limit(rate, limit):
            sent["nominal_limit"] = nominal_limit
            sent["durability"] = self._durability or "auto"  # a node applies this to the nominal limit
        return prepare_limit(sent, self._client._name_prefix)

    def _decide_without_owner(self, key: str) -> Decision:
        """A flood can make the owner answer too late, so a key that has used up its limit stays denied."""
        error = UnavailableError("the node that owns the counter did not answer")
        if time_left := self._used_up.time_left(self._key(key), _clock.now()):
            self._client._report(error)
            return Decision(allowed=False, retry_after=time_left)
        return self._client._undecided(error)

    async def _remember_count(self, key: str, count: int) -> None:
        limit, _ = parse_key(key) or (MAX_COUNT, 0)
        if count < limit:
            self._used_up.discard(self._key(key))
        elif not self._used_up.time_left(self._key(key), _clock.now()):
            with suppress(Error):  # the hit itself has been decided
                time_left = await self._time_left(key)
                self._used_up.add(self._key(key), _clock.now() + time_left)

    def _remember_denial(self, key: str, decision: Decision, hit_cost: int) -> None:
        if decision.remaining is None:
            return
        if decision.remaining < hit_cost and decision.retry_after:
            self._used_up.add(self._key(key), _clock.now() + decision.retry_after)
        else:
            self._used_up.discard(self._key(key))

    def _configured(self, limit: Limit) -> Limit:
        """Apply the storage's options to a limit."""
        limit = limit.copy()
        if self._application:
            limit["name"] = f"{self._application}-{limit['name']}"
        if self._durability:
            limit["durability"] = self._durability
        return limit

    def _key(self, key: str) -> str:
        return short_key(self._prefix + key)


def _fields(key: str, limit: PreparedLimit, **extra: int) -> Json:
    fields: Json = {**extra, "limit": limit, "secret": True}
    if client := client_of(key):
        fields["client"] = fit(client)
    return fields


def _shows_no_room(method: Method, limit: PreparedLimit, decision: Decision) -> bool:
    if method == "refund" or decision.error:
        return False
    nominal_limit: int | None = limit.get("nominal_limit")
    if nominal_limit is None or decision.remaining is None:
        return not decision.allowed
    count = MAX_COUNT - decision.remaining
    return count > nominal_limit if method == "check" else count >= nominal_limit


def _nominal_limit(rate: Rate, limit: Limit) -> int | None:
    """Return the library's limit if the nodes only count."""
    parsed = parse_rate(rate) if limit["algorithm"] == "fixed_window" else None
    return parsed[0] if parsed and 0 < parsed[0] <= MAX_COUNT else None


def _count(decision: Decision) -> int:
    if not decision.allowed:  # the key is blocked, or the cluster is overloaded
        return MAX_COUNT
    if decision.remaining is None:  # the key is exempt, or the storage has failed open
        return 0
    return MAX_COUNT - decision.remaining


def _whole_cost(amount: Any) -> int:
    """Accept a whole number of any type, such as 2.0 or "2", as Redis does."""
    if isinstance(amount, int):
        return int(amount)
    with suppress(OverflowError, TypeError, ValueError):
        if float(amount).is_integer():
            return int(float(amount))
    raise InputError(f"the cost is {amount!r}; it must be a whole number", "cost")
