"""Tests what the storage for limits tells the nodes about its clients and limits."""

import itertools
from typing import Any

import pytest
from fake_node import allow_all, fake_node
from limits import parse
from limits.strategies import STRATEGIES

from ringlimit._storage_names import client_of, watch_keys
from ringlimit._store_fields import StoreFields
from ringlimit.limits import RinglimitStorage


def test_client_is_found_whatever_the_identifiers_contain() -> None:
    watch_keys()
    item = parse("5/minute")
    texts = ["frank", "/", "/orders/7", "a//b", "2001:db8::/64", "https://example.com/", " ann ", "5/1/minute"]
    for prefix, client, scope in itertools.product(texts, repeat=3):
        assert client_of(item.key_for(client)) == client
        assert client_of(item.key_for(client, scope)) == client
        assert client_of(item.key_for(prefix, client, scope)) == client
    assert client_of("own/key") == "own/key"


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
