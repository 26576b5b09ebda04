import asyncio
import time
from contextlib import suppress

import pytest
from blocking import Connect
from cluster import free_address

from ringlimit import AsyncClient, DeniedError, Limit, UnavailableError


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


def test_late_turn_is_left_to_other_callers(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    limit = Limit(name="paced", algorithm="leaky_bucket", limit=1, window="1h", burst=5)
    client.wait(key, limit=limit, timeout=0)
    with pytest.raises(DeniedError):
        client.wait(key, limit=limit, timeout=60)
    assert client.peek(key, limit=limit).remaining == 5
