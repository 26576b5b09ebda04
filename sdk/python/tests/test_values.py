"""The defaults of a limit in code, and the numbers and keys that calls accept."""

import hashlib
import math
import sys
from datetime import UTC, datetime, time
from decimal import Decimal
from fractions import Fraction
from typing import Any
from uuid import uuid4
from zoneinfo import ZoneInfo

import httpx
import pytest
from blocking import Connect
from test_middleware import Site

from ringlimit import Client, Identity, InputError, Limit
from ringlimit._identity import HttpRequest

MAX = 2**53 - 1

HOURLY = Limit(name="values", limit=100, window="1h")
HUGE = [math.inf, 1e30, sys.maxsize, 10**400, Decimal("Infinity"), Decimal("1e999999")]


@pytest.mark.parametrize(
    ("fields", "algorithm"),
    [
        ({"window": "1h"}, "sliding_window"),
        ({"window_s": 3600, "algorithm": None}, "sliding_window"),
        ({"window": "day"}, "fixed_window"),
        ({"window": "month"}, "fixed_window"),
        ({"window": "1h", "starts": "clock"}, "fixed_window"),
        ({"window": "1h", "starts": "first_request"}, "fixed_window"),
    ],
)
def test_default_algorithm(addresses: list[str], key: str, fields: Any, algorithm: str) -> None:
    limit: Any = {"name": "default", "limit": 5, **fields}
    with Client(addresses, deadline=60) as client:
        assert client.check(key, limit=limit).remaining == 4
        assert client.check(key, limit=limit | {"algorithm": algorithm}).remaining == 3  # the same counter
    assert limit.get("algorithm") is None


@pytest.mark.parametrize("window", ["day", "month"])
@pytest.mark.parametrize("zone", ["Asia/Kolkata", "America/New_York"])
def test_calendar_ends_at_local_midnight(
    connect: Connect, addresses: list[str], key: str, window: str, zone: str
) -> None:
    before = datetime.now(UTC)
    decision = connect(addresses).check(key, limit=Limit(name="quota", limit=5, window=window, timezone=zone))
    assert decision.reset_at is not None
    end = datetime.fromtimestamp(round(decision.reset_at.timestamp() / 60) * 60, ZoneInfo(zone))
    assert end.time() == time(0)
    assert window == "day" or end.day == 1
    assert 0 <= (end - before).days <= (1 if window == "day" else 31)


def test_number_of_a_limit(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    cases: list[tuple[Any, int]] = [(100.0, 100), (2.5, 2), (0.5, 1), (0.0, 0), (0.29 * 100, 29), ("7", 7)]
    cases += [(Decimal("10.00"), 10), (Fraction(7, 2), 3), *((number, MAX) for number in HUGE)]
    for given, expected in cases:
        assert client.peek(key, limit=HOURLY | {"limit": given}).limit == expected


@pytest.mark.parametrize(
    "fields",
    [
        {},
        {"estimate": math.inf},
        {"window": "month"},
        {"algorithm": "token_bucket"},
        {"algorithm": "token_bucket", "burst": math.inf},
        {"algorithm": "token_bucket", "burst": math.inf, "limit": 10},
        {"algorithm": "leaky_bucket", "burst": math.inf},
        {"algorithm": "sliding_window_log"},
        {"algorithm": "sliding_window_counter"},
        {"algorithm": "concurrency", "window": None},
        {"window": None, "window_s": math.inf},
    ],
    ids=str,
)
def test_unlimited_works_in_every_call(connect: Connect, addresses: list[str], key: str, fields: Any) -> None:
    client = connect(addresses)
    limit: Any = {**HOURLY, "limit": math.inf, **fields}
    assert client.check(key, limit=limit)
    if limit.get("algorithm") != "concurrency":
        assert client.wait(key, limit=limit)
    with client.reserve(key, cost=1, limit=limit, timeout=5) as waited_for:
        assert waited_for.decision
    with client.reserve(key, cost=1, limit=limit) as hold:
        assert hold.decision.error is None
    assert client.usage(key, limit=limit).limits[0].limit >= 100_000
    if limit.get("algorithm") != "concurrency":
        assert client.refund(key, limit=limit)
        assert client.reset(key, limit=limit).rules == ["values"]


def test_costs_are_rounded_up(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    costs: list[Any] = [2.0, 1.5, Decimal("0.01"), 1e-12, 0.07 * 100]
    assert [client.check(key, limit=HOURLY, cost=cost).remaining for cost in costs] == [98, 96, 95, 94, 87]
    assert not client.check(key, limit=HOURLY, cost=math.inf)
    with client.reserve(key, limit=HOURLY, estimate=9.5) as hold:
        assert hold.decision.held == 10
        assert hold.settle(Decimal("2.5"))
    with client.reserve(key, limit=HOURLY, estimate=0) as hold:
        assert hold.settle(0.0)
    assert client.refund(key, limit=HOURLY, cost=1.5).remaining == 86


def test_cost_of_zero_is_free_in_every_call(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses)
    assert client.wait(key, cost=0).remaining == 3
    assert client.check(key, limit=HOURLY, cost=100)
    assert client.check(key, limit=HOURLY, cost=0.0)
    assert client.wait(key, limit=HOURLY, cost=0, timeout=0)
    with client.reserve(key, limit=HOURLY, cost=0) as hold:
        assert hold.decision.held == 0
    client.refund(key, limit=HOURLY, cost=0)
    assert client.usage(key, limit=HOURLY).limits[0].used == 100


@pytest.mark.parametrize("framework", ["fastapi", "flask"])
def test_cost_of_zero_is_free_in_the_middleware(framework: str, addresses: list[str], key: str) -> None:
    site = Site(framework, addresses, fields=lambda _: {"cost": 0})
    assert [site.get(key=key).headers["RateLimit-Remaining"] for _ in range(4)] == ["3"] * 4


@pytest.mark.parametrize(
    ("own_key", "expected"),
    [
        ("ip:192.0.2.1", "ip:192.0.2.1"),
        ("ip:192.0.2.2", "ip:ip:192.0.2.2"),
        ("ip:ip:x", "ip:ip:ip:x"),
        ("ip:" + "k" * 508, "sha256:" + hashlib.sha256(b"ip:" + b"k" * 508).hexdigest()),
    ],
)
def test_own_key_cannot_select_another_address(own_key: str, expected: str) -> None:
    assert Identity().read(HttpRequest("GET", "/", "192.0.2.1", {}), own_key)[0] == expected


@pytest.mark.parametrize(("seconds", "expected"), [(3600.0, 3600), (Decimal(3600), 3600), (0.25, 0.25)])
def test_window_in_seconds(client: Client, key: str, seconds: Any, expected: float) -> None:
    limit = Limit(name="seconds", algorithm="leaky_bucket", limit=1, burst=1, window_s=seconds)
    before = datetime.now(UTC)
    reset_at = client.check(key, limit=limit).reset_at
    assert reset_at is not None
    assert before.timestamp() - 0.1 < reset_at.timestamp() - expected < datetime.now(UTC).timestamp() + 0.1


@pytest.mark.parametrize(
    ("number", "cause"),
    [
        (math.nan, "is NaN"),
        (Decimal("sNaN"), "is NaN"),
        (-1, "is negative"),
        (-0.5, "is negative"),
        (-math.inf, "is negative"),
        (None, "is None"),
        (True, "is True"),
        ("many", "is 'many'"),
    ],
)
def test_invalid_number_names_the_cause(connect: Connect, addresses: list[str], number: Any, cause: str) -> None:
    client = connect(addresses, fail_open=True)
    for call in (client.check, client.wait, client.refund, client.reset, client.usage):
        with pytest.raises(InputError, match=f"limit.limit: {cause}") as error:
            call("a", limit=HOURLY | {"limit": number})
        assert error.value.field == "limit.limit"


@pytest.mark.parametrize("framework", ["fastapi", "flask"])
def test_middleware_accepts_an_unlimited_plan(framework: str, addresses: list[str], key: str) -> None:
    site = Site(framework, addresses, fields=lambda _: {"limit": HOURLY | {"limit": math.inf}, "cost": 1.5})
    assert site.get(key=key).headers["RateLimit-Limit"] == "9" * 15  # the most digits that the header may have


def hashed(data: bytes) -> str:
    return "sha256:" + hashlib.sha256(data).hexdigest()


ID = uuid4()
KEYS = {
    "int": (42, "42"),
    "UUID": (ID, str(ID)),
    "longest": ("é" * 256, "é" * 256),
    "long": ("é" * 257, hashed("é".encode() * 257)),
    "huge": ("k" * 5_000_000, hashed(b"k" * 5_000_000)),
    "invalid byte": ("caf\udce9", hashed(b"caf\xe9")),
    "half an emoji": ("a\ud83d", hashed(b"a\xed\xa0\xbd")),
    "control character": ("a\tb", "a\tb"),
}


@pytest.mark.parametrize(("given", "counted"), KEYS.values(), ids=KEYS.keys())
def test_all_calls_select_the_same_counter(
    connect: Connect, addresses: list[str], key: str, given: Any, counted: str
) -> None:
    client = connect(addresses)
    limit = HOURLY | {"name": key}
    for framework in ("fastapi", "flask"):
        assert Site(framework, addresses, key=lambda _: given, fields=lambda _: {"limit": limit}).get().is_success
    assert client.check(given, limit=limit).remaining == 97
    assert client.wait(given, limit=limit).remaining == 96
    with client.reserve(given, cost=2, limit=limit):
        pass
    assert client.refund(given, limit=limit).remaining == 95
    assert client.usage(given, limit=limit).limits[0].used == 5
    assert client.peek(counted, limit=limit).remaining == 95
    client.reset(given, limit=limit)
    assert client.peek(counted, limit=limit).remaining == 100


@pytest.mark.parametrize("suffix", [b"k" * 600, b"\xff"], ids=["long", "not UTF-8"])
def test_key_selects_the_counter_of_the_go_middleware(
    client: Client, addresses: list[str], key: str, suffix: bytes
) -> None:
    """A node's /v1/authorize reads the header with the Go middleware."""
    header = key.encode() + suffix
    url = f"http://{addresses[0]}/v1/authorize/hello"
    assert httpx.get(url, headers={b"X-API-Key": header}, trust_env=False, timeout=60).is_success
    assert client.check(header.decode(errors="surrogateescape"), secret=True).remaining == 1
    found, _ = Identity().read(HttpRequest("GET", "/", "192.0.2.1", {"x-api-key": [header.decode("latin-1")]}))
    assert found == hashed(header)


@pytest.mark.parametrize(("given", "cause"), [(None, "is None"), (True, "type bool"), (b"a", "type bytes")])
def test_invalid_key_names_the_cause(connect: Connect, addresses: list[str], given: Any, cause: str) -> None:
    with pytest.raises(InputError, match=cause):
        connect(addresses, fail_open=True).check(given)
