import uuid
from collections.abc import Iterator

import pytest
from cluster import run_cluster

from ringlimit import Client


@pytest.fixture(scope="session")
def addresses(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[str]]:
    with run_cluster(tmp_path_factory.mktemp("cluster")) as nodes:
        yield [node.address for node in nodes]


@pytest.fixture
def client(addresses: list[str]) -> Iterator[Client]:
    with Client(addresses, deadline=60) as client:
        yield client


@pytest.fixture
def key() -> str:
    return uuid.uuid4().hex
