"""The loop of a waiting caller, for both threads and tasks."""

import math
import random
from typing import Any

from . import _clock
from ._alarm import TaskAlarm, ThreadAlarm
from ._calls import Calls
from ._errors import DeniedError, Error, InputError, is_lasting
from ._exchange import Batch, Entry, encode
from ._queue import Place, Queue, Queues
from ._types import Decision, Json
from ._waiter import ACQUIRE, LONGEST_OPEN_SECONDS, Answer, Waiter, cost_of, queue_name

_FIRST_BACKOFF_SECONDS = 0.1
_LAST_BACKOFF_SECONDS = 1.0

# Callers that fail open would otherwise wait for a hung node one after the other.
_FAIL_OPEN_WIDTH = 32

# The default generator would repeat the same pauses in processes that were forked without Python's hooks.
_random = random.SystemRandom()


class Wait:
    """One caller's way through its queue, and its requests to the nodes."""

    def __init__(self, client: Calls[Any], queues: Queues, alarm: ThreadAlarm | TaskAlarm, waiter: Waiter) -> None:
        self._client = client
        self._queues = queues
        self._alarm = alarm
        self._waiter = waiter
        self._end = waiter.deadline(_clock.now())
        self._is_dry_run = waiter.is_dry_run()

    async def until_allowed(self) -> Answer:
        """Return the answer that allows the caller after its delay, or raise DeniedError."""
        try:
            request = self._waiter.request(self._client._name_prefix, self._client._fail_open)
        except InputError as error:
            return Answer(self._decide_failure(error))
        place = Place(cost_of(request), "hold" in request, self._deadline(), self._alarm.wake)
        needs_no_queue = self._is_dry_run or (place.cost == 0 and not place.holds)
        with self._queues.joined(place if needs_no_queue else queue_name(request), place, _clock.now()) as queue:
            await self._reach_front(queue, place)
            return await self._ask_repeatedly(queue, request)

    async def _reach_front(self, queue: Queue, place: Place) -> None:
        while not place.may_ask and not place.is_dismissed:
            await self._alarm.sleep(place.deadline - _clock.now())
            if _clock.now() >= place.deadline:
                queue.expire(place)
        if place.denial is not None and (place.is_dismissed or _clock.now() > self._deadline()):
            raise DeniedError(place.denial) from place.denial.error

    async def _ask_repeatedly(self, queue: Queue, request: Json) -> Answer:
        backoff = _FIRST_BACKOFF_SECONDS
        while True:
            asked_at = _clock.now()
            if self._end != math.inf:
                request["max_wait_ms"] = max(int((self._deadline() - asked_at) * 1000), 0)
            has_waited = "ticket" in request
            with self._queues.open_request(is_wanted=has_waited or queue.denial is not None) as is_open:
                answer = await self._ask(request, is_open, backoff)
            queue.note(answer, has_waited=has_waited, asked_at=asked_at, now=_clock.now())
            if answer.decision.allowed:
                return answer
            error = answer.decision.error
            if answer.is_final or request.get("max_wait_ms") == 0:
                raise DeniedError(answer.decision) from error
            backoff = min(2 * backoff, _LAST_BACKOFF_SECONDS) if error else _FIRST_BACKOFF_SECONDS
            if answer.ticket:
                request["ticket"] = answer.ticket
            # Only an open request is woken, so a caller that can open one does so at once.
            if is_open or not answer.ticket or not self._queues.can_open_request():
                await self._sleep_until(min(_clock.now() + answer.retry_in, self._deadline()))
            if error and _clock.now() >= self._deadline():
                raise DeniedError(answer.decision) from error

    async def _ask(self, request: Json, is_open: bool, backoff: float) -> Answer:
        try:
            if not is_open:
                return await self._client._send_batched(ACQUIRE, request)
            entry: Entry[Answer] = Entry(encode(request))
            await self._client._send_open(Batch(ACQUIRE, [entry], LONGEST_OPEN_SECONDS))
            return entry.result()
        except Error as error:
            decision = self._decide_failure(error)
            if decision.allowed:
                return Answer(decision, width=_FAIL_OPEN_WIDTH)
            return Answer(decision, is_final=is_lasting(error), retry_in=_random.uniform(backoff / 2, backoff))

    def _decide_failure(self, error: Error) -> Decision:
        if self._is_dry_run:
            return self._client._failed(self._waiter.checks[0], error)
        return self._client._undecided(error)

    def _deadline(self) -> float:
        return self._end - self._waiter.time_needed()

    async def _sleep_until(self, end: float) -> None:
        while (seconds := end - _clock.now()) > 0:
            await self._alarm.sleep(seconds)
