"""The clock for the deadlines of the asyncio client."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass

from . import _clock

_MIN_TURNS_PER_TIMEOUT = 20
_MIN_TICK_SECONDS = 0.002
_MAX_TICK_SECONDS = 0.025


@dataclass(slots=True, eq=False)
class Alarm:
    at: float
    callback: Callable[[], object]


class LoopClock:
    """Follows real time, but one turn of the event loop advances it by at most a fraction of the timeout.

    A busy loop can neither send a request nor read the response, so real time would blame the nodes for the loop's
    own delay.
    """

    def __init__(self, timeout: float) -> None:
        self._loop = asyncio.get_running_loop()
        self._alarms: set[Alarm] = set()
        self._max_turn = max(timeout / _MIN_TURNS_PER_TIMEOUT, 2 * _MIN_TICK_SECONDS)
        self._tick_interval = min(self._max_turn / 2, _MAX_TICK_SECONDS)
        self._ticking = False
        self._time_at_tick = 0.0
        self._real_time_at_tick = 0.0

    def now(self) -> float:
        """Return the time in seconds. The clock stops while nobody uses it."""
        if not self._ticking:
            self._schedule_tick(self._tick_interval)
        return self._time_at_tick + min(_clock.now() - self._real_time_at_tick, self._max_turn)

    def at(self, when: float, callback: Callable[[], object]) -> Alarm:
        if self._ticking and self._tick_due > self._loop.time() + 1:
            self._timer.cancel()  # a test has set the loop's clock back, so the tick would never come
            self._ticking = False
        if not self._ticking:
            self._schedule_tick(self._tick_interval)
        alarm = Alarm(when, callback)
        self._alarms.add(alarm)
        return alarm

    def cancel(self, alarm: Alarm) -> None:
        self._alarms.discard(alarm)

    def _schedule_tick(self, delay: float) -> None:
        self._ticking = True
        self._real_time_at_tick = _clock.now()
        self._tick_due = self._loop.time() + delay
        self._timer = self._loop.call_later(delay, self._tick)

    def _tick(self) -> None:
        now = self.now()
        due = [alarm for alarm in self._alarms if alarm.at <= now]
        self._alarms.difference_update(due)
        self._time_at_tick = now
        self._ticking = False
        if self._alarms:
            until_next = min(alarm.at for alarm in self._alarms) - now
            self._schedule_tick(min(max(until_next, _MIN_TICK_SECONDS), self._tick_interval))
        for alarm in due:
            alarm.callback()
