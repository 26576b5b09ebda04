"""The deadline of a blocking call."""

from collections.abc import Callable

from . import _clock

_STEPS_PER_TIMEOUT = 20
_MIN_STEP_SECONDS = 0.005


class Deadline:
    """Moves back by the time for which the waiting thread could not run.

    Under gevent or eventlet, one busy request stops all others. They can then neither send a call nor read the
    response, so real time would blame the nodes for the process's own delay.
    """

    def __init__(self, timeout: float) -> None:
        self._end = _clock.now() + timeout
        self._step = max(timeout / _STEPS_PER_TIMEOUT, _MIN_STEP_SECONDS)

    def left(self) -> float:
        return self._end - _clock.now()

    def wait(self, ready: Callable[[float], object], spare: float = 0) -> bool:
        """Call ready with the seconds that it may wait. Give up when only the spare seconds are left."""
        while (seconds := self.left() - spare) > 0:
            started_at = _clock.now()
            is_ready = ready(min(seconds, self._step))
            self._end += max(_clock.now() - started_at - 2 * self._step, 0)
            if is_ready:
                return True
        return bool(ready(0))
