"""Calls that cannot be batched share a few connections."""

import asyncio
import itertools
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from typing import Any

import pytest
from blocking import Connect
from cluster import wait_until
from fake_node import Reply, Request, allow_all, fake_node

from ringlimit import AsyncClient, Client, Decision, Error, Limit, UnavailableError, _clock
from ringlimit._blocking import run_blocking
from ringlimit._dialing import Dialing
from ringlimit._refunds import Refund
from ringlimit._turns import ThreadTurns

LIMIT: Limit = {"name": "b", "algorithm": "fixed_window", "starts": "first_request", "limit": 10_000, "window": "24h"}

CALLS: dict[str, Callable[[Any, str], Any]] = {
    "refund": lambda client, key: client.refund(key, limit=LIMIT),
    "reset": lambda client, key: client.reset(key, limit=LIMIT),
    "usage": lambda client, key: client.usage(key, limit=LIMIT),
    "quota": lambda client, key: client.quota(key, limit=LIMIT),
    "pause": lambda client, key: client.group(LIMIT).pause(key, 0.001),
}


@pytest.fixture
def dials(monkeypatch: pytest.MonkeyPatch) -> list[Dialing]:
    """Has an entry for each new connection."""
    dials: list[Dialing] = []
    begin = Dialing.begin

    def record(dialing: Dialing, *, reuses_connection: bool) -> float:
        if not reuses_connection:
            dials.append(dialing)
        return begin(dialing, reuses_connection=reuses_connection)

    monkeypatch.setattr(Dialing, "begin", record)
    return dials


@pytest.mark.parametrize("name", CALLS)
def test_burst_uses_8_connections(
    connect: Connect, addresses: list[str], key: str, dials: list[Dialing], name: str
) -> None:
    client = connect(addresses)
    start = threading.Barrier(100)

    def call(number: int) -> None:
        start.wait()
        CALLS[name](client, f"{key}-{number}")

    with ThreadPoolExecutor(100) as pool:
        list(pool.map(call, range(100)))
    assert 1 <= len(dials) <= 8


def test_each_of_5000_refunds_is_counted_once(addresses: list[str], key: str, dials: list[Dialing]) -> None:
    async def run() -> None:
        async with AsyncClient(addresses, deadline=60) as client:
            await client.check(key, limit=LIMIT, cost=6000)
            await asyncio.gather(*(client.refund(key, limit=LIMIT) for _ in range(5000)))
            assert (await client.quota(key, limit=LIMIT)).used == 1000

    asyncio.run(run())
    assert len(dials) == 8


def test_waiting_refunds_delay_no_other_kind_of_call(connect: Connect) -> None:
    resumed = threading.Event()

    def answer(request: Request) -> Reply:
        if "checks" in request:
            return allow_all(request)
        if request["key"] == "usage":
            return 200, {"limits": []}
        resumed.wait()
        return 200, {"allowed": True}

    with fake_node(answer) as (address, requests), ThreadPoolExecutor(20) as pool:
        client = connect([address])
        refunds = pool.map(client.refund, ["refund"] * 20)
        try:
            wait_until(lambda: len(requests) >= 8)
            assert client.check("check")
            client.usage("usage")
            assert len(requests) == 10
        finally:
            resumed.set()
        assert all(refunds)


def test_calls_that_wait_for_a_hung_node_fail_as_in_any_outage(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._monitor._PROBE_SHARE", 0.1)
    resumed = threading.Event()

    def hang(_: Request) -> None:
        resumed.wait()

    async def run(address: str) -> list[Any]:
        async with AsyncClient(address, deadline=1) as client:
            return await asyncio.gather(*(client.refund("k") for _ in range(100)), return_exceptions=True)

    with fake_node(hang) as (address, _):
        try:
            errors = asyncio.run(run(address))
        finally:
            resumed.set()
    assert all(isinstance(error, Error) and not error.overloaded for error in errors)
    assert sum(isinstance(error, UnavailableError) for error in errors) >= 60


def test_refund_of_a_middleware_gets_a_whole_deadline_after_those_ahead_have_hung(connect: Connect) -> None:
    resumed = threading.Event()
    numbers = itertools.count()
    errors: list[Error] = []
    decision = Decision(True, rule="outer", per_address=[])

    def answer(_: Request) -> Reply:
        hangs = next(numbers) < 8
        resumed.wait(None if hangs else 0.5)
        return None if hangs else (200, {"allowed": True})

    with fake_node(answer) as (address, _), ThreadPoolExecutor(12) as pool:
        client = connect([address], deadline=2, on_error=errors.append)
        refunds = [Refund({"key": "k"}, decision, includes_address_rules=False) for _ in range(12)]
        try:
            if isinstance(client, Client):
                list(pool.map(run_blocking, map(client._send_refund, refunds)))
            else:
                list(pool.map(client._send_refund, refunds))
        finally:
            resumed.set()
    assert len(errors) == 8


def seconds_left_after(monkeypatch: pytest.MonkeyPatch, waited: float, error: Error | None) -> float:
    """Run 9 calls with a deadline of 1 second, of which the first 8 end in the same way after the given time."""
    now = 0.0
    monkeypatch.setattr(_clock, "now", lambda: now)
    turns = ThreadTurns(1)

    def last_call() -> float:
        with turns.take() as seconds:
            return seconds

    with ThreadPoolExecutor(1) as pool, suppress(Error), ExitStack() as ahead:
        for _ in range(8):
            ahead.enter_context(turns.take())
        last = pool.submit(last_call)
        wait_until(lambda: bool(turns._queue))
        now = waited
        if error:
            raise error
    return last.result()


def test_only_a_success_starts_the_time_of_a_waiting_call_again(monkeypatch: pytest.MonkeyPatch) -> None:
    assert seconds_left_after(monkeypatch, 10, None) == 1
    assert seconds_left_after(monkeypatch, 10, Error()) == -9


def test_call_that_has_waited_for_over_10_deadlines_is_dropped_as_overload(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(UnavailableError) as raised:
        seconds_left_after(monkeypatch, 10.1, None)
    assert raised.value.overloaded


def test_thread_that_calls_again_goes_behind_the_waiting_threads() -> None:
    turns = ThreadTurns(60)
    order: list[str] = []

    def call(name: str) -> None:
        with turns.take():
            order.append(name)

    with ThreadPoolExecutor(1) as pool, ExitStack() as others:
        for _ in range(7):
            others.enter_context(turns.take())
        with turns.take():
            pool.submit(call, "waiting")
            wait_until(lambda: bool(turns._queue))
        call("again")
    assert order == ["waiting", "again"]
