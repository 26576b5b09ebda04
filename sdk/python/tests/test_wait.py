import asyncio
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from blocking import Connect
from cluster import free_address, wait_until
from fake_node import OVERLOADED, UNAVAILABLE, Reply, Request, fake_node, one_by_one

from ringlimit import AsyncClient, DeniedError, Error, InputError, Limit, UnavailableError

ALLOWED = 200, {"allowed": True}
ASK_AGAIN = 200, {"allowed": False, "ticket": "t", "retry_in_ms": 1}
TOO_OLD = 404, {"status": 404, "detail": "there is nothing at this path"}


@pytest.fixture(autouse=True)
def short_backoff(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._waiting._FIRST_BACKOFF_SECONDS", 0.002)


def in_turn(*replies: Reply) -> Callable[[Request], Reply]:
    remaining = iter(replies)
    return lambda _: next(remaining)


def as_batch(reply: tuple[int, object]) -> Reply:
    return 200, {"results": [reply[1]]}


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
            await asyncio.wait([job])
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


def test_counts_what_a_check_counts(connect: Connect, addresses: list[str], key: str) -> None:
    limit = Limit(name="estimated", limit=100, window="1h", estimate=30)
    assert connect(addresses).wait(key, limit=limit).remaining == 99


@pytest.mark.parametrize("fields", [{}, {"cost": 5}, {"estimate": 5}], ids=str)
def test_hold_that_was_waited_for_counts_its_real_cost(
    connect: Connect, addresses: list[str], key: str, fields: Any
) -> None:
    client = connect(addresses)
    limit = Limit(name="words", limit=100, window="1h")
    with client.reserve(key, limit=limit, timeout=None, **fields) as hold:
        assert hold.settle(12)
    assert client.quota(key, limit=limit).used == 12


@pytest.mark.parametrize("timeout", [-1, float("nan")])
def test_refuses_a_wrong_timeout(connect: Connect, timeout: float) -> None:
    with pytest.raises(InputError, match="timeout"):
        connect([free_address()]).wait("k", timeout=timeout)


def test_outage_ends_only_a_wait_that_has_no_time_or_fails_open(connect: Connect) -> None:
    with pytest.raises(DeniedError) as denial:
        connect([free_address()]).wait("k", timeout=0.02)
    assert isinstance(denial.value.__cause__, UnavailableError)
    assert connect([free_address()], fail_open=True).wait("k").error


def test_sits_out_failures_and_keeps_its_ticket(connect: Connect) -> None:
    errors: list[Error] = []
    failures: list[Reply] = [None, (503, UNAVAILABLE), (502, "a proxy"), (500, {"status": 500})]
    with fake_node(in_turn(*failures, as_batch(ASK_AGAIN), *failures, as_batch(ALLOWED))) as (address, requests):
        assert connect([address], on_error=errors.append).wait("k")
    assert [request["waiters"][0].get("ticket") for request in requests] == [None] * 5 + ["t"] * 5
    assert len(errors) == 8


def test_overload_never_fails_open(connect: Connect) -> None:
    with fake_node(one_by_one(in_turn((503, OVERLOADED), ALLOWED))) as (address, requests):
        assert connect([address], fail_open=True).wait("k").error is None
    assert requests[0]["waiters"][0]["fall_back"]


@pytest.mark.parametrize(("reply", "cause"), [((401, {"status": 401}), "401"), (TOO_OLD, "upgrade the servers")])
def test_lasting_failure_ends_the_wait(connect: Connect, reply: Reply, cause: str) -> None:
    with fake_node(lambda _: reply) as (address, _), pytest.raises(DeniedError, match=cause):
        connect([address]).wait("k")


def test_waits_for_the_upgraded_node_while_another_is_too_old(connect: Connect) -> None:
    with (
        fake_node(lambda _: TOO_OLD) as (old, _),
        fake_node(in_turn((503, UNAVAILABLE), as_batch(ALLOWED))) as (new, _),
    ):
        assert connect([old, new]).wait("k")


def test_open_request_may_take_longer_than_the_deadline(connect: Connect) -> None:
    def answer(request: Request) -> Reply:
        if not request.get("open"):
            return as_batch(ASK_AGAIN)
        time.sleep(0.7)
        return as_batch(ALLOWED)

    errors: list[Error] = []
    with fake_node(answer) as (address, requests):
        client = connect([address], deadline=0.5, on_error=errors.append)
        assert client.wait("k")
        assert not client._monitor._liveness.is_down(address)  # this node would fail a probe
    assert ([request.get("open") for request in requests], errors) == ([None, True], [])


def test_opens_at_most_32_requests(connect: Connect) -> None:
    release = threading.Event()

    def answer(request: Request) -> Reply:
        if request.get("open"):
            release.wait()
        return one_by_one(lambda _: ALLOWED if release.is_set() else ASK_AGAIN)(request)

    def has_been_repeated() -> bool:
        batched = [waiter for request in list(requests) if "open" not in request for waiter in request["waiters"]]
        return len({waiter["checks"][0]["key"] for waiter in batched if "ticket" in waiter}) >= 8

    with fake_node(answer) as (address, requests), ThreadPoolExecutor(40) as pool:
        results = pool.map(connect([address]).wait, range(40))
        try:
            wait_until(lambda: has_been_repeated() and sum("open" in request for request in list(requests)) >= 32)
            assert sum("open" in request for request in list(requests)) == 32
        finally:
            release.set()
        assert all(results)


def test_cancelled_open_request_releases_a_hold_that_is_on_its_way(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._async_client._LAST_ANSWER_SECONDS", 60)
    release = threading.Event()

    def answer(request: Request) -> Reply:
        if request.get("open"):
            release.wait()
            return as_batch((200, {"allowed": True, "hold": "h"}))
        return as_batch((200, {"settled": True}) if "settles" in request else ASK_AGAIN)

    async def run() -> None:
        async with AsyncClient(address, deadline=60) as client:
            call = asyncio.create_task(client.reserve("k", timeout=None).__aenter__())
            await asyncio.to_thread(wait_until, lambda: len(requests) == 2)
            call.cancel()
            await asyncio.wait([call])
            release.set()

    with fake_node(answer) as (address, requests):
        asyncio.run(run())
    assert requests[2:] == [{"settles": [{"hold": "h", "cost": 0}]}]


def test_batch_over_many_keys_outlasts_the_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._exchange._MAX_BATCH_ENTRIES", 10)
    errors: list[Error] = []

    def answer(request: Request) -> Reply:
        time.sleep(0.02)
        return one_by_one(lambda _: ALLOWED)(request)

    async def run() -> None:
        async with AsyncClient(address, deadline=0.5, on_error=errors.append) as client:
            assert all(await asyncio.gather(*(client.wait(key, timeout=600) for key in range(600))))

    with fake_node(answer) as (address, requests):
        asyncio.run(run())
    assert (len(requests), errors) == (60, [])


def test_late_turn_is_left_to_other_callers(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    limit = Limit(name="paced", algorithm="leaky_bucket", limit=1, window="1h", burst=5)
    client.wait(key, limit=limit, timeout=0)
    with pytest.raises(DeniedError):
        client.wait(key, limit=limit, timeout=60)
    assert client.peek(key, limit=limit).remaining == 5
