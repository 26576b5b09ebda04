"""Laws of a process's queue, with random callers and answers."""

import math
import random
from contextlib import ExitStack

import pytest

from ringlimit import Decision
from ringlimit._queue import Place, Queues
from ringlimit._waiter import Answer, Pace

DENIAL = Decision(allowed=False, limit=10)


def new_place(cost: int = 1, deadline: float = math.inf, *, holds: bool = False) -> Place:
    return Place(cost, holds, deadline, wake=lambda: None)


@pytest.mark.parametrize("seed", range(20))
def test_callers_ask_in_order_and_within_the_width(seed: int) -> None:
    choose = random.Random(seed)
    queues = Queues()
    callers: dict[Place, ExitStack] = {}
    width = 1
    for now in range(300):
        asking_before = sum(place.may_ask for place in callers)
        if not callers or choose.random() < 0.5:
            place = new_place()
            callers[place] = ExitStack()
            queue = callers[place].enter_context(queues.joined("name", place, 0))
        else:
            place = choose.choice(list(callers))
            if place.may_ask:
                width = choose.randint(1, 4)
                queue.note(Answer(Decision(allowed=True), width=width), has_waited=False, asked_at=now, now=now)
                asking_before -= 1
            callers.pop(place).close()
            width = width if callers else 1
        may_ask = [place.may_ask for place in callers]
        assert may_ask == sorted(may_ask, reverse=True)
        assert sum(may_ask) == max(asking_before, min(width, len(callers)))
        assert bool(queues.by_name) == bool(callers)


@pytest.mark.parametrize("seed", range(20))
def test_dismisses_exactly_the_callers_that_cannot_be_served_in_time(seed: int) -> None:
    choose = random.Random(seed)
    pace = Pace(unit=1, burst=choose.randint(0, 10), is_per_call=choose.random() < 0.3)
    places = [new_place(choose.randint(1, 10), choose.uniform(0, 99), holds=choose.random() < 0.3) for _ in range(50)]
    denied_after = choose.randrange(len(places))
    queues = Queues()
    with ExitStack() as stack:
        queue = stack.enter_context(queues.joined("name", new_place(), 0))
        for index, place in enumerate(places):
            stack.enter_context(queues.joined("name", place, 0))
            if index == denied_after:
                queue.note(Answer(DENIAL, pace=pace), has_waited=False, asked_at=0, now=0)
        served = 0
        for place in places:
            units = 1 if pace.is_per_call or place.holds else place.cost
            assert place.is_dismissed == (served + units - pace.burst > place.deadline)
            served += 0 if place.is_dismissed else units


@pytest.mark.parametrize(("asked_at", "asking"), [(1, 1), (3, 3)])
def test_only_an_answer_that_is_newer_than_a_denial_widens_the_queue(asked_at: float, asking: int) -> None:
    queues = Queues()
    places = [new_place() for _ in range(3)]
    with ExitStack() as sleepers:
        with queues.joined("name", new_place(), 0) as queue:
            for place in places:
                sleepers.enter_context(queues.joined("name", place, 0))
            queue.note(Answer(DENIAL), has_waited=False, asked_at=1, now=2)
            queue.note(Answer(Decision(allowed=True), width=8), has_waited=False, asked_at=asked_at, now=4)
        assert sum(place.may_ask for place in places) == asking


def test_cost_above_the_limit_asks_at_once_and_holds_up_nobody() -> None:
    queues = Queues()
    huge, small = new_place(cost=1000), new_place(deadline=2)
    with (
        queues.joined("name", new_place(), 0) as queue,
        queues.joined("name", huge, 0),
        queues.joined("name", small, 0),
    ):
        queue.note(Answer(DENIAL, pace=Pace(1, 0, is_per_call=False)), has_waited=False, asked_at=0, now=0)
        assert (huge.may_ask, small.may_ask, small.is_dismissed) == (True, False, False)


@pytest.mark.parametrize("is_denied", [False, True])
def test_caller_without_time_asks_unless_the_quota_is_used_up(is_denied: bool) -> None:
    queues = Queues()
    hurried = new_place(deadline=0)
    with queues.joined("name", new_place(), 0) as queue, queues.joined("name", hurried, 0):
        if is_denied:
            queue.note(Answer(DENIAL), has_waited=False, asked_at=0, now=0)
        queue.expire(hurried)
        assert (hurried.may_ask, hurried.is_dismissed) == (not is_denied, is_denied)
