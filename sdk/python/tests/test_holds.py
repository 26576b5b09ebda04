import asyncio
import os
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import Any

import anyio
import pytest
from blocking import Connect
from cluster import free_address, wait_until
from fake_node import UNAVAILABLE, Reply, Request, fake_node, one_by_one

from ringlimit import (
    AsyncClient,
    Client,
    DeadlineError,
    Decision,
    DeniedError,
    Error,
    InputError,
    Limit,
    UnavailableError,
)
from ringlimit._deadline import Deadline
from ringlimit._exchange import SETTLES

SINGLE = "GET /single"
SLOTS = Limit(name="many-slots", algorithm="concurrency", limit=100_000)
HELD = {"allowed": True, "hold": "h"}


class Keeper:
    """Answers like a node that allows everything."""

    def __init__(self) -> None:
        self.renewals: list[list[str]] = []
        self.settlements: list[Request] = []
        self.renewal_reply: Reply = 200, {"unknown": []}
        self.delay_ms = 0
        self.settles_after_renewals = 0
        self.address = ""

    def answer(self, request: Request) -> Reply:
        if "holds" in request:
            self.renewals.append(request["holds"])
            return self.renewal_reply
        if "hold" in request:
            self.wait_for_renewals(self.settles_after_renewals)
            self.settlements.append(request)
            return 200, {"settled": True}
        return 200, {"allowed": True, "hold": request["key"], "delay_ms": self.delay_ms}

    def wait_for_renewals(self, count: int) -> None:
        target = len(self.renewals) + count
        wait_until(lambda: len(self.renewals) >= target)


@pytest.fixture
def keeper(monkeypatch: pytest.MonkeyPatch) -> Iterator[Keeper]:
    monkeypatch.setattr("ringlimit._holds._RENEWALS_PER_TTL", 3000)  # every 20 ms with the default lifetime
    keeper = Keeper()
    with fake_node(one_by_one(keeper.answer)) as (keeper.address, _):
        yield keeper


def test_settles_the_cost_or_else_the_estimate(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    limit = Limit(name="words", algorithm="sliding_window_log", limit=100, window="1h")
    with client.reserve(key, estimate=30, limit=limit) as hold:
        assert hold.decision.held == 30
        with pytest.raises(InputError):
            hold.settle(-1)
        assert hold.settle(12)
        assert not hold.settle(12)
    with pytest.raises(ZeroDivisionError), client.reserve(key, estimate=30, limit=limit):
        raise ZeroDivisionError
    usage = client.usage(key, limit=limit).limits[0]
    assert (usage.used, usage.in_use) == (42, 0)


def test_reserve_needs_no_amount(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    words = Limit(name="words", algorithm="sliding_window_log", limit=5000, window="1h")
    cases: list[tuple[Any, int]] = [({}, 1), ({"limit": words}, 1), ({"limit": words | {"estimate": 30}}, 30)]
    for fields, held in cases:
        with client.reserve(key, **fields) as hold:
            assert hold.decision.held == held


def test_denied_block_does_not_run(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    with client.reserve(key, route=SINGLE), pytest.raises(DeniedError, match="in_use"):  # noqa: SIM117
        with client.reserve(key, route=SINGLE):
            pytest.fail("the block ran")


def test_undecided_block_runs_only_if_failing_open(connect: Connect) -> None:
    with pytest.raises(DeniedError) as denial, connect([free_address()]).reserve("k"):
        pytest.fail("the block ran")
    assert isinstance(denial.value.__cause__, UnavailableError)
    with connect([free_address()], fail_open=True).reserve("k") as hold:
        assert not hold.settle(1)


def test_waits_for_the_delay(connect: Connect, keeper: Keeper) -> None:
    keeper.delay_ms = 100
    start = time.monotonic()
    with connect([keeper.address]).reserve("k"):
        assert time.monotonic() - start >= 0.1


def test_node_accepts_renewals(connect: Connect, addresses: list[str], key: str) -> None:
    errors: list[Error] = []
    client = connect(addresses, on_error=errors.append)
    with client.reserve(key, route=SINGLE) as hold:
        assert hold.decision.hold_id
        client._renewer._renew([hold.decision.hold_id], 60)
    assert not errors


def test_holds_share_renewals_until_they_are_settled(connect: Connect, keeper: Keeper) -> None:
    client = connect([keeper.address])
    with (
        client.reserve("slow", ttl=86400),
        client.reserve("a"),
        client.reserve("b") as hold,
    ):
        wait_until(lambda: ["a", "b"] in keeper.renewals)
        hold.settle()
        keeper.wait_for_renewals(2)
        assert keeper.renewals[-1] == ["a"]


def test_renews_a_hold_until_its_settle_is_answered(connect: Connect, keeper: Keeper) -> None:
    keeper.settles_after_renewals = 3
    with connect([keeper.address]).reserve("k") as hold:
        assert hold.settle()


def test_splits_large_renewals(keeper: Keeper, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._holds._MAX_HOLDS_PER_CALL", 2)
    with Client(keeper.address, deadline=60) as client, ExitStack() as holds:
        for key in "abcde":
            holds.enter_context(client.reserve(key))
        wait_until(lambda: {key for ids in keeper.renewals[-3:] for key in ids} == set("abcde"))
    assert max(map(len, keeper.renewals)) <= 2


def test_thread_ends_without_holds_and_starts_again(connect: Connect, keeper: Keeper) -> None:
    client = connect([keeper.address])
    for _ in range(2):
        with client.reserve("k"):
            keeper.wait_for_renewals(1)
        wait_until(lambda: not client._renewer._running)


def test_keeps_renewing_after_a_failure(connect: Connect, keeper: Keeper) -> None:
    def fail(error: Error) -> None:
        raise error

    keeper.renewal_reply = 503, UNAVAILABLE
    with connect([keeper.address], on_error=fail).reserve("k"):
        keeper.wait_for_renewals(2)


def test_reports_a_lost_hold_once(connect: Connect, keeper: Keeper) -> None:
    errors: list[Error] = []
    keeper.renewal_reply = 200, {"unknown": ["k"]}
    client = connect([keeper.address], on_error=errors.append)
    with client.reserve("k"):
        wait_until(lambda: keeper.renewals and not client._renewer._running)
    assert ["ended before" in str(error) for error in errors] == [True]


@pytest.mark.parametrize("kind", [Client, AsyncClient])
def test_child_renews_only_its_own_holds(keeper: Keeper, kind: Any) -> None:
    client = kind(keeper.address, deadline=60)

    async def reserve(key: str, block: Any) -> None:
        if kind is Client:
            with client.reserve(key):
                block()
        else:
            async with client.reserve(key):
                block()  # also shows that a blocked event loop does not stop the renewals

    def fork() -> None:
        readable, writable = os.pipe()
        child = os.fork()
        if child == 0:
            try:
                os.close(writable)
                thread = threading.Thread(target=asyncio.run, args=[reserve("child", lambda: os.read(readable, 1))])
                thread.start()
                thread.join()
            finally:
                os._exit(0)
        try:
            wait_until(lambda: ["child"] in keeper.renewals and ["parent"] in keeper.renewals)
        finally:
            os.close(writable)
            os.close(readable)
            os.waitpid(child, 0)

    asyncio.run(reserve("parent", fork))
    assert all(len(ids) == 1 for ids in keeper.renewals)


def test_cancelled_block_settles(keeper: Keeper) -> None:
    async def run() -> None:
        async with AsyncClient(keeper.address, deadline=60) as client:
            with anyio.CancelScope() as scope:  # cancels every await, as in Starlette
                async with client.reserve("k"):
                    scope.cancel()
                    await asyncio.Event().wait()

    asyncio.run(run())
    assert keeper.settlements == [{"hold": "k"}]


def test_request_that_is_cancelled_during_its_delay_costs_nothing(keeper: Keeper) -> None:
    keeper.delay_ms = 3_600_000

    async def run() -> None:
        async with AsyncClient(keeper.address, deadline=60) as client:
            waiting = asyncio.create_task(client.reserve("k").__aenter__())
            await asyncio.to_thread(keeper.wait_for_renewals, 1)
            waiting.cancel()
            await asyncio.wait([waiting])

    asyncio.run(run())
    assert keeper.settlements == [{"hold": "k", "cost": 0}]


@pytest.mark.parametrize("method", ["check", "reserve", "acquire"])
def test_cancelled_call_releases_its_hold(method: str) -> None:
    release = threading.Event()

    def answer(request: Request) -> Reply:
        release.wait()
        return 200, {"verdicts": [HELD], "results": [{**HELD, "settled": True}]}

    async def run() -> None:
        async with AsyncClient(address, deadline=60) as client:
            call = asyncio.create_task(client.check("k") if method == "check" else reserve(client))
            await asyncio.to_thread(wait_until, lambda: requests)
            call.cancel()
            await asyncio.wait([call])
            release.set()

    async def reserve(client: AsyncClient) -> Decision:
        async with client.reserve("k") if method == "reserve" else client.group(SLOTS).acquire("k"):
            pytest.fail("the block ran")

    with fake_node(answer) as (address, requests):
        asyncio.run(run())
    assert requests[1:] == [{"settles": [{"hold": "h", "cost": 0}]}]


def test_thread_that_stops_waiting_loses_no_hold(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._batcher.MAX_BATCHES_IN_FLIGHT", 1)
    replies = threading.Semaphore(0)
    time_is_up = threading.Event()

    def answer(request: Request) -> Reply:
        replies.acquire(timeout=60)
        verdicts = [{**HELD, "hold": check["key"]} for check in request.get("checks", ())]
        return 200, {"verdicts": verdicts, "results": [{"settled": True}]}

    def wait_or_give_up(check: Any) -> None:
        if b"impatient" in check.body:
            time_is_up.wait(60)
            check.deadline = Deadline(0)
        wait(check)

    with fake_node(answer) as (address, requests), Client(address, deadline=60) as client, ThreadPoolExecutor() as pool:
        wait = client._checks._wait
        monkeypatch.setattr(client._checks, "_wait", wait_or_give_up)
        pool.submit(client.check, "first")
        wait_until(lambda: requests)
        impatient = pool.submit(client.check, "impatient")
        wait_until(lambda: len(client._checks._queue) == 1)
        sender = pool.submit(client.check, "sender")
        wait_until(lambda: len(client._checks._queue) == 2)
        replies.release()
        wait_until(lambda: len(requests) == 2)
        time_is_up.set()
        assert isinstance(impatient.result().error, DeadlineError)
        replies.release()
        assert sender.result(timeout=30).hold_id == "sender"  # the sender does not wait for the settlement
        replies.release()
    assert requests[2:] == [{"settles": [{"hold": "impatient", "cost": 0}]}]


def count_sockets() -> int:
    return len(os.listdir("/dev/fd"))


@pytest.mark.parametrize("fields", [{}, {"timeout": None}], ids=["at once", "waiting"])
def test_tasks_with_many_holds_share_a_few_connections(addresses: list[str], key: str, fields: Any) -> None:
    count = 1000

    async def hold(client: AsyncClient, number: int, all_held: asyncio.Barrier) -> bool:
        async with client.reserve(f"{key}-{number}", limit=SLOTS, **fields) as held:
            await all_held.wait()
            return await held.settle()

    async def run() -> None:
        async with AsyncClient(addresses[0], deadline=60) as client:
            before = count_sockets()
            all_held = asyncio.Barrier(count)
            assert all(await asyncio.gather(*(hold(client, number, all_held) for number in range(count))))
            assert count_sockets() - before <= 4

    asyncio.run(run())


def test_threads_with_many_holds_share_a_few_connections(addresses: list[str], key: str) -> None:
    count = 200
    all_held = threading.Barrier(count, timeout=60)

    def hold(_: int) -> bool:
        with client.reserve(key, limit=SLOTS) as held:
            all_held.wait()
            return held.settle()

    with Client(addresses[0], deadline=60) as client, ThreadPoolExecutor(count) as pool:
        before = count_sockets()
        assert all(pool.map(hold, range(count)))
        assert count_sockets() - before <= 4


def test_settles_behind_an_unanswered_batch_go_to_the_background(connect: Connect) -> None:
    release = threading.Event()

    def answer(request: Request) -> Reply:
        if "reserves" in request:
            return 200, {"results": [HELD]}
        release.wait()
        return None

    with fake_node(answer) as (address, requests), ThreadPoolExecutor(5) as pool, ExitStack() as stack:
        client: Any = connect([address], on_error=lambda _: None)
        client._settle_retries._running = True  # keeps the retries in their queue
        holds = [stack.enter_context(client.reserve("k")) for _ in range(5)]
        results = [pool.submit(holds[0].settle)]
        wait_until(lambda: len(requests) == 6)
        results.append(pool.submit(holds[1].settle))
        wait_until(lambda: len(requests) == 7)
        results += [pool.submit(hold.settle) for hold in holds[2:]]
        batchers = client._batchers if isinstance(client, Client) else next(iter(client._states.values())).batchers
        wait_until(lambda: len(batchers[SETTLES]._queue) == 3)
        release.set()
        assert not any(result.result() for result in results)
    assert (len(requests), len(client._settle_retries._queue)) == (7, 5)
