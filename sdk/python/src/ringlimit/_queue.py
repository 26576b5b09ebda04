"""Keeps a process's callers for the same limits, key and priority in order. This module does no I/O."""

import math
import threading
from collections import OrderedDict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

from ._types import Decision
from ._waiter import Answer

_MAX_OPEN_REQUESTS = 32


@dataclass(slots=True, eq=False)
class Place:
    cost: int
    holds: bool
    deadline: float
    wake: Callable[[], None]
    may_ask: bool = False
    denial: Decision | None = None  # of a caller ahead, while this caller was asleep
    is_dismissed: bool = False


class Queue:
    """Only its first callers ask the nodes, which keep the order between processes."""

    def __init__(self, lock: threading.Lock) -> None:
        self._lock = lock
        self.denial: Answer | None = None  # the latest answer that said to wait, until a caller does not have to
        self._width = 1
        self._narrowed_at = -math.inf
        self._asking = 0
        self._sleepers: OrderedDict[Place, int] = OrderedDict()  # with the units that each is known to need
        self._unjudged: dict[Place, None] = {}  # the sleepers that have not been compared with a denial yet
        self._units = 0  # of all sleepers

    def note(self, answer: Answer, *, has_waited: bool, asked_at: float, now: float) -> None:
        if answer.is_final:  # it is about one caller's cost or deadline
            return
        with self._lock:
            if answer.width < self._width or not answer.decision.allowed:
                self._narrowed_at = now
            # An answer that has crossed a narrower one would let callers race for the last units, and lose their order.
            self._width = answer.width if asked_at > self._narrowed_at else min(answer.width, self._width)
            if not answer.decision.allowed:
                self.denial = answer
                self._judge(now)
            elif not has_waited:
                self.denial = None

    def expire(self, place: Place) -> None:
        """End a sleeper's wait. If nothing suggests that the quota is used up, even a timeout of 0 gets an answer."""
        with self._lock:
            if place not in self._sleepers:
                return
            if place.denial is not None:
                self._dismiss(place, self.denial.decision if self.denial else place.denial)
            else:
                self._release(place)

    def _join(self, place: Place, now: float) -> None:
        self._sleepers[place] = 0
        self._unjudged[place] = None
        self._advance()
        self._judge(now)

    def _leave(self, place: Place) -> None:
        if place.may_ask:
            self._asking -= 1
        self._remove_sleeper(place)
        self._advance()

    def _advance(self) -> None:
        while self._sleepers and self._asking < self._width:
            self._release(next(iter(self._sleepers)))

    def _judge(self, now: float) -> None:
        """Spare each sleeper a wait that is certain to be in vain."""
        if not self.denial:
            return
        denial, pace = self.denial.decision, self.denial.pace
        largest_limit = max(each.limit or 0 for each in (denial, *denial.limits))
        unjudged, self._unjudged = self._unjudged, {}
        for place in unjudged:
            place.denial = denial
            if 0 < largest_limit < place.cost:  # the node tells it at once if its cost can never fit
                self._release(place)
            elif pace:
                units = 1 if pace.is_per_call or place.holds else place.cost  # a hold may cost next to nothing
                least_wait = (self._units + units - pace.burst) * pace.unit
                if now + least_wait > place.deadline:
                    self._dismiss(place, replace(denial, retry_after=least_wait))
                else:
                    self._sleepers[place] = units
                    self._units += units

    def _release(self, place: Place) -> None:
        self._remove_sleeper(place)
        self._asking += 1
        place.may_ask = True
        place.wake()

    def _dismiss(self, place: Place, denial: Decision) -> None:
        self._remove_sleeper(place)
        place.denial = denial
        place.is_dismissed = True
        place.wake()

    def _remove_sleeper(self, place: Place) -> None:
        self._units -= self._sleepers.pop(place, 0)
        self._unjudged.pop(place, None)


class Queues:
    """The queues of a client's threads, or of the tasks in one event loop."""

    def __init__(self) -> None:
        self._lock = threading.Lock()  # nothing blocks while it is held, so it also suits tasks and green threads
        self.by_name: dict[object, Queue] = {}
        self._open_requests = 0

    def can_open_request(self) -> bool:
        return self._open_requests < _MAX_OPEN_REQUESTS

    @contextmanager
    def open_request(self, *, is_wanted: bool) -> Iterator[bool]:
        """Yield whether a request may be open, which takes a connection of its own."""
        with self._lock:
            is_open = is_wanted and self.can_open_request()
            self._open_requests += is_open
        try:
            yield is_open
        finally:
            with self._lock:
                self._open_requests -= is_open

    @contextmanager
    def joined(self, name: object, place: Place, now: float) -> Iterator[Queue]:
        with self._lock:
            if name not in self.by_name:
                self.by_name[name] = Queue(self._lock)
            queue = self.by_name[name]
            queue._join(place, now)
        try:
            yield queue
        finally:
            with self._lock:
                queue._leave(place)
                if not queue._asking and self.by_name.get(name) is queue:  # then it has no sleepers either
                    del self.by_name[name]
