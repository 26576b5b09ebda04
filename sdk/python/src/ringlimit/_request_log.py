"""One key's log of requests in the cluster, for throttles whose rate can differ from one request to the next."""

import math
from collections.abc import Callable
from typing import NamedTuple, TypeVar

from . import _clock
from ._client import Client
from ._denials import Denials
from ._errors import Error, UnavailableError
from ._options import Durability
from ._store_fields import CLOSED_LIMIT, StoreFields
from ._types import Decision, Json, Limit
from ._used_up import UsedUpKeys

T = TypeVar("T")

_MAX_LOG_LIMIT = 1_000_000
_MAX_REQUESTS = 10**15


class Rate(NamedTuple):
    requests: int
    seconds: float

    @classmethod
    def of(cls, requests: float, seconds: float) -> "Rate":
        """Accept any numbers, such as an infinite number of requests."""
        return cls(math.ceil(min(max(requests, 0), _MAX_REQUESTS)), max(float(seconds), 0.001))

    @property
    def window(self) -> str:
        return f"{round(self.seconds * 1000)}ms"


class Names(NamedTuple):
    """What people call a log's client and its limit. An empty name is unknown."""

    client: str = ""
    label: str = ""


class _Usage(NamedTuple):
    """The number of requests in a log, and the ages of the newest and the oldest request in seconds."""

    requests: int = 0
    newest: float = 0
    oldest: float = 0

    def ages(self) -> list[float]:
        """Nodes do not report the other ages, so spread them evenly."""
        count = min(self.requests, _MAX_LOG_LIMIT)
        step = (self.oldest - self.newest) / max(count - 1, 1)
        return [self.newest + step * index for index in range(count)]


class Cluster:
    """A client, and what this process remembers about keys."""

    def __init__(self, client: Client, durability: Durability | None) -> None:
        self.client = client
        self.durability = durability
        self.denials = Denials()
        self.store_fields = StoreFields()
        self.used_up = UsedUpKeys()


class RequestLog:
    """The limit's name does not depend on the rate, so the nodes keep the log when the rate changes."""

    def __init__(self, cluster: Cluster, name: str, key: str, rate: Rate, names: Names) -> None:
        self._cluster = cluster
        self._client = cluster.client
        self._name = name
        self._key = key
        self._rate = rate
        self._names = names
        self._key_and_rate = f"{name} {rate.requests} {rate.window} {key}"
        self.failure: Decision | None = None
        """The result of a call that the cluster did not decide. Later calls return it instead of waiting again."""

    def take(self, count: int) -> Decision:
        """Add requests to the log if the rate allows them."""
        denials = self._cluster.denials
        question = (self._name, self._rate, count)
        if (repeated := denials.repeat(self._key, question)) is not None:
            return repeated
        decision = self._take_from_nodes(count)
        if decision.allowed or decision.error:
            denials.discard(self._key)
        else:
            denials.add(self._key, question, decision, decision.retry_after)
        return decision

    def _take_from_nodes(self, count: int) -> Decision:
        room = self._rate.requests
        decision = self._decide(self._log(min(room, _MAX_LOG_LIMIT)), count, peek=False)
        if room > _MAX_LOG_LIMIT and not decision.allowed:  # nodes refuse a longer log, so estimate the rest
            rest = self._log(room - _MAX_LOG_LIMIT)
            rest["algorithm"] = "sliding_window_counter"
            decision = self._decide(rest, count, peek=False)
        if decision.allowed or decision.remaining is None:
            return decision
        if decision.retry_after is None:  # the rate is 0
            decision.retry_after = self._rate.seconds
        self._cluster.used_up.add(self._key_and_rate, _clock.now() + decision.retry_after)
        return decision

    def add(self, count: int) -> Decision:
        """Add requests to the log, even beyond the rate.

        A lookup shows the limit of the latest check, so the last check always has the rate's limit.
        """
        if not 0 < self._rate.requests <= _MAX_LOG_LIMIT:
            return self._decide(self._longest_log(), count, peek=False)
        log = self._log(self._rate.requests)
        decision = self._decide(log, count, peek=False)
        if decision.allowed or decision.error or decision.reason == "blocked":
            return decision
        decision = self._decide(self._longest_log(), count, peek=False)
        self._decide(log, self._rate.requests, peek=False)  # is denied, because the log is not empty
        return decision

    def report_denial(self) -> None:
        """Make the nodes' statistics show a denial that a throttle has decided from the history."""
        try:
            self._call(self._client.check, CLOSED_LIMIT)
        except Error as error:
            self._client._report(error)

    def remove(self, count: int) -> None:
        """Remove the newest requests. A failure goes to on_error."""
        self._cluster.used_up.discard(self._key_and_rate)
        self._cluster.denials.discard(self._key)
        try:
            self._call(self._client.refund, self._longest_log(), cost=count)
        except Error as error:
            self._client._report(error)

    def clear(self) -> bool:
        """Remove all requests, and report whether that worked. A failure goes to on_error."""
        self._cluster.used_up.discard(self._key_and_rate)
        self._cluster.denials.discard(self._key)
        limits = [self._longest_log()]
        if self._rate.requests > _MAX_LOG_LIMIT:
            limits.append({**self._longest_log(), "algorithm": "sliding_window_counter"})
        try:
            for limit in limits:
                self._call(self._client.reset, limit)
        except Error as error:
            self._client._report(error)
            return False
        return True

    def ages(self) -> list[float]:
        """Return the age of each request in seconds, the newest first."""
        return self._usage(self._longest_log()).ages()

    def _usage(self, limit: Limit) -> _Usage:
        decision = self._decide(limit, 1, peek=True)
        if decision.error:
            return _Usage()
        if decision.reason == "blocked" or decision.limit is None or decision.remaining is None:  # banned or exempt
            return _Usage(0 if decision.allowed else self._rate.requests)
        requests = decision.limit - decision.remaining
        if decision.source == "fallback" or requests == 0:
            return _Usage(requests)
        newest = self._age(limit, decision.limit)
        oldest = newest if requests == 1 else self._age(limit, decision.remaining + 1)
        return _Usage(requests, newest, max(oldest, newest))

    def _age(self, limit: Limit, cost: int) -> float:
        """Return the age of the entry that must expire before a request with this cost is allowed."""
        wait = self._decide(limit, cost, peek=True).retry_after
        return max(self._rate.seconds - wait, 0) if wait else 0

    def _decide(self, limit: Limit, cost: int, *, peek: bool) -> Decision:
        if self.failure is not None:
            return self.failure
        call = self._client.peek if peek else self._client.check
        decision = self._call(call, limit, cost=cost)
        is_large_peek = peek and cost > 1  # may exceed a node's share of the limit, although a request would fit
        if decision.reason == "unavailable" and not is_large_peek:
            decision = self._decide_without_owner()
        if decision.error:
            self.failure = decision
        return decision

    def _call(self, method: Callable[..., T], limit: Limit, **extra: int) -> T:
        plain: Json = {**extra, "limit": limit, "secret": True}
        return method(self._key, **self._cluster.store_fields.add(plain, self._names.client, self._names.label))

    def _decide_without_owner(self) -> Decision:
        """A flood can make the owner answer too late, so a key that has used up its rate stays denied."""
        if time_left := self._cluster.used_up.time_left(self._key_and_rate, _clock.now()):
            return Decision(allowed=False, retry_after=time_left)
        return self._client._undecided(UnavailableError("the node that owns the counter did not answer"))

    def _log(self, requests: int) -> Limit:
        limit = Limit(name=self._name, algorithm="sliding_window_log", limit=requests, window=self._rate.window)
        if self._cluster.durability:
            limit["durability"] = self._cluster.durability
        return limit

    def _longest_log(self) -> Limit:
        """The default durability may lose a share of the limit in a crash, which here would be the whole log."""
        return {**self._log(_MAX_LOG_LIMIT), "durability": self._cluster.durability or "sync"}
