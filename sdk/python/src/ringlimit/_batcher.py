"""Batches the calls of concurrent threads. The callers take turns to send, so no background thread sends calls."""

import threading
from collections import deque
from collections.abc import Callable
from typing import Generic, TypeVar

from ._deadline import Deadline
from ._errors import DeadlineError, Error, LostError
from ._exchange import (
    CHECKS,
    MAX_BATCHES_IN_FLIGHT,
    Batch,
    Endpoint,
    Entry,
    encode,
    expired_in_queue,
    stuck_in_queue,
    take_batch,
)
from ._owners import hash_of
from ._transport import Transport
from ._types import Json

T = TypeVar("T")


class _ThreadEntry(Entry[T]):
    def __init__(self, body: bytes, hashed: int, deadline: Deadline | None) -> None:
        super().__init__(body, hashed)
        self.deadline = deadline  # None for a patient call
        self.batch_to_send: list[_ThreadEntry[T]] = []
        self.wakeup = threading.Lock()  # released when the call has an outcome or a batch to send
        self.wakeup.acquire()
        self.abandoned = False


class Releaser:
    """Gives quota back in threads that may outlive their callers."""

    def __init__(self, release: Callable[[str], None]) -> None:
        self._release = release
        self._lock = threading.Lock()
        self._threads: list[threading.Thread] = []

    def release(self, hold_ids: list[str]) -> None:
        """End holds that no caller has received."""
        self.start_thread(lambda: [self._release(hold_id) for hold_id in hold_ids])

    def start_thread(self, work: Callable[[], object]) -> threading.Thread:
        """Start a thread that close waits for."""
        thread = threading.Thread(target=work, name="ringlimit-releaser", daemon=True)
        thread.start()
        with self._lock:
            running = [other for other in self._threads if other.is_alive()]
            self._threads = [*running, thread]
        return thread

    def close(self) -> None:
        for thread in self._threads:
            thread.join()


class Batcher(Generic[T]):
    def __init__(self, endpoint: Endpoint[T], transport: Transport, releaser: Releaser) -> None:
        self._endpoint = endpoint
        self._transport = transport
        self._monitor = transport.monitor
        self._owners = self._monitor.owners if endpoint is CHECKS else None
        self._releaser = releaser
        self._lock = threading.Lock()
        self._queue: deque[_ThreadEntry[T]] = deque()
        self._waiting: set[_ThreadEntry[T]] = set()  # queued, or in another caller's batch
        self._senders = 0

    def send(self, request: Json) -> T:
        deadline = None if self._endpoint.is_patient else Deadline(self._monitor.timeout)
        entry: _ThreadEntry[T] = _ThreadEntry(encode(request), hash_of(request), deadline)
        self._waiting.add(entry)
        if deadline:
            self._monitor.note_waiting_checks(len(self._waiting))
        try:
            if not self._enqueue_or_lead(entry):
                self._wait(entry)
        finally:
            self._waiting.remove(entry)
            # Even an interrupted caller sends its batch, because other callers depend on it.
            if entry.batch_to_send:
                self._send(entry)
        if entry.abandoned:
            raise self._monitor.classify(DeadlineError())
        return entry.result()

    def _enqueue_or_lead(self, entry: _ThreadEntry[T]) -> bool:
        """Report whether the caller can send its call at once."""
        with self._lock:
            if self._senders == MAX_BATCHES_IN_FLIGHT:
                self._queue.append(entry)
                return False
            self._senders += 1
            entry.batch_to_send = [entry]
            return True

    def _wait(self, entry: _ThreadEntry[T]) -> None:
        woken = False
        try:
            if entry.deadline:
                woken = entry.deadline.wait(lambda seconds: entry.wakeup.acquire(timeout=seconds))
            else:
                woken = entry.wakeup.acquire()
        finally:
            if not woken:
                self._withdraw(entry)

    def _withdraw(self, entry: _ThreadEntry[T]) -> None:
        with self._lock:
            if entry in self._queue:
                self._queue.remove(entry)
                entry.outcome = self._monitor.classify(expired_in_queue())
            elif entry.outcome is None and not entry.batch_to_send:
                entry.abandoned = True

    def _send(self, sender: _ThreadEntry[T]) -> None:
        entries = sender.batch_to_send
        sender.batch_to_send = []
        batch = Batch(self._endpoint, entries)
        try:
            if self._owners:
                self._owners.direct(batch)
            self._transport.send(batch, sender.deadline or Deadline(self._monitor.timeout))
        except Error as error:
            batch.fail(error)
            if batch.leaves_queue_stuck(error):
                self._fail_queue(stuck_in_queue(error))
        except BaseException:
            batch.fail(self._monitor.classify(LostError("the thread that sent the call was interrupted")))
            raise
        finally:
            self._appoint_next_sender()
            for entry in entries:
                if entry is not sender:
                    entry.wakeup.release()
            if self._owners:
                self._owners.learn(batch)
        if len(entries) > 1:  # the sender never abandons its own call
            self._release_abandoned(entries)

    def _fail_queue(self, error: Error) -> None:
        with self._lock:
            while self._queue:
                entry = self._queue.popleft()
                entry.outcome = error
                entry.wakeup.release()

    def _release_abandoned(self, entries: list[_ThreadEntry[T]]) -> None:
        """Release the holds in another thread, so that the sender returns by its own deadline."""
        with self._lock:
            hold_ids = [hold_id for entry in entries if entry.abandoned for hold_id in entry.take_hold_ids()]
        if hold_ids:
            self._releaser.release(hold_ids)

    def _appoint_next_sender(self) -> None:
        with self._lock:
            if not self._queue:
                self._senders -= 1
                return
            entries = take_batch(self._queue)
            sender = entries[-1]  # the newest call has the latest deadline
            sender.batch_to_send = entries
            sender.wakeup.release()
