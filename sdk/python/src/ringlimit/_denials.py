"""Repeats the answers for keys that keep exceeding their limits. This module does no I/O."""

from collections.abc import Hashable
from dataclasses import replace
from typing import NamedTuple

from . import _clock
from ._types import Decision

# A key's first denials go to the nodes, so that an ordinary client's counts and denials are exact.
_FLOOD_SIZE = 100
# During a flood, a reset or refund by another process goes unnoticed for this long.
_MAX_AGE_SECONDS = 0.25
_MAX_KEYS = 5000
_MAX_QUESTIONS_PER_KEY = 16


class _Answer(NamedTuple):
    decision: Decision
    streak: int
    received: float
    lifetime: float


class Denials:
    """A flood from one key costs only a few calls per second. Threads share it, because a race costs only a call.

    A question is whatever distinguishes the calls for one key, such as the method and the cost.
    """

    def __init__(self) -> None:
        self._answers: dict[str, dict[Hashable, _Answer]] = {}

    def add(self, key: str, question: Hashable, decision: Decision, seconds_left: float | None) -> None:
        """Record a node's answer that shows that the key has no room. seconds_left is None if it is unknown."""
        if key not in self._answers and len(self._answers) >= _MAX_KEYS:
            self._answers = {}
        answers = self._answers.setdefault(key, {})
        earlier = answers.get(question)
        if earlier or len(answers) < _MAX_QUESTIONS_PER_KEY:
            lifetime = min(seconds_left or _MAX_AGE_SECONDS, _MAX_AGE_SECONDS)
            answers[question] = _Answer(decision, earlier.streak + 1 if earlier else 1, _clock.now(), lifetime)

    def discard(self, key: str) -> None:
        self._answers.pop(key, None)

    def repeat(self, key: str, question: Hashable) -> Decision | None:
        """Return the answer if no call is needed. The nodes then do not count the request."""
        answer = self._answers.get(key, {}).get(question)
        if answer is None or answer.streak < _FLOOD_SIZE:
            return None
        age = _clock.now() - answer.received
        if age >= answer.lifetime:
            return None
        wait = answer.decision.retry_after
        return replace(answer.decision, retry_after=wait and wait - age)
