"""The blocking client."""

import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from typing import Self, TypeVar, Unpack

from ._alarm import ThreadAlarm
from ._batcher import Batcher, Releaser
from ._blocking import run_blocking
from ._calls import BATCHED_ENDPOINTS, Calls
from ._deadline import Deadline
from ._errors import Error, UnavailableError
from ._exchange import CHECKS, OMITTED, UNBATCHED_PATHS, Endpoint, Exchange, Omitted
from ._group import BaseGroup
from ._holds import WAITING_TTL, BaseHold, Job
from ._keys import Key
from ._numbers import Number
from ._queue import Queues
from ._refunds import Refund
from ._requests import prepare
from ._turns import ThreadTurns
from ._types import Decision, Fields, Json, Limit, Quota, Reset, Usage
from ._waiter import Answer, Waiter
from ._waiting import Wait

T = TypeVar("T")


class Client(Calls["Hold"]):
    """A client for a ringlimit cluster. Threads can share it, and it keeps working after a fork."""

    def check(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Decide whether a request is allowed, and count it if so. The only error raised is InputError."""
        return self._check({"key": key, **fields})

    def peek(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Return the decision that check would return, without counting anything."""
        return self._check({"key": key, "peek": True, **fields})

    def wait(self, key: Key, *, timeout: float | None = None, **fields: Unpack[Fields]) -> Decision:
        """Wait until the request is allowed and its turn has come. Use it to pace outgoing calls.

        The callers of all processes are served in one order. It raises DeniedError as soon as waiting cannot help, or
        would take longer than timeout seconds. For a concurrency limit, use reserve with a timeout.
        """
        return run_blocking(self._pace({"key": key, **fields}, timeout))

    def group(self, *limits: Limit) -> "Group":
        """Return a group, whose calls wait until they fit into all these limits at once."""
        return Group(self, limits)

    def refund(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Give the cost of a request back."""
        return run_blocking(self._refund({"key": key, **fields}))

    def reset(self, key: Key | Omitted = OMITTED, *, rule: str | None = None, **fields: Unpack[Fields]) -> Reset:
        """Give a key its whole quota back, for all rules or for the named rule.

        To reset an account, pass attributes={"account": name} and no key.
        """
        return run_blocking(self._reset(key, rule, fields))

    def usage(self, key: Key | Omitted = OMITTED, **fields: Unpack[Fields]) -> Usage:
        """Report how much of each limit a key has used. For an account, pass attributes={"account": name} alone."""
        return run_blocking(self._usage(key, fields))

    def quota(self, key: Key, **fields: Unpack[Fields]) -> Quota:
        """Report how much of the given limit in code a key has used, and count nothing.

        It raises an Error if the owner of the counter does not answer, whatever fail_open says.
        """
        return run_blocking(self._quota({"key": key, **fields}))

    @contextmanager
    def reserve(
        self,
        key: Key,
        *,
        estimate: Number | None = None,
        ttl: int | None = None,
        timeout: float | Omitted | None = OMITTED,
        **fields: Unpack[Fields],
    ) -> Iterator["Hold"]:
        """Reserve quota while the block runs, after waiting for any delay. A denial raises DeniedError.

        Pass the cost, or an estimate if the cost is not known yet. The default is the limit's estimate, or else 1.

        With a timeout, a denied call waits in line for up to that many seconds, as in wait. None sets no bound.

        The hold is renewed in the background. If the process dies, the hold expires after ttl seconds. The default is
        60, or 15 with a timeout.
        """
        hold = run_blocking(self._reserve({"key": key, "estimate": estimate, **fields}, ttl, timeout))
        try:
            yield hold
        finally:
            hold.settle()

    def close(self) -> None:
        """Wait for background settlements and refunds, and close the idle connections. A later call connects again."""
        self._notice_fork()
        self._releaser.close()
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _init_connections(self) -> None:
        super()._init_connections()
        self._releaser = Releaser(lambda hold_id: run_blocking(self._release(hold_id)))
        self._batchers = {each: Batcher(each, self._transport, self._releaser) for each in BATCHED_ENDPOINTS}
        self._checks: Batcher[Decision] = self._batchers[CHECKS]
        self._turns = {path: ThreadTurns(self._timeout) for path in UNBATCHED_PATHS}
        self._queues = Queues()

    def _check(self, request: Json) -> Decision:
        self._notice_fork()
        try:
            return self._checks.send(prepare(request, self._name_prefix))
        except Error as error:
            return self._failed(request, error)

    def _new_hold(self, decision: Decision, ttl: int) -> "Hold":
        return Hold(self, decision, ttl)

    async def _sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def _wait(self, waiter: Waiter) -> Answer:
        self._notice_fork()
        return await Wait(self, self._queues, ThreadAlarm(), waiter).until_allowed()

    async def _send(self, exchange: Exchange[T], seconds: float) -> T:
        self._notice_fork()
        return self._transport.send(exchange, Deadline(seconds + exchange.open_for))

    async def _send_batched(self, endpoint: Endpoint[T], request: Json) -> T:
        self._notice_fork()
        batcher: Batcher[T] = self._batchers[endpoint]
        return batcher.send(request)

    async def _take_turn(self, path: bytes, send: Callable[[float], Awaitable[T]]) -> T:
        self._notice_fork()
        with self._turns[path].take() as seconds:
            return await send(seconds)

    def _start_threads(self, jobs: list[Callable[[], object]]) -> list[threading.Thread]:
        try:
            return [self._releaser.start_thread(job) for job in jobs]
        except RuntimeError as error:
            self._report(UnavailableError(f"cannot give back the quota of a request: {error}"))
            return []


class Hold(BaseHold):
    """Quota that is reserved while a request runs."""

    _client: Client

    def settle(self, cost: Number | None = None) -> bool:
        """End the hold and count the cost, which defaults to the estimate. Report whether this call stored the cost.

        The work is already done, so a failure goes to on_error. The only error raised is InputError.
        If no node gives a final answer, the client keeps trying in the background for a minute.
        """
        request = self._end(cost)
        return run_blocking(self._send(request)) if request else False

    async def _settle(self, cost: Number | None) -> bool:
        return self.settle(cost)

    def _settle_in_background(self) -> None:
        self._client._start_threads([self.settle])

    def _undo(self, refund: Refund | None) -> list[threading.Thread]:
        """End the hold at no cost, and send the refund. Return the threads that wait for the node."""
        return self._client._start_threads([partial(_run_job, job) for job in self._undo_jobs(refund)])


class Group(BaseGroup[Client]):
    """Limits that a call must fit into all at once. Create it with Client.group."""

    @contextmanager
    def acquire(
        self,
        key: Key,
        cost: Number | None = None,
        *,
        priority: int = 0,
        timeout: float | None = None,
        ttl: int = WAITING_TTL,
    ) -> Iterator[Hold]:
        """Wait until the call fits into all limits, and hold its slots and its cost while the block runs.

        The cost goes to the limits with an estimate, and defaults to that estimate. Each level of priority moves the
        call ahead by 30 seconds. It raises DeniedError as soon as waiting cannot help, or would take longer than
        timeout seconds. If the process dies, the hold expires after ttl seconds.
        """
        waiter = Waiter(self._checks(key), timeout, ttl, cost, priority)
        hold = run_blocking(self._client._acquire(waiter, ttl))
        try:
            yield hold
        finally:
            hold.settle()

    def pause(self, key: Key, seconds: float) -> None:
        """Keep the waiting calls of all processes from these limits, for up to an hour. A failure raises an Error."""
        run_blocking(self._client._pause(self._checks(key), seconds))


def _run_job(job: Job) -> None:
    run_blocking(job())
