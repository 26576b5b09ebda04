"""Holds, and the thread that renews them. The asyncio client uses a thread too, so a busy event loop loses no hold."""

import logging
import math
import threading
from abc import abstractmethod
from collections.abc import Callable, Coroutine
from functools import partial
from typing import TYPE_CHECKING, Any
from weakref import WeakKeyDictionary

from . import _clock
from ._errors import Error, InputError, NodeError
from ._exchange import Call
from ._numbers import Number, to_cost
from ._refunds import Refund
from ._types import Decision, Json, parse_unknown_holds

if TYPE_CHECKING:
    from ._calls import Calls

DEFAULT_TTL = 60
# Other workers wait for the slots of a worker that has died, so a hold that was waited for expires sooner.
WAITING_TTL = 15

_MAX_HOLDS_PER_CALL = 1000
_RENEWALS_PER_TTL = 3

Job = Callable[[], Coroutine[Any, Any, object]]

_logger = logging.getLogger("ringlimit")


class BaseHold:
    def __init__(self, client: "Calls[Any]", decision: Decision, ttl: int) -> None:
        self.decision = decision
        self._id = decision.hold_id
        self._ttl = ttl
        self._client = client
        self._renewer = client._renewer
        if self._id:
            self._renewer.add(self)

    @abstractmethod
    async def _settle(self, cost: Number | None) -> bool:
        """The public method settle, for the logic that threads and tasks share."""

    async def _wait_for_turn(self, delay: float) -> None:
        try:
            await self._client._sleep(delay)
        except GeneratorExit:  # the garbage collector is ending a task, which can await nothing more
            raise
        except BaseException:
            await self._settle(0)  # the request has never run
            raise

    def _undo_jobs(self, refund: Refund | None) -> list[Job]:
        """Return the jobs that end the hold at no cost, and send the refund."""
        jobs: list[Job] = []
        if request := self._end(0):
            jobs.append(partial(self._send, request))
        if refund:
            jobs.append(partial(self._client._send_refund, refund))
        return jobs

    def _end(self, cost: Number | None) -> Json | None:
        """Return the request that settles the hold, or None if nothing is held. Pass it to _send."""
        if not self._id:
            return None
        request: Json = {"hold": self._id}
        if cost is not None:
            request["cost"] = to_cost("cost", cost)
        self._id = None
        return request

    async def _send(self, request: Json) -> bool:
        """Renew the hold until its settle has been answered, which may have to wait behind many others."""
        try:
            return await self._client._settle(request)
        except InputError:  # the node has refused the cost, and still has the hold
            self._id = self.decision.hold_id
            raise
        finally:
            if not self._id:
                self._renewer.remove(self)


class Renewer:
    """Renews holds in a thread, which runs only while there are holds."""

    def __init__(self, send: Callable[[Call[list[str]]], list[str]], report: Callable[[Error], None]) -> None:
        self._send = send
        self._report = report
        self._changed = threading.Condition(threading.Lock())
        # The references are weak, so that a hold expires if the application drops it without settling it.
        self._due: WeakKeyDictionary[BaseHold, float] = WeakKeyDictionary()
        self._wake_time = math.inf
        self._running = False

    def add(self, hold: BaseHold) -> None:
        due = _clock.now() + _interval(hold)
        with self._changed:
            self._due[hold] = due
            if due < self._wake_time:
                self._changed.notify()
            if self._running:
                return
            self._running = True
        try:  # outside the lock, because under gevent starting a thread lets other requests run
            threading.Thread(target=self._run, name="ringlimit-renewer", daemon=True).start()
        except BaseException:
            self._running = False
            raise

    def remove(self, hold: BaseHold) -> None:
        with self._changed:
            self._due.pop(hold, None)

    def _run(self) -> None:
        while self._wait():
            for ttl, ids in self._take_due().items():
                for start in range(0, len(ids), _MAX_HOLDS_PER_CALL):
                    try:
                        self._renew(ids[start : start + _MAX_HOLDS_PER_CALL], ttl)
                    except Exception:
                        _logger.exception("renewing holds failed")  # on_error must not end the thread

    def _wait(self) -> bool:
        """Wait until a hold may be due. Return False if there are no holds, and the thread must end."""
        with self._changed:
            self._wake_time = min(self._due.values(), default=math.inf)
            if self._wake_time == math.inf:
                self._running = False
                return False
            self._changed.wait(self._wake_time - _clock.now())
            return True

    def _take_due(self) -> dict[int, list[str]]:
        """Return the IDs to renew, by lifetime. They include holds that are due soon, so that holds share calls."""
        now = _clock.now()
        ids: dict[int, list[str]] = {}
        with self._changed:
            for hold, due in list(self._due.items()):
                if (hold_id := hold.decision.hold_id) and due - now < _interval(hold) / 2:
                    self._due[hold] = now + _interval(hold)
                    ids.setdefault(hold._ttl, []).append(hold_id)
        return ids

    def _renew(self, ids: list[str], ttl: int) -> None:
        try:
            unknown = self._send(Call(b"/v1/renew", {"holds": ids, "ttl_s": ttl}, parse_unknown_holds, repeatable=True))
        except Error as error:
            self._report(error)
            return
        if unknown and (count := self._forget(set(unknown))):
            self._report(NodeError(f"holds ended before they were settled: {count}", 404))

    def _forget(self, ids: set[str]) -> int:
        """Stop renewing these holds. Return how many of them the application has not settled in the meantime."""
        with self._changed:
            lost = [hold for hold in self._due if hold._id in ids]
            for hold in lost:
                del self._due[hold]
        return len(lost)


def _interval(hold: BaseHold) -> float:
    return hold._ttl / _RENEWALS_PER_TTL
