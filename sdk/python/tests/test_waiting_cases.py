"""Waiting, in virtual time. Go and Node.js run the same table of cases."""

import json
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from model_node import ModelNode
from virtual_time import CANCELLATIONS, Tasks, Threads, World

from ringlimit import Client, Decision, DeniedError, InputError, LostError, NodeError
from ringlimit._line import Line, Place
from ringlimit._turns import SpareTurns
from ringlimit._types import Json, parse_decision
from ringlimit._wait import Lines, Wait
from ringlimit._wait_request import WaitRequest

CASES = json.loads((Path(__file__).parents[2] / "testdata/waiting.json").read_text())["cases"]

NewWorld = Callable[[Json], World]


@pytest.fixture(params=[Threads, Tasks])
def new_world(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> NewWorld:
    return lambda limit: request.param(ModelNode(limit), monkeypatch)


def in_code(limit: Json) -> Any:
    fields = {"name": "case", **limit}
    if window := fields.pop("window_ms", None):
        fields["window"] = f"{window}ms"
    return fields


def per_second(algorithm: str, limit: int) -> Json:
    burst = {"burst": limit} if algorithm == "leaky_bucket" else {}
    return {"algorithm": algorithm, "limit": limit, "window_ms": 1000, **burst}


@pytest.mark.parametrize("algorithm", ["sliding_window", "token_bucket", "leaky_bucket", "concurrency"])
def test_model_decides_like_a_real_node(client: Client, key: str, algorithm: str) -> None:
    limit = per_second(algorithm, 10) | {"window_ms": 0 if algorithm == "concurrency" else 36_000_000}
    model = ModelNode(limit)

    def figures(each: Decision) -> list[object]:
        minutes = [round((seconds or 0) / 600) for seconds in (each.retry_after, each.delay)]
        return [each.allowed, each.limit, each.remaining, each.reason, each.held, each.in_use, minutes]

    calls = [("check", 3), ("check", 12), ("check", 2), ("check", 8), ("reserve", 4), ("reserve", 3), ("check", 3)]
    for path, cost in calls:
        request = {"key": key, "cost": cost, "limit": in_code(limit)}
        real = client._reserve(request) if path == "reserve" else client._check(request)
        modeled = parse_decision(model.answer(f"/v1/{path}".encode(), request, now=0))
        assert figures(modeled) == figures(real), (path, cost)


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_cases_of_all_languages(new_world: NewWorld, case: Json) -> None:
    world = new_world(case["limit"])
    client = world.connect()
    entries = [entry for entry in case["callers"] for _ in range(entry.get("count", 1))]
    outcomes: dict[int, tuple[str, float]] = {}
    running = [0]  # the number of jobs, after each change

    async def be_served(number: int, entry: Json) -> None:
        timeout = entry["max_wait"] / 1000 if "max_wait" in entry else None
        arguments = {"limit": in_code(case["limit"]), "cost": entry.get("cost"), "timeout": timeout}
        if "job" not in entry:
            await world.wait(client, **arguments)
            outcomes[number] = ("served", world.now)
            return
        async with world.job(client, entry.get("spent"), **arguments):
            outcomes[number] = ("served", world.now)
            running.append(running[-1] + 1)
            await world.sleep(entry["job"] / 1000)
            running.append(running[-1] - 1)

    async def call(number: int, entry: Json) -> None:
        try:
            await be_served(number, entry)
        except DeniedError:
            outcomes[number] = ("denied", world.now)
        except InputError:
            outcomes[number] = ("error", world.now)
        except CANCELLATIONS:
            outcomes[number] = ("canceled", world.now)

    for number, entry in enumerate(entries):
        cancel_at = entry["cancel_at"] / 1000 if "cancel_at" in entry else None
        world.add(partial(call, number, entry), entry.get("at", 0) / 1000, cancel_at)
    world.run()

    served = []
    for number, entry in enumerate(entries):
        outcome, seconds = outcomes[number]
        at = round(seconds * 1000, 3)
        assert outcome == entry.get("outcome", "served"), (number, at)
        assert entry["between"][0] <= at <= entry["between"][1], number
        if outcome == "served":
            served.append(at)
    assert served == sorted(served)
    assert world.node.requests <= case.get("most_checks", world.node.requests)  # even with the peeks
    assert max(running) == case.get("most_at_once", 0)


@pytest.mark.parametrize("is_rule", [False, True], ids=["in code", "rule"])
@pytest.mark.parametrize(
    ("algorithm", "least_share"),
    [("sliding_window", 0.9), ("fixed_window", 0.97), ("token_bucket", 0.97), ("leaky_bucket", 0.97)],
)
def test_three_processes_share_a_limit_fairly_with_few_requests(
    new_world: NewWorld, algorithm: str, least_share: float, is_rule: bool
) -> None:
    limit = per_second(algorithm, 100)
    fields = {} if is_rule else {"limit": in_code(limit)}
    world = new_world(limit)
    world.latency = 0.0005
    calls = [0, 0, 0]

    async def work(process: int, client: object) -> None:
        with suppress(*CANCELLATIONS):
            while await world.wait(client, timeout=120, **fields):
                calls[process] += 1

    async def count_requests() -> None:
        requests.append(world.node.requests)

    requests: list[int] = []
    callers = 1000 if isinstance(world, Tasks) else 100  # test_workers has 1,000 threads
    for process in range(3):
        client = world.connect()
        for _ in range(callers):
            world.add(partial(work, process, client), cancel_at=30)
    world.add(count_requests, at=29.9999)
    world.run()

    assert 3000 * least_share <= sum(calls) <= 3100
    assert requests[0] <= 2 * sum(calls)
    assert min(calls) >= sum(calls) / 5


def test_free_caller_passes_the_line(new_world: NewWorld) -> None:
    limit = per_second("sliding_window", 1)
    world = new_world(limit)
    client = world.connect()
    served: list[int] = []

    async def call(cost: int) -> None:
        await world.wait(client, limit=in_code(limit), cost=cost)
        served.append(cost)

    for number, cost in enumerate([1, 1, 1, 0]):
        world.add(partial(call, cost), at=number / 10)
    world.run()
    assert served == [1, 0, 1, 1]


def test_late_turn_in_the_default_queue_is_not_taken(new_world: NewWorld) -> None:
    limit = {"algorithm": "leaky_bucket", "limit": 2, "window_ms": 2000}
    world = new_world(limit)
    served_at: list[float] = []

    async def call(timeout: float | None) -> None:
        with suppress(DeniedError):
            await world.wait(world.connect(), limit=in_code(limit), timeout=timeout)
            served_at.append(world.now)

    for number, timeout in enumerate([None, 0.1, None]):
        world.add(partial(call, timeout), at=number / 10)
    world.run()
    assert served_at == pytest.approx([0, 1], abs=0.01)


def test_90_jobs_on_9_slots(new_world: NewWorld) -> None:
    limit = {"algorithm": "concurrency", "limit": 9}
    world = new_world(limit)
    world.latency = 0.0005

    async def work(client: object) -> None:
        async with world.job(client, None, limit=in_code(limit), timeout=60):
            await world.sleep(1)
        ends.append(world.now)

    ends: list[float] = []
    for client in [world.connect() for _ in range(3)] * 30:
        world.add(partial(work, client))
    world.run()
    assert len(ends) == 90
    assert 10 <= max(ends) <= 11.5


def outcomes_of_waits(world: World, times: list[float], options: Json | None = None, **arguments: Any) -> list[Any]:
    """Return a list that gets the time at which each caller is served, or the error."""
    client = world.connect(on_error=lambda error: None, **options or {})
    outcomes: list[Any] = []

    async def call() -> None:
        try:
            await world.wait(client, **arguments)
            outcomes.append(world.now)
        except DeniedError as error:
            outcomes.append(error)

    for at in times:
        world.add(call, at)
    return outcomes


def fail_for_5_seconds(world: World, failure: LostError | NodeError) -> None:
    async def fail() -> None:
        world.failure = failure
        await world.sleep(5)
        world.failure = None

    world.add(fail, at=0.5)


def test_waiting_callers_sit_out_a_failure(new_world: NewWorld) -> None:
    world = new_world(per_second("sliding_window", 2))
    waiting = outcomes_of_waits(world, [0] * 10, timeout=30)
    fail_for_5_seconds(world, LostError())
    not_waiting = outcomes_of_waits(world, [2], timeout=30)
    world.run()
    assert [int(at - 0.5) for at in waiting] == [0, 0, 5, 5, 6, 6, 7, 7, 8, 8]
    assert isinstance(not_waiting[0].__cause__, LostError)


def test_waiting_callers_do_not_sit_out_a_final_answer(new_world: NewWorld) -> None:
    world = new_world(per_second("sliding_window", 2))
    outcomes = outcomes_of_waits(world, [0] * 4)
    fail_for_5_seconds(world, NodeError("wrong token", 401))
    world.run()
    assert [type(error.__cause__) for error in outcomes[2:]] == [NodeError] * 2


def test_waiting_callers_fail_open(new_world: NewWorld) -> None:
    world = new_world(per_second("sliding_window", 2))
    outcomes = outcomes_of_waits(world, [0] * 4, {"fail_open": True})
    fail_for_5_seconds(world, LostError())
    world.run()
    assert [int(at) for at in outcomes] == [0, 0, 1, 1]


def test_denial_of_a_canceled_caller_drops_nobody(new_world: NewWorld) -> None:
    world = new_world(per_second("token_bucket", 100))
    world.latency = 0.01
    client = world.connect()
    served = []

    async def call(cost: int, timeout: float | None) -> None:
        with suppress(*CANCELLATIONS):
            await world.wait(client, limit=in_code(per_second("token_bucket", 100)), cost=cost, timeout=timeout)
            served.append(cost)

    world.add(partial(call, 100, None))
    world.add(partial(call, 99, None), at=0.05, cancel_at=0.2)
    world.add(partial(call, 2, None), at=0.1)
    world.add(partial(call, 1, 0.3), at=0.205)
    world.run()
    assert served == [100, 2, 1]


def test_callers_that_are_about_to_give_up_drop_nobody() -> None:
    """Threads wake in any order, so the last caller may look at the line before the others have left."""
    lines = Lines(SpareTurns())
    request = WaitRequest({"key": "key", "limit": in_code(per_second("sliding_window", 10))}, holds=False)
    timeouts = [5] + [0.5] * 200 + [5]
    first, *_, impatient, last = waits = [Wait(lines, Place(request, lambda: None), each, now=0) for each in timeouts]
    for wait in waits:
        wait.next_step(now=0)
    first.answered(Decision(allowed=False, limit=10, remaining=0, retry_after=1), now=0, unix_time=0)
    assert last.next_step(now=0) == 5
    with pytest.raises(DeniedError):
        impatient.next_step(now=0)


def test_late_callers_do_not_each_go_through_a_long_line(monkeypatch: pytest.MonkeyPatch) -> None:
    limit = per_second("sliding_window", 100)
    world = Tasks(ModelNode(limit), monkeypatch)
    client = world.connect()
    dropped_at = []
    estimates = 0
    least_wait = Line._least_wait

    def count_estimate(*args: Any) -> float:
        nonlocal estimates
        estimates += 1
        return least_wait(*args)

    async def call() -> None:
        try:
            await world.wait(client, limit=in_code(limit), timeout=9.5)
        except DeniedError:
            dropped_at.append(world.now)

    monkeypatch.setattr(Line, "_least_wait", count_estimate)
    for i in range(2000):
        world.add(call, at=i / 100_000)
    world.run()
    assert len(dropped_at) == 1000
    assert max(dropped_at) < 0.1
    assert estimates < 20_000


def test_timeout_of_0_gets_its_check_in_a_large_batch(new_world: NewWorld) -> None:
    world = new_world(per_second("token_bucket", 100))
    world.latency = 0.01
    outcomes = outcomes_of_waits(world, [0] * 100, timeout=0)
    world.run()
    assert [type(each) for each in outcomes] == [float] * 100


def test_75_callers_a_second_use_all_turns_of_a_limit_of_50(new_world: NewWorld) -> None:
    world = new_world(per_second("leaky_bucket", 50) | {"burst": 500})
    world.latency = 0.01
    outcomes = outcomes_of_waits(world, [i / 75 for i in range(750)], timeout=1)
    world.run()
    assert 248 <= sum(isinstance(at, float) and 5 <= at < 10 for at in outcomes) <= 252


def test_rule_that_does_not_delay_needs_no_more_peeks(new_world: NewWorld) -> None:
    world = new_world(per_second("sliding_window", 10))
    outcomes = outcomes_of_waits(world, [i / 5 for i in range(50)], timeout=1)
    world.run()
    assert (len(outcomes), world.node.requests, world.node.peeks) == (50, 52, 2)
