"""Sends the attempts of an HTTP library through a group. It is written once, for threads and tasks."""

import math
from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from contextvars import ContextVar
from datetime import UTC
from email.utils import parsedate_to_datetime
from typing import Any

from . import _clock
from ._calls import Calls
from ._errors import Error
from ._group import BaseGroup
from ._holds import WAITING_TTL, BaseHold
from ._keys import Key
from ._numbers import Number, to_cost
from ._types import Decision
from ._waiter import Waiter

_LONGEST_PAUSE_SECONDS = 60.0
_RECENT_CALLS = 20

# Under a backlog, every call is sent at the last moment, so the time that answers have just needed is not enough.
_TIME_MARGIN = 1.25


class AnswerTimes:
    """Estimates how long an answer needs, from the moment that its request is sent to the end of its body."""

    def __init__(self) -> None:
        self._recent: deque[float] = deque(maxlen=_RECENT_CALLS)
        self._usual = 0.0

    def needed(self) -> float:
        return self._usual * _TIME_MARGIN

    def note(self, seconds: float, *, is_complete: bool) -> None:
        """An answer that did not arrive would have needed at least this long."""
        self._recent.append(seconds if is_complete else max(seconds, self._usual))
        ordered = sorted(self._recent)
        self._usual = ordered[len(ordered) * 9 // 10]


class Attempt:
    """An allowed request. Its slots end with its body, and its tokens stay held until they are reported."""

    def __init__(self, slots: BaseHold, tokens: BaseHold, times: AnswerTimes) -> None:
        self.status = 0
        self.awaits_report = False
        self._slots = slots
        self._tokens = tokens
        self._times = times
        self._sent_at = _clock.now()
        self._has_ended = False
        self._cost: int | None = None

    async def end(self, *, is_complete: bool) -> None:
        if self._has_ended:
            return
        self._has_ended = True
        if self.status < 400:  # a refusal says nothing about the time for an answer
            self._times.note(_clock.now() - self._sent_at, is_complete=is_complete)
        try:
            await self._slots._settle(None)
        finally:
            await self._settle_if_known()

    async def report(self, cost: int | None) -> None:
        """Take the real cost, or None if no further report will come."""
        if cost is not None:
            self._cost = cost
        self.awaits_report = False
        await self._settle_if_known()

    async def _settle_if_known(self) -> None:
        if self._has_ended and not self.awaits_report:
            await self._tokens._settle(0 if self.status == 429 else self._cost)


class Scope:
    """The attempts that a library makes for one call of the application."""

    def __init__(self, timeout: float | None) -> None:
        self.deadline = Waiter((), timeout).deadline(_clock.now())
        self.is_over = False
        self._latest: Attempt | None = None  # the latest attempt that has been answered

    async def spent(self, cost: Number) -> None:
        units = to_cost("cost", cost)
        if self._latest:
            await self._latest.report(units)

    async def follow(self, attempt: Attempt | None) -> None:
        """Let later reports apply to this attempt. The previous attempt keeps the cost that it has."""
        previous, self._latest = self._latest, attempt
        if attempt:
            attempt.awaits_report = not self.is_over and attempt.status != 429
        if previous:
            await previous.report(None)

    async def end(self) -> None:
        self.is_over = True
        await self.follow(None)


class Sender(ABC):
    """A thread's methods block, so they never suspend a coroutine."""

    def __init__(
        self,
        group: BaseGroup[Any],
        key: Key | Callable[[Any], Key] | None,
        priority: int,
        base_for: Callable[[Any], Any],
    ) -> None:
        self.scope: ContextVar[Scope | None] = ContextVar("ringlimit.call", default=None)
        self._group = group
        self._client: Calls[BaseHold] = group._client
        self._base_for = base_for  # returns the transport that sends a request
        self._key = key
        self._priority = priority
        self._times = AnswerTimes()

    async def send(self, request: Any) -> Any:
        """Wait for the group, send the request, and return a response whose body ends the attempt."""
        key = self._key_of(request)
        scope = self.scope.get()
        if scope and scope.is_over:  # a task has inherited it
            scope = None
        if scope:
            await scope.follow(None)
        attempt = await self._begin(key, scope)
        try:
            if scope:
                _shorten_timeouts(request, scope.deadline - _clock.now())
            response = await self._round_trip(request)
        except BaseException:
            await attempt.end(is_complete=False)
            raise
        attempt.status = response.status_code
        self._watch_body(request, response, attempt)
        try:
            if scope:
                await scope.follow(attempt)
            await self._obey_retry_after(key, response)
        except BaseException:
            await self._close(response)
            raise
        if response.is_closed:  # the base has read the body
            await attempt.end(is_complete=True)
        return response

    def _key_of(self, request: Any) -> Key:
        if self._key is None:
            host: str = request.url.netloc.decode().lower()
            return host
        return self._key(request) if callable(self._key) else self._key

    async def _begin(self, key: Key, scope: Scope | None) -> Attempt:
        waiter = Waiter(self._group._checks(key), None, WAITING_TTL, priority=self._priority)
        if scope:
            waiter.timeout = max(scope.deadline - _clock.now(), 0)
            waiter.time_needed = self._times.needed
            waiter.splits_hold = True
        answer = await self._client._wait(waiter)
        slots = await self._client._begin(Decision(allowed=True, hold_id=answer.slots_hold_id), WAITING_TTL)
        try:
            tokens = await self._client._begin(answer.decision, WAITING_TTL)
        except BaseException:
            await slots._settle(None)
            raise
        return Attempt(slots, tokens, self._times)

    async def _obey_retry_after(self, key: Key, response: Any) -> None:
        if response.status_code not in (429, 503):
            return
        seconds = retry_after(response.headers.get("Retry-After", ""), _clock.unix_time())
        if not seconds:
            return
        try:
            await self._client._pause(self._group._checks(key), seconds)
        except Error as error:
            self._client._report(error)

    @abstractmethod
    async def _round_trip(self, request: Any) -> Any: ...

    @abstractmethod
    def _watch_body(self, request: Any, response: Any, attempt: Attempt) -> None: ...

    @abstractmethod
    async def _close(self, response: Any) -> None: ...


def retry_after(header: str, unix_time: float) -> float:
    """Return the seconds to pause for a Retry-After header, or 0 if it is not valid."""
    seconds = 0.0
    try:
        seconds = float(header)
    except ValueError:
        with suppress(ValueError, OverflowError):
            date = parsedate_to_datetime(header)
            seconds = date.replace(tzinfo=date.tzinfo or UTC).timestamp() - unix_time
    return min(seconds, _LONGEST_PAUSE_SECONDS) if seconds > 0 else 0


def _shorten_timeouts(request: Any, time_left: float) -> None:
    if time_left == math.inf:
        return
    longest = max(time_left, 0.001)  # a socket with a timeout of 0 would not report a timeout
    given = request.extensions.get("timeout", {})
    timeouts = {step: min(given.get(step) or longest, longest) for step in ("connect", "read", "write", "pool")}
    request.extensions = {**request.extensions, "timeout": timeouts}
