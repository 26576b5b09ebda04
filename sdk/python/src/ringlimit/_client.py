"""The blocking client."""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Self, Unpack

from . import _clock
from ._alarm import ThreadAlarm
from ._base_client import BaseClient
from ._batcher import Batcher
from ._errors import DeniedError, Error, InputError, UnavailableError
from ._exchange import OMITTED, Call, Omitted, key_field
from ._holds import DEFAULT_TTL, WAITING_TTL, BaseHold
from ._keys import Key
from ._numbers import Number
from ._refunds import Refund
from ._requests import prepare
from ._types import Decision, Fields, Json, Quota, Reset, Usage, parse_reset, parse_usage
from ._wait import Lines, Wait


class Client(BaseClient):
    """A client for a ringlimit cluster. Threads can share it, and it keeps working after a fork."""

    def check(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Decide whether a request is allowed, and count it if so. The only error raised is InputError."""
        return self._check({"key": key, **fields})

    def peek(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Return the decision that check would return, without counting anything."""
        return self._check({"key": key, "peek": True, **fields})

    def wait(self, key: Key, *, timeout: float | None = None, **fields: Unpack[Fields]) -> Decision:
        """Wait until the request is allowed and its turn has come. Use it to pace outgoing calls.

        The callers for one counter are served in order. It raises DeniedError as soon as waiting cannot help, or would
        take longer than timeout seconds. For a concurrency limit, use reserve with a timeout.
        """
        wait, decision = self._wait_in_line({"key": key, **fields}, timeout, self._check, holds=False)
        try:
            if delay := wait.time_until_turn(_clock.now()):
                time.sleep(delay)
        except BaseException:
            wait.give_back_turn(_clock.now())
            raise
        return replace(decision, delay=0)

    def refund(self, key: Key, **fields: Unpack[Fields]) -> Decision:
        """Give the cost of a request back."""
        return self._send_blocking(self._decision_call(b"/v1/refund", {"key": key, **fields}))

    def reset(self, key: Key | Omitted = OMITTED, *, rule: str | None = None, **fields: Unpack[Fields]) -> Reset:
        """Give a key its whole quota back, for all rules or for the named rule.

        To reset an account, pass attributes={"account": name} and no key.
        """
        request = {**key_field(key), "rule": rule, **fields}
        return self._send_blocking(self._counter_call(b"/v1/reset", request, parse_reset))

    def usage(self, key: Key | Omitted = OMITTED, **fields: Unpack[Fields]) -> Usage:
        """Report how much of each limit a key has used. For an account, pass attributes={"account": name} alone."""
        return self._send_blocking(self._counter_call(b"/v1/usage", {**key_field(key), **fields}, parse_usage))

    def quota(self, key: Key, **fields: Unpack[Fields]) -> Quota:
        """Report how much of the given limit in code a key has used, and count nothing.

        It raises an Error if the owner of the counter does not answer, whatever fail_open says.
        """
        return self._send_blocking(self._quota_call({"key": key, **fields}))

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
        if ttl is None:
            ttl = DEFAULT_TTL if isinstance(timeout, Omitted) else WAITING_TTL
        request = {"key": key, "estimate": estimate, "ttl_s": ttl, **fields}
        decision = self._reserve(request) if isinstance(timeout, Omitted) else self._reserve_in_line(request, timeout)
        if not decision.allowed:
            raise DeniedError(decision) from decision.error
        hold = self._begin(decision, ttl, self._counter_of(request))
        try:
            yield hold
        finally:
            hold.settle()

    def close(self) -> None:
        """Wait for background settlements and refunds, and close the idle connections. A later call connects again."""
        self._notice_fork()
        self._batcher.close()
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _init_connections(self) -> None:
        super()._init_connections()
        self._batcher = Batcher(self._transport, self._release)
        self._lines = Lines(self._spare_turns)

    def _wait_in_line(
        self, request: Json, timeout: float | None, send: Callable[[Json], Decision], *, holds: bool
    ) -> tuple[Wait, Decision]:
        """Send the request whenever its line permits, until it is allowed."""
        self._notice_fork()
        alarm = ThreadAlarm()
        with self._new_wait(self._lines, request, timeout, alarm.wake, holds=holds) as wait:
            while True:
                step = wait.next_step(_clock.now())
                if not isinstance(step, str):
                    alarm.sleep(step)
                    continue
                answer = send({**request, "peek": True} if step == "peek" else request)
                if decision := wait.answered(answer, _clock.now(), _clock.unix_time()):
                    return wait, decision

    def _reserve_in_line(self, request: Json, timeout: float | None) -> Decision:
        wait, decision = self._wait_in_line(request, timeout, self._reserve, holds=True)
        try:
            wait.time_until_turn(_clock.now())
        except DeniedError:
            self._release(decision, self._counter_of(request))
            raise
        return decision

    def _free(self, counter: str) -> None:
        self._lines.free(counter)

    def _reserve(self, request: Json) -> Decision:
        try:
            return self._send_blocking(self._decision_call(b"/v1/reserve", request))
        except Error as error:
            return self._failed(request, error)

    def _check(self, request: Json) -> Decision:
        self._notice_fork()
        request = self._optional_fields.adapt(request)
        try:
            return self._batcher.check(prepare(request, self._name_prefix), self._deadline())
        except Error as error:
            if self._optional_fields.note_refusal(request, error):
                return self._check(request)
            return self._failed(request, error)

    def _begin(self, decision: Decision, ttl: int, counter: str | None = None) -> "Hold":
        """Take over the hold of an allowed request, and wait for the request's turn."""
        hold = Hold(self, decision, ttl, counter)
        if decision.delay:
            try:
                time.sleep(decision.delay)
            except BaseException:
                hold.settle(0)  # the request has never run
                raise
        return hold

    def _release(self, decision: Decision, counter: str | None = None) -> None:
        """End the hold of a check whose caller has stopped waiting."""
        Hold(self, decision, DEFAULT_TTL, counter).settle(0)

    def _send_refund(self, refund: Refund) -> None:
        try:
            with self._batcher.refund_turns:
                self._try_refund(refund)
        except Error as error:
            self._report(error)

    def _try_refund(self, refund: Refund) -> None:
        if call := refund.call(self._nodes.order, self._timeout, self._name_prefix):
            try:
                self._send_blocking(call)
            except InputError as error:
                refund.drop_refused_field(error)
                self._try_refund(refund)

    def _start_threads(self, jobs: list[Callable[[], object]]) -> list[threading.Thread]:
        try:
            return [self._batcher.start_thread(job) for job in jobs]
        except RuntimeError as error:
            self._report(UnavailableError(f"cannot give back the quota of a request: {error}"))
            return []


class Hold(BaseHold):
    """Quota that is reserved while a request runs."""

    def __init__(self, client: Client, decision: Decision, ttl: int, counter: str | None = None) -> None:
        super().__init__(client._renewer, decision, ttl)
        self._client = client
        self._counter = counter

    def settle(self, cost: Number | None = None) -> bool:
        """End the hold and count the cost, which defaults to the estimate. Report whether this call stored the cost.

        The work is already done, so a failure goes to on_error. The only error raised is InputError.
        If no node gives a final answer, the client keeps trying in the background for a minute.
        """
        call = self._end(cost)
        return self._send(call) if call else False

    def _settle_in_background(self) -> None:
        self._client._start_threads([self.settle])

    def _undo(self, refund: Refund | None) -> list[threading.Thread]:
        """End the hold at no cost, and send the refund. Return the threads that wait for the node."""
        jobs: list[Callable[[], object]] = []
        if call := self._end(0):
            jobs.append(partial(self._send, call))
        if refund:
            jobs.append(partial(self._client._send_refund, refund))
        return self._client._start_threads(jobs)

    def _send(self, call: Call[bool]) -> bool:
        try:
            return self._client._send_blocking(call)
        except InputError:
            self._resume()
            raise
        except Error as error:
            self._client._settle_retries.failed(call, error)
            return False
        finally:
            if self._counter:
                self._client._free(self._counter)
