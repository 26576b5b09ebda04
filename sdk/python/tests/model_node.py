"""A small model of one counter in a node, for tests in virtual time. A test compares it with a real node."""

import itertools
import math
from collections import deque
from datetime import UTC, datetime

from ringlimit._types import Json

_ROUNDING = 1e-9


class ModelNode:
    """Answers like the HTTP API. The limit has the form that it has in sdk/testdata/waiting.json."""

    def __init__(self, limit: Json) -> None:
        self.requests = 0  # checks, peeks and reservations
        self.peeks = 0
        self._algorithm: str = limit["algorithm"]
        self._window: float = limit.get("window_ms", 0) / 1000
        self._estimate: int = limit.get("estimate", 1)
        self._interval: float = self._window / limit["limit"]
        rate: int = limit["limit"]
        queue: int = limit.get("burst", rate)
        self._capacity: int = queue + 1 if self._algorithm == "leaky_bucket" else rate
        self._expiries: deque[float] = deque()  # of each unit in a window
        self._full_at = 0.0  # of a bucket
        self._holds: dict[str, int] = {}
        self._ids = itertools.count()

    def answer(self, path: bytes, request: Json, now: float) -> Json:
        if path == b"/v1/renew":
            return {"unknown": []}
        if path == b"/v1/settle":
            held = self._holds.pop(request["hold"])
            self._charge(request.get("cost", held), now)
            return {"settled": True}
        self.requests += 1
        self.peeks += request.get("peek", False)
        decision = self._decide(request, now, reserves=path == b"/v1/reserve")
        reset_at = max(self._full_at, self._expiries[-1] if self._expiries else 0, now)
        return {
            **decision,
            "limit": self._capacity,
            "remaining": max(self._free(now) - sum(self._holds.values()), 0),
            "in_use": sum(self._holds.values()),
            "reset_at": datetime.fromtimestamp(reset_at, UTC).isoformat(),
            "rule": "model",
            "source": "owner",
        }

    def _decide(self, request: Json, now: float, reserves: bool) -> Json:
        cost = request.get("cost", 1)
        if cost == 0 and self._algorithm != "concurrency":
            return {"allowed": True}
        if reserves and "cost" not in request:
            cost = min(request.get("estimate", self._estimate), self._capacity)
        if self._algorithm == "concurrency":
            cost = 1
        if cost > self._capacity:
            return {"allowed": False, "reason": "cost_exceeds_limit"}
        if cost > self._free(now):
            return {"allowed": False, "retry_after_ms": _millis(self._time_of_room(cost, now) - now)}
        if cost > self._free(now) - sum(self._holds.values()):
            return {"allowed": False, "reason": "in_use"}
        delay = max(self._full_at - now, 0) if self._algorithm == "leaky_bucket" else 0
        allowed = {"allowed": True, "delay_ms": _millis(delay)}
        if request.get("peek"):
            return allowed
        if not reserves:
            self._charge(cost, now)
            return allowed
        hold = str(next(self._ids))
        self._holds[hold] = cost
        return {**allowed, "hold": hold, "held": cost}

    def _free(self, now: float) -> int:
        if self._algorithm.endswith("bucket"):
            return self._capacity - math.ceil(max(self._full_at - now, 0) / self._interval - _ROUNDING)
        while self._expiries and self._expiries[0] <= now + _ROUNDING:
            self._expiries.popleft()
        return self._capacity - len(self._expiries)

    def _time_of_room(self, cost: int, now: float) -> float:
        if self._algorithm.endswith("bucket"):
            return self._full_at - (self._capacity - cost) * self._interval
        return self._expiries[cost - self._free(now) - 1]

    def _charge(self, cost: int, now: float) -> None:
        if self._algorithm.endswith("bucket"):
            self._full_at = max(self._full_at, now) + cost * self._interval
        elif self._algorithm == "fixed_window":
            self._expiries.extend([(math.floor(now / self._window + _ROUNDING) + 1) * self._window] * cost)
        elif self._algorithm == "sliding_window":
            self._expiries.extend([now + self._window] * cost)


def _millis(seconds: float) -> int:
    return math.ceil(seconds * 1000 - _ROUNDING)
