import asyncio
import os
import threading
import uuid
from collections.abc import Iterator
from contextlib import ExitStack
from typing import Any, cast

import pytest
from blocking import Blocking, Connect
from cluster import run_cluster

from ringlimit import AsyncClient, Client

# Most tests, and the programs that they start, do not depend on the namespace.
os.environ["RINGLIMIT_NAMESPACE"] = "none"


@pytest.fixture
def namespace_from_code(monkeypatch: pytest.MonkeyPatch) -> None:
    """Remove the variable, so that the code under test must name its namespace itself."""
    monkeypatch.delenv("RINGLIMIT_NAMESPACE")


@pytest.fixture(scope="session")
def addresses(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[str]]:
    with run_cluster(tmp_path_factory.mktemp("cluster")) as nodes:
        yield [node.address for node in nodes]


@pytest.fixture(scope="session")
def store_nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, str]]:
    """A cluster without rules, as stores use it. The result has its HTTP addresses, and one admin address."""
    with run_cluster(tmp_path_factory.mktemp("stores"), size=2, rules="tiers: {default: []}") as nodes:
        yield ",".join(node.address for node in nodes), nodes[0].addresses["admin"]


@pytest.fixture
def client(addresses: list[str]) -> Iterator[Client]:
    with Client(addresses, deadline=60) as client:
        yield client


@pytest.fixture
def key() -> str:
    return uuid.uuid4().hex


@pytest.fixture
def loop() -> Iterator[asyncio.AbstractEventLoop]:
    """An event loop that runs in another thread."""
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    yield loop
    loop.call_soon_threadsafe(loop.stop)
    thread.join()
    loop.close()


@pytest.fixture(params=["sync", "async"])
def connect(request: pytest.FixtureRequest, loop: asyncio.AbstractEventLoop) -> Iterator[Connect]:
    """Create clients that try their nodes in the given order."""

    def create(addresses: list[str], **options: Any) -> Client:
        options.setdefault("deadline", 60)
        if request.param == "sync":
            client = Client(addresses, **options)
        else:
            client = cast(Client, Blocking(AsyncClient(addresses, **options), loop))
        client._nodes.order.sort(key=lambda node: addresses.index(node.address))
        clients.callback(client.close)
        return client

    with ExitStack() as clients:
        yield create
