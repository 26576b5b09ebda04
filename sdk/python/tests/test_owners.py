import os
import random
import re
import threading
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any

import pytest
from blocking import Connect
from cluster import run_cluster, wait_until
from fake_node import OVERLOADED, UNAVAILABLE, Reply, Request, allow_all, fake_node

from ringlimit import Client, Limit
from ringlimit._hash_table import HashTable
from ringlimit._node_process import NodeProcess


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[NodeProcess]]:
    with run_cluster(tmp_path_factory.mktemp("owners")) as nodes:
        for node in nodes:
            wait_until(lambda node=node: is_settled(node))  # type: ignore[misc]
        yield nodes


def metrics_of(node: NodeProcess) -> str:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        f"http://{node.addresses['admin']}/metrics"
    ) as response:
        return str(response.read().decode())


def is_settled(node: NodeProcess) -> bool:
    metrics = metrics_of(node)
    return "\nringlimit_members 3\n" in metrics and "\nringlimit_partitions_acquiring 0\n" in metrics


def count_forwarded(nodes: list[NodeProcess], work: Callable[[], object]) -> int:
    def total() -> int:
        pattern = r'^ringlimit_checks_total\{.*source="forwarded".*\} (\d+)$'
        return sum(int(count) for node in nodes for count in re.findall(pattern, metrics_of(node), re.MULTILINE))

    before = total()
    work()
    return total() - before


def warm_up(client: Client, check: Callable[[], object], numbers: int) -> None:
    """Check until the client knows the numbers of that many nodes."""
    owners = client._monitor.owners
    assert owners

    def knows_numbers() -> bool:
        for _ in range(20):
            check()
        return sum(owners._numbers.of(node) is not None for node in client._nodes.order) == numbers

    wait_until(knows_numbers)


@pytest.fixture(autouse=True)
def short_warm_up(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._owners._WARM_UP_BATCHES", 0)


def test_repeated_keys_go_to_their_owners(connect: Connect, nodes: list[NodeProcess], key: str) -> None:
    client = connect([node.address for node in nodes])
    limit: Limit = {"name": "login", "algorithm": "fixed_window", "limit": 1000, "window": "1h"}

    def check_all() -> None:
        for i in range(40):
            assert client.check(f"{key}-{i}", tier="pro")
            assert client.check(f"{key}-{i}", limit=limit)

    warm_up(client, lambda: client.peek(key), numbers=3)
    assert count_forwarded(nodes, check_all) > 20
    assert count_forwarded(nodes, check_all) == 0


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_forked_child_learns_owners(nodes: list[NodeProcess], key: str) -> None:
    def check_all() -> None:
        for i in range(40):
            assert client.check(f"{key}-{i}", tier="pro")

    with Client([node.address for node in nodes], deadline=60) as client:
        warm_up(client, lambda: client.peek(key), numbers=3)
        check_all()
        if (pid := os.fork()) == 0:
            status = 1
            try:
                warm_up(client, lambda: client.peek(key), numbers=3)
                check_all()
                status = count_forwarded(nodes, check_all)
            finally:
                os._exit(status)
        assert os.waitpid(pid, 0)[1] == 0
        assert count_forwarded(nodes, check_all) == 0


@dataclass
class Pair:
    """Two fake nodes. The second owns every counter, and the client prefers the first."""

    addresses: list[str] = field(default_factory=list)
    asked: list[str] = field(default_factory=list)
    decision: dict[str, Any] = field(default_factory=lambda: {"allowed": True, "source": "owner"})
    owner_number: int = 2
    fault: Callable[[], Reply] | None = None

    def forward(self, request: Request) -> Reply:
        self.asked += ["other"] * len(request["checks"])
        return 200, {"verdicts": [{**self.decision, "owner": 2} for _ in request["checks"]], "node": 1}

    def decide(self, request: Request) -> Reply:
        self.asked += ["owner"] * len(request["checks"])
        if self.fault and request["checks"]:
            return self.fault()
        return 200, {"verdicts": [self.decision for _ in request["checks"]], "node": self.owner_number}

    def connect(self, connect: Connect) -> Client:
        client = connect(self.addresses)
        warm_up(client, lambda: client.check("warm"), numbers=2)
        client.check("a")
        client.check("b")
        self.asked.clear()
        return client


@pytest.fixture
def pair() -> Iterator[Pair]:
    pair = Pair()
    with ExitStack() as servers:
        for answer in (pair.forward, pair.decide):
            pair.addresses.append(servers.enter_context(fake_node(answer))[0])
        yield pair


@pytest.mark.parametrize("change", [{"allowed": False}, {"source": "fallback"}, {"hold": "h"}])
def test_forgets_the_owner(connect: Connect, pair: Pair, change: dict[str, Any]) -> None:
    client = pair.connect(connect)
    pair.decision.update(change)
    for _ in range(3):
        client.check("a")
    assert pair.asked == ["owner", "other", "other"]


@pytest.mark.parametrize("refusal", [UNAVAILABLE, OVERLOADED])
def test_avoids_an_owner_that_refuses(
    connect: Connect, pair: Pair, refusal: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ringlimit._node_numbers._RETRY_SECONDS", 60)
    client = pair.connect(connect)
    pair.fault = lambda: (503, refusal)
    assert all(client.check(key) for key in "aabb")
    assert pair.asked == ["owner"] + ["other"] * 4


def test_returns_to_an_owner_that_has_recovered(connect: Connect, pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._node_numbers._RETRY_SECONDS", 0)
    client = pair.connect(connect)
    pair.fault = lambda: None
    assert client.check("a").error
    pair.fault = None
    wait_until(lambda: client.check("a") and pair.asked[-1] == "owner")


def test_hung_owner_gets_one_batch(connect: Connect, pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._owners._PROMPT_SECONDS", 0)
    client = pair.connect(connect)
    release = threading.Event()

    def hang() -> Reply:
        release.wait()
        return None

    pair.fault = hang
    with ThreadPoolExecutor(1) as pool, ExitStack() as afterwards:
        afterwards.callback(release.set)
        pool.submit(client.check, "a")
        wait_until(lambda: pair.asked)
        assert all(client.check(key) for key in "abab")
    assert pair.asked == ["owner"] + ["other"] * 4


def test_notices_another_node_at_the_owners_address(connect: Connect, pair: Pair) -> None:
    client = pair.connect(connect)
    pair.owner_number = 3
    assert all(client.check(key) for key in "abb")
    assert pair.asked == ["owner", "other", "other"]


def test_nodes_without_numbers_get_no_further_requests(connect: Connect) -> None:
    with fake_node(allow_all) as (first, requests), fake_node(allow_all) as (second, other_requests):
        client = connect([first, second])
        assert all(client.check("k") for _ in range(5))
    assert (len(requests), len(other_requests)) == (5, 0)


def test_table_keeps_100_000_keys() -> None:
    generator = random.Random(1)
    hashes = [generator.getrandbits(64) - (1 << 63) for _ in range(100_000)]
    table = HashTable()
    for hashed in hashes:
        table.set(hashed, hashed % 251)
    assert sum(table.get(hashed) != hashed % 251 for hashed in hashes) < 200
    table.delete(hashes[-1])
    assert table.get(hashes[-1]) is None
