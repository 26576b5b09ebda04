"""Explains a denial to a test that has moved a fake clock. This module does no I/O.

Redis's moving window uses the application's clock, whereas nodes use their own. Redis's other strategies ignore a fake
clock too, so they need no explanation.
"""

import sys
import time
from collections import deque
from typing import NamedTuple

from . import _clock

_MAX_HITS = 10_000

# The modules in which test tools define their replacement for time.time.
_TEST_TOOLS = ("freezegun.api", "hiro.core", "unittest.mock")

_EXPLANATION = (
    "the request was denied although the test has moved a fake clock past the window, because ringlimit's nodes use "
    "the real clock; call LocalNode.reset() or clear the limit instead, or use the storage memory:// in this test"
)


class _Hit(NamedTuple):
    key: str
    cost: int
    real_end: float
    fake_end: float


class FakeClockGuard:
    """Remembers the latest hits under a fake clock. It uses only atomic operations, so threads can share it."""

    def __init__(self) -> None:
        self._hits: deque[_Hit] = deque(maxlen=_MAX_HITS)

    def record_hit(self, key: str, cost: int, window: int) -> None:
        if _is_fake():
            self._hits.appendleft(_Hit(key, cost, _clock.now() + window, time.time() + window))
        else:
            self._hits.clear()  # they are no longer the latest hits

    def check_denial(self, key: str, cost: int, limit: int) -> None:
        """Raise an error if the hit that is in the way has expired only by the fake clock."""
        if cost > limit or not _is_fake():
            return
        hit = self._hit_in_the_way(key, limit - cost)
        if hit and time.time() > hit.fake_end and _clock.now() < hit.real_end:
            raise RuntimeError(_EXPLANATION)  # not an Error, because the cluster has not failed

    def _hit_in_the_way(self, key: str, room: int) -> _Hit | None:
        for hit in self._hits.copy():
            if hit.key == key:
                room -= hit.cost
            if room < 0:
                return hit
        return None


def _is_fake() -> bool:
    """Recognize the tools themselves, because a real clock can jump too, and other libraries may wrap time.time."""
    if getattr(time.time, "__module__", None) in _TEST_TOOLS:
        return True
    # time-machine changes the built-in function in place.
    escape_hatch = getattr(sys.modules.get("time_machine"), "escape_hatch", None)
    return escape_hatch is not None and bool(escape_hatch.is_travelling())
