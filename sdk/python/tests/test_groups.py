"""Groups of limits, with real nodes."""

import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from blocking import Connect
from cluster import free_address, wait_until

from ringlimit import Client, DeniedError, InputError, Limit, UnavailableError

SLOTS = Limit(name="group-slots", algorithm="concurrency", limit=1)
TOKENS = Limit(name="group-tokens", limit=1000, window="1h", estimate=100)
REQUESTS = Limit(name="group-requests", limit=100, window="1h")


def used(client: Client, key: str) -> list[int]:
    return [client.quota(key, limit=limit).used for limit in (SLOTS, TOKENS, REQUESTS)]


def test_holds_the_slot_and_the_cost(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    group = client.group(SLOTS, TOKENS, REQUESTS)
    with group.acquire(key, 300) as hold:
        assert used(client, key) == [1, 300, 1]
        assert hold.settle(120)
    with group.acquire(key):
        pass
    assert used(client, key) == [0, 220, 2]


def test_takes_all_or_nothing(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    assert client.check(key, limit=TOKENS, cost=950)
    group = client.group(SLOTS, TOKENS, REQUESTS)
    with pytest.raises(DeniedError), group.acquire(key, timeout=60):
        pytest.fail("the call started without its tokens")
    with pytest.raises(DeniedError, match="cost_exceeds_limit"), group.acquire(key, 1001):
        pytest.fail("the call started without its tokens")
    assert used(client, key) == [0, 950, 0]


def test_pause_stops_the_waiters_of_other_clients(connect: Connect, addresses: list[str], key: str) -> None:
    connect(addresses[:1]).group(SLOTS, TOKENS).pause(key, 600)
    other = connect(addresses[1:])
    with pytest.raises(DeniedError) as denial, other.group(TOKENS).acquire(key, timeout=60):
        pytest.fail("the call started during the pause")
    assert 500 < (denial.value.decision.retry_after or 0) <= 601
    assert other.check(key, limit=TOKENS)


def test_pause_raises_its_errors(connect: Connect, addresses: list[str], key: str) -> None:
    for seconds in (-1, 3601):
        with pytest.raises(InputError):
            connect(addresses).group(SLOTS).pause(key, seconds)
    with pytest.raises(UnavailableError):
        connect([free_address()], fail_open=True).group(SLOTS).pause(key, 1)


@pytest.mark.parametrize("limits", [(), ([SLOTS, TOKENS],), (None,), ({},)])
def test_group_needs_limits(client: Client, limits: Any) -> None:
    with pytest.raises(InputError, match="at least one Limit"):
        client.group(*limits)


@pytest.mark.parametrize(("priority", "order"), [(0, "batch user batch batch"), (1, "user batch batch batch")])
def test_user_passes_the_backlog_of_another_client(
    connect: Connect, client: Client, addresses: list[str], key: str, priority: int, order: str
) -> None:
    served: list[str] = []
    user = connect(addresses)

    def call(caller: Client, name: str, priority: int) -> None:
        with caller.group(SLOTS, TOKENS).acquire(key, priority=priority):
            served.append(name)
            threading.Event().wait(0.05)

    def is_waiting(caller: Any) -> bool:
        queues = [caller._queues] if isinstance(caller, Client) else [each.queues for each in caller._states.values()]
        return any(each._open_requests for each in queues)

    with ThreadPoolExecutor(4) as pool:
        with client.reserve(key, limit=SLOTS):
            calls = [pool.submit(call, client, "batch", 0) for _ in range(3)]
            wait_until(lambda: is_waiting(client))
            calls.append(pool.submit(call, user, "user", priority))
            wait_until(lambda: is_waiting(user))
        for each in calls:
            each.result()
    assert served == order.split()
