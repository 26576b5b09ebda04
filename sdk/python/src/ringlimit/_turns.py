"""Keeps the turns of callers that have given up. This module does no I/O."""

import bisect
import math
import threading
from dataclasses import replace

from ._types import Decision

_MAX_TURNS = 10_000
_SWEEP_INTERVAL = 1.0

_Turn = tuple[float, Decision]


class SpareTurns:
    """Keeps turns in a leaky bucket that have been paid for, for later callers with the same request.

    A refund cannot return a turn, because it frees the last turn of the queue, which may belong to a caller that is
    still waiting.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._by_request: dict[str, list[_Turn]] = {}  # earliest first
        self._count = 0
        self._swept_at = -math.inf

    def give_back(self, request: str, decision: Decision, at: float, now: float) -> None:
        with self._lock:
            self._sweep(now)
            if self._count < _MAX_TURNS and decision.source == "owner":
                turns = self._coming(request, now)
                bisect.insort(turns, (at, decision), key=lambda turn: turn[0])
                self._set(request, turns)

    def has(self, request: str, now: float) -> bool:
        if not self._count:
            return False
        with self._lock:
            self._sweep(now)
            return bool(self._coming(request, now))

    def take(self, request: str, preview: Decision, now: float, latest: float) -> Decision | None:
        """Remove the earliest turn, if it is no later than latest. preview is the answer to a peek."""
        if preview.error or preview.source == "fallback" or any(each.reason for each in (preview, *preview.limits)):
            return None
        queue_end = now + preview.delay if preview.allowed else math.inf
        with self._lock:
            turns = [turn for turn in self._coming(request, now) if turn[0] < queue_end]  # a reset ends it earlier
            if not turns or turns[0][0] > latest:
                self._set(request, turns)
                return None
            self._set(request, turns[1:])
        at, decision = turns[0]
        return replace(decision, delay=at - now)

    def _coming(self, request: str, now: float) -> list[_Turn]:
        return [turn for turn in self._by_request.get(request, ()) if turn[0] >= now]

    def _set(self, request: str, turns: list[_Turn]) -> None:
        self._count += len(turns) - len(self._by_request.pop(request, ()))
        if turns:
            self._by_request[request] = turns

    def _sweep(self, now: float) -> None:
        if now - self._swept_at >= _SWEEP_INTERVAL:
            self._swept_at = now
            for request in list(self._by_request):
                self._set(request, self._coming(request, now))
