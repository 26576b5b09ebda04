import time
from collections.abc import Callable, Iterator
from unittest import mock

import freezegun
import hiro  # type: ignore[import-untyped]
import pytest
import time_machine
from limits import parse
from limits.strategies import MovingWindowRateLimiter

from ringlimit import _clock
from ringlimit._fake_clock import FakeClockGuard
from ringlimit.limits import RinglimitStorage

HOURLY = parse("2/hour")

Forward = Callable[[int], object]


@pytest.fixture
def limiter(addresses: list[str]) -> MovingWindowRateLimiter:
    uri = "ringlimit://" + ",".join(addresses)
    return MovingWindowRateLimiter(RinglimitStorage(uri, deadline=60, fail_open=True))


@pytest.fixture(params=["freezegun", "hiro", "time-machine", "mock"])
def forward(request: pytest.FixtureRequest) -> Iterator[Forward]:
    """Freeze the clock, and return a function that moves it."""
    match request.param:
        case "freezegun":
            with freezegun.freeze_time("2100-01-01") as frozen:
                yield frozen.tick
        case "hiro":
            with hiro.Timeline().freeze() as timeline:
                yield timeline.forward
        case "time-machine":
            with time_machine.travel(0, tick=False) as traveller:
                yield traveller.shift
        case "mock":
            with mock.patch("time.time", return_value=0) as clock:
                yield lambda seconds: clock.configure_mock(return_value=clock() + seconds)


def test_denial_is_an_error_only_if_redis_would_allow(
    limiter: MovingWindowRateLimiter, forward: Forward, key: str
) -> None:
    assert limiter.hit(HOURLY, key)
    forward(1800)
    assert limiter.hit(HOURLY, key)
    assert limiter.hit(HOURLY, key, "another key")
    assert not limiter.hit(HOURLY, key)
    forward(1799)
    assert not limiter.hit(HOURLY, key)
    forward(2)
    with pytest.raises(RuntimeError, match=r"fake clock.*memory://"):
        limiter.hit(HOURLY, key)
    assert not limiter.hit(HOURLY, key, cost=2)
    forward(3600)
    assert not limiter.hit(HOURLY, key, cost=3)
    limiter.clear(HOURLY, key)
    assert [limiter.hit(HOURLY, key) for _ in range(3)] == [True, True, False]


def test_jump_without_a_test_tool_is_no_error(
    limiter: MovingWindowRateLimiter, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(time, "time", lambda: 0)
    assert limiter.hit(HOURLY, key, cost=2)
    monkeypatch.setattr(time, "time", lambda: 9000)
    assert not limiter.hit(HOURLY, key)


def test_hits_of_an_earlier_test_cause_no_error(limiter: MovingWindowRateLimiter, key: str) -> None:
    with time_machine.travel(0):
        assert limiter.hit(HOURLY, key, cost=2)
    limiter.clear(HOURLY, key)
    assert limiter.hit(HOURLY, key, cost=2)
    with time_machine.travel(time.time(), tick=False):
        assert not limiter.hit(HOURLY, key)


def test_hit_that_has_really_expired_causes_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    guard = FakeClockGuard()
    with time_machine.travel(0) as traveller:
        guard.record_hit("k", cost=1, window=60)
        traveller.shift(61)
        later = _clock.now() + 61
        monkeypatch.setattr(_clock, "now", lambda: later)
        guard.check_denial("k", cost=1, limit=1)
