"""Tests that a lookup shows the limit of the limits library, and agrees with the next request."""

import asyncio
import itertools
from typing import Any

import pytest
from limits import aio, parse
from limits.strategies import STRATEGIES
from lookups import assert_lookups_agree

from ringlimit.limits import AsyncRinglimitStorage, RinglimitStorage

# Each of these has the result of the key function, and the name that an operator knows.
CLIENTS = {
    "user": ("user-{}", "user-{}"),
    "IPv4": ("198.51.100.{}", "198.51.100.{}"),
    "IPv6": ("2001:db8:{}::7", "2001:db8:{}::7"),
    "network": ("2001:db8:{}:100::/56", "2001:db8:{}:105::7"),
}

_numbers = itertools.count(1)


@pytest.mark.parametrize("kind", CLIENTS)
@pytest.mark.parametrize("strategy", STRATEGIES)
def test_lookups_agree(store_nodes: tuple[str, str], strategy: str, kind: str) -> None:
    addresses, admin = store_nodes
    number = next(_numbers)
    counted, searched = (name.format(number) for name in CLIENTS[kind])
    storage = RinglimitStorage(f"ringlimit://{addresses}", deadline=60)
    limiter = STRATEGIES[strategy](storage)
    with storage.storage:
        assert_lookups_agree(admin, searched, 3, lambda: limiter.hit(parse("3/year"), counted, "login"))


@pytest.mark.parametrize("strategy", aio.strategies.STRATEGIES)
@pytest.mark.usefixtures("namespace_from_code")
def test_lookups_agree_with_prefixes_and_asyncio(
    store_nodes: tuple[str, str], strategy: str, key: str, loop: asyncio.AbstractEventLoop
) -> None:
    def run(coroutine: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, loop).result()

    addresses, admin = store_nodes
    uri = f"async+ringlimit://{addresses}"
    storage = AsyncRinglimitStorage(uri, deadline=60, key_prefix="shop", namespace="lookups")
    strategy_class: Any = aio.strategies.STRATEGIES[strategy]
    limiter = strategy_class(storage)
    try:
        assert_lookups_agree(admin, key, 3, lambda: run(limiter.hit(parse("3/year"), "api", key, "login")))
    finally:
        run(storage.storage.close())
