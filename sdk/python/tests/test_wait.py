import asyncio
import time
from contextlib import suppress

import pytest
from blocking import Connect
from cluster import free_address

from ringlimit import AsyncClient, Decision, DeniedError, Limit, UnavailableError
from ringlimit._wait import RetryBudget, Wait


def test_waits_until_allowed(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    limit = Limit(name="wait", algorithm="sliding_window_log", limit=1, window="100ms")
    start = time.monotonic()
    assert all(client.wait(key, limit=limit) for _ in range(3))
    assert time.monotonic() - start >= 0.2


def test_waits_for_its_turn(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    start = time.monotonic()
    assert [client.wait(key, route="GET /paced").delay for _ in range(3)] == [0, 0, 0]
    assert time.monotonic() - start >= 0.2


def test_later_caller_gets_the_turn_of_a_cancelled_caller(addresses: list[str], key: str) -> None:
    limit = Limit(name="cancelled", algorithm="leaky_bucket", limit=1, window="1s", burst=60)

    async def run() -> None:
        async with AsyncClient(addresses) as client:
            job = asyncio.gather(*(client.wait(key, limit=limit) for _ in range(40)), return_exceptions=True)
            await asyncio.sleep(0.5)
            job.cancel()
            with suppress(asyncio.CancelledError):
                await job
            assert await client.wait(key, limit=limit, timeout=5)

    asyncio.run(run())


def test_gives_up_if_waiting_cannot_help(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    with pytest.raises(DeniedError, match="cost_exceeds_limit"):
        client.wait(key, cost=4)
    with pytest.raises(DeniedError, match="blocked"):
        client.wait("banned")
    client.wait(key, cost=3, timeout=0)
    with pytest.raises(DeniedError, match="used up"):
        client.wait(key, timeout=600)


def test_failure_ends_the_wait(connect: Connect) -> None:
    with pytest.raises(DeniedError) as denial:
        connect([free_address()]).wait("k")
    assert isinstance(denial.value.__cause__, UnavailableError)
    assert connect([free_address()], fail_open=True).wait("k").error


def test_jitter_doubles_and_leaves_time_for_the_check() -> None:
    denial = Decision(allowed=False, retry_after=1)
    wait = Wait(RetryBudget(), None, now=0)
    for jitter in (1, 2, 4, 8, 10, 10):
        assert 1 <= wait.pause_after(denial, now=0) <= 1 + jitter
    assert 1 <= Wait(RetryBudget(), 1.2, now=0).pause_after(denial, now=0) <= 1.1


def test_polls_while_the_quota_is_held() -> None:
    wait = Wait(RetryBudget(), None, now=0)
    for pause in (0.1, 0.2, 0.4, 0.8, 1, 1):
        assert pause <= wait.pause_after(Decision(allowed=False, reason="in_use"), now=0) <= 2 * pause


def test_turn_after_the_timeout_is_a_denial() -> None:
    with pytest.raises(DeniedError):
        Wait(RetryBudget(), 1, now=0).time_until_turn(Decision(allowed=True, delay=2), now=0)


def test_late_turn_is_left_to_other_callers(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    limit = Limit(name="paced", algorithm="leaky_bucket", limit=1, window="1h", burst=5)
    client.wait(key, limit=limit, timeout=0)
    with pytest.raises(DeniedError):
        client.wait(key, limit=limit, timeout=60)
    assert client.peek(key, limit=limit).remaining == 5


def test_75_callers_a_second_use_all_turns_of_a_limit_of_50() -> None:
    round_trip = 0.02
    next_turn = 0.0
    passed = 0
    for i in range(750):
        arrival = i / 75
        wait = Wait(RetryBudget(), 1, arrival)
        turn = Decision(allowed=True, delay=max(next_turn - arrival, 0))
        with suppress(DeniedError):
            wait.refuse_late_turn(turn, arrival + round_trip)
            next_turn = arrival + turn.delay + 1 / 50
            wait.time_until_turn(turn, arrival + 2 * round_trip)
            passed += i >= 375
    assert 248 <= passed <= 252


def test_failed_retries_use_up_the_budget() -> None:
    budget = RetryBudget()
    assert 255 <= sum(budget.spend(now=0) for _ in range(1000)) <= 256
    assert 10 <= sum(budget.spend(now=1) for _ in range(1000)) <= 11


def test_empty_budget_delays_a_retry_until_the_timeout() -> None:
    def time_of_retry(timeout: float | None) -> float:
        budget = RetryBudget()
        wait = Wait(budget, timeout, now=0)  # a new wait adds to the budget, so empty the budget afterward
        while budget.spend(now=5):
            pass
        now = [0.0]
        for pause in wait.pauses_after(Decision(allowed=False, retry_after=1), lambda: now[0]):
            now[0] += pause
        return now[0]

    assert 5 <= time_of_retry(None) <= 16
    with pytest.raises(DeniedError):
        time_of_retry(4)
