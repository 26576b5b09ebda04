"""Tests what the storage for limits tells the nodes about its clients and limits."""

from typing import Any

import pytest
from fake_node import allow_all, fake_node
from limits import parse
from limits.strategies import STRATEGIES

from ringlimit._storage_names import client_of
from ringlimit._store_fields import StoreFields
from ringlimit.limits import RinglimitStorage


@pytest.mark.parametrize(
    ("identifiers", "prefix", "client"),
    [
        (["frank"], "", "frank"),
        (["frank", "orders.list:GET"], "", "frank"),
        (["frank", "/orders/7"], "", "frank"),
        (["2001:db8::/64", "global"], "", "2001:db8::/64"),
        (["acme/frank", "/"], "", "acme/frank"),
        (["shop", "frank", "login"], "shop", "frank"),
    ],
)
def test_client_is_found_in_the_key(identifiers: list[str], prefix: str, client: str) -> None:
    assert client_of(parse("5/minute").key_for(*identifiers), prefix) == client


@pytest.mark.parametrize(
    ("strategy", "nominal_limit", "durability"),
    [("fixed-window", 5, "auto"), ("moving-window", None, None), ("sliding-window-counter", None, None)],
)
def test_storage_names_the_client_and_the_limit(strategy: str, nominal_limit: int | None, durability: Any) -> None:
    with fake_node(allow_all) as (address, requests):
        storage = RinglimitStorage(f"ringlimit://{address}?limiter_prefix=shop", deadline=60)
        with storage.storage:
            STRATEGIES[strategy](storage).hit(parse("5 per 2 hours"), "shop", "frank", "login")
    check = requests[0]["checks"][0]
    assert (check["key"], check["client"]) == ("LIMITER/shop/frank/login/5/2/hour", "frank")
    limit = check["limit"]
    assert limit["label"] == "5 per 2 hours"
    assert (limit.get("nominal_limit"), limit.get("durability")) == (nominal_limit, durability)


def test_labels_are_printable_and_few() -> None:
    fields = StoreFields()
    labels = {fields.add({"limit": {}}, "frank", f"é{number}")["limit"]["label"] for number in range(500)}
    assert len(labels) == 101
    assert "?0" in labels
