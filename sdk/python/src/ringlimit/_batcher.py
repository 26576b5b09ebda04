"""Batches the checks of concurrent threads. The callers take turns to send, so no background thread sends checks."""

import threading
from collections import deque
from collections.abc import Callable

from ._deadline import Deadline
from ._errors import DeadlineError, Error, LostError
from ._exchange import MAX_BATCHES_IN_FLIGHT, Batch, Check, encode, expired_in_queue, take_batch
from ._owners import hash_of
from ._refunds import MAX_REFUNDS_IN_FLIGHT
from ._transport import Transport
from ._types import Decision, Json


class _ThreadCheck(Check):
    def __init__(self, request: Json, deadline: Deadline) -> None:
        super().__init__(encode(request), hash_of(request))
        self.deadline = deadline
        self.batch_to_send: list[_ThreadCheck] = []
        self.wakeup = threading.Lock()  # released when the check has an outcome or a batch to send
        self.wakeup.acquire()
        self.abandoned = False


class Batcher:
    def __init__(self, transport: Transport, release: Callable[[Decision], None]) -> None:
        """The batcher calls release for each hold that no caller receives."""
        self._transport = transport
        self._monitor = transport.monitor
        self._release = release
        self._lock = threading.Lock()
        self._queue: deque[_ThreadCheck] = deque()
        self._waiting: set[_ThreadCheck] = set()  # queued, or in another caller's batch
        self._senders = 0
        self._threads: list[threading.Thread] = []
        self.refund_turns = threading.Semaphore(MAX_REFUNDS_IN_FLIGHT)

    def check(self, request: Json, deadline: Deadline) -> Decision:
        check = _ThreadCheck(request, deadline)
        self._waiting.add(check)
        self._monitor.note_waiting_checks(len(self._waiting))
        try:
            if not self._enqueue_or_lead(check):
                self._wait(check)
        finally:
            self._waiting.remove(check)
            # Even an interrupted caller sends its batch, because other callers depend on it.
            if check.batch_to_send:
                self._send(check)
        if check.abandoned:
            raise self._monitor.classify(DeadlineError())
        return check.result()

    def start_thread(self, work: Callable[[], object]) -> threading.Thread:
        """Start a thread that may outlive its caller, and that close waits for."""
        thread = threading.Thread(target=work, name="ringlimit-releaser", daemon=True)
        thread.start()
        with self._lock:
            running = [other for other in self._threads if other.is_alive()]
            self._threads = [*running, thread]
        return thread

    def close(self) -> None:
        for thread in self._threads:
            thread.join()

    def _enqueue_or_lead(self, check: _ThreadCheck) -> bool:
        """Report whether the caller can send its check at once."""
        with self._lock:
            if self._senders == MAX_BATCHES_IN_FLIGHT:
                self._queue.append(check)
                return False
            self._senders += 1
            check.batch_to_send = [check]
            return True

    def _wait(self, check: _ThreadCheck) -> None:
        woken = False
        try:
            woken = check.deadline.wait(lambda seconds: check.wakeup.acquire(timeout=seconds))
        finally:
            if not woken:
                self._withdraw(check)

    def _withdraw(self, check: _ThreadCheck) -> None:
        with self._lock:
            if check in self._queue:
                self._queue.remove(check)
                check.outcome = self._monitor.classify(expired_in_queue())
            elif check.outcome is None and not check.batch_to_send:
                check.abandoned = True

    def _send(self, sender: _ThreadCheck) -> None:
        checks = sender.batch_to_send
        sender.batch_to_send = []
        batch = Batch(checks)
        owners = self._monitor.owners
        try:
            if owners:
                owners.direct(batch)
            self._transport.send(batch, sender.deadline)
        except Error as error:
            batch.fail(error)
        except BaseException:
            batch.fail(self._monitor.classify(LostError("the thread that sent the check was interrupted")))
            raise
        finally:
            self._appoint_next_sender()
            for check in checks:
                if check is not sender:
                    check.wakeup.release()
            if owners:
                owners.learn(batch)
        if len(checks) > 1:  # the sender never abandons its own check
            self._release_abandoned(checks)

    def _release_abandoned(self, checks: list[_ThreadCheck]) -> None:
        """Release the holds in another thread, so that the sender returns by its own deadline."""
        with self._lock:
            outcomes = [check.outcome for check in checks if check.abandoned]
        held = [outcome for outcome in outcomes if isinstance(outcome, Decision) and outcome.hold_id]
        if held:
            self.start_thread(lambda: self._release_all(held))

    def _release_all(self, decisions: list[Decision]) -> None:
        for decision in decisions:
            self._release(decision)

    def _appoint_next_sender(self) -> None:
        with self._lock:
            if not self._queue:
                self._senders -= 1
                return
            checks = take_batch(self._queue)
            sender = checks[-1]  # the newest check has the latest deadline
            sender.batch_to_send = checks
            sender.wakeup.release()
