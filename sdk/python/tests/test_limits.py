import asyncio
import math
import random
import time
from collections.abc import Callable, Iterator
from functools import cache
from typing import Any, cast
from unittest import mock

import flask_limiter
import httpx
import limits.aio.strategies
import pytest
import slowapi
from blocking import Blocking
from cluster import free_address, run_redis, wait_until
from fake_node import OVERLOADED, UNAVAILABLE, Reply, fake_node
from fastapi import FastAPI, Request, Response
from flask import Flask
from limits import parse
from limits.errors import StorageError
from limits.storage import storage_from_string
from limits.storage.base import TimestampedSlidingWindow
from limits.strategies import STRATEGIES, RateLimiter
from starlette.testclient import TestClient

import ringlimit.limits
from ringlimit import _limits_version
from ringlimit._storage_limits import counter
from ringlimit._used_up import UsedUpKeys
from ringlimit.testing import LocalNode

OPTIONS: dict[str, Any] = {"deadline": 60}

YEARLY = parse("5/year")

Create = Callable[..., RateLimiter]


@pytest.fixture(params=["fixed-window", "moving-window", "sliding-window-counter"])
def strategy(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture
def uri(addresses: list[str]) -> str:
    return "ringlimit://" + ",".join(addresses)


@pytest.fixture(scope="module")
def redis_uri(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with run_redis(tmp_path_factory.mktemp("redis")) as uri:
        yield uri


@pytest.fixture(params=["sync", "async"])
def limiter(request: pytest.FixtureRequest, loop: asyncio.AbstractEventLoop) -> Create:
    def create(strategy: str, uri: str, **options: Any) -> RateLimiter:
        if request.param == "sync":
            return STRATEGIES[strategy](storage_from_string(uri, **options))
        storage = storage_from_string(f"async+{uri}", **options)
        kind: Any = limits.aio.strategies.STRATEGIES[strategy]
        return cast(RateLimiter, Blocking(kind(storage), loop))

    return create


def play(rate_limiter: RateLimiter, key: str) -> list[object]:
    """Return the results of a seeded sequence of calls."""
    choices = random.Random(36)
    # The windows are long, because those of sliding-window-counter are aligned with the clock.
    items = [parse(text) for text in ("0/year", "1/year", "5/year", "5 per 2 years", "20/month")]
    results: list[object] = []
    for _ in range(1000):
        item = choices.choice(items)
        user = key + choices.choice(["a", "b/c", "é", "long" * 200])
        cost = choices.choice([1, 1, 1, 2, 6])
        match choices.choices(["hit", "test", "stats", "clear"], [12, 3, 3, 2])[0]:
            case "hit":
                results.append(rate_limiter.hit(item, user, cost=cost))
            case "test":
                results.append(rate_limiter.test(item, user, cost=cost))
            case "stats":
                results.append(rate_limiter.get_window_stats(item, user).remaining)
            case "clear":
                rate_limiter.clear(item, user)
    return results


@cache
def play_with_redis(strategy: str, redis_uri: str) -> list[object]:
    return play(STRATEGIES[strategy](storage_from_string(redis_uri)), strategy)


def test_decides_like_redis(limiter: Create, strategy: str, uri: str, redis_uri: str, key: str) -> None:
    expected = play_with_redis(strategy, redis_uri)
    assert sum(result is True for result in expected) > 100
    assert sum(result is False for result in expected) > 100
    assert play(limiter(strategy, uri, **OPTIONS), key) == expected


@pytest.mark.parametrize("strategy", ["fixed-window", "moving-window"])
def test_reset_time_follows_the_first_hit(limiter: Create, strategy: str, uri: str, key: str) -> None:
    rate_limiter = limiter(strategy, uri, **OPTIONS)
    item = parse("3/hour")
    before = time.time()
    rate_limiter.hit(item, key)
    after = time.time()
    time.sleep(0.3)
    for _ in range(2):
        rate_limiter.hit(item, key)
        asked = time.time()
        first_hit = rate_limiter.get_window_stats(item, key).reset_time - 3600
        latency = time.time() - asked
        assert before - 0.1 <= first_hit <= after + latency + 0.1


def test_window_expires(limiter: Create, strategy: str, uri: str, key: str) -> None:
    rate_limiter = limiter(strategy, uri, **OPTIONS)
    assert rate_limiter.hit(parse("1/second"), key)
    wait_until(lambda: rate_limiter.hit(parse("1/second"), key))


def test_free_hit(limiter: Create, strategy: str, uri: str, key: str) -> None:
    rate_limiter = limiter(strategy, uri, **OPTIONS)
    assert [rate_limiter.hit(parse("1/year"), key, cost=cost) for cost in (0, 1, 0, 1)] == [True, True, True, False]


def test_flood_does_not_reach_the_nodes(strategy: str, uri: str, key: str, monkeypatch: pytest.MonkeyPatch) -> None:
    clock = mock.Mock(**{"now.return_value": 0})
    monkeypatch.setattr("ringlimit._denials._clock", clock)
    storage = ringlimit.limits.RinglimitStorage(uri, **OPTIONS)
    storage.storage = client = mock.Mock(wraps=storage.storage)
    rate_limiter = STRATEGIES[strategy](storage)

    def request() -> tuple[bool, int]:
        return rate_limiter.hit(YEARLY, key), rate_limiter.get_window_stats(YEARLY, key).remaining

    assert [request()[0] for _ in range(105)] == [True] * 5 + [False] * 100
    client.reset_mock()
    assert {request() for _ in range(100)} == {(False, 0)}
    assert client.mock_calls == []

    clock.now.return_value = 0.25
    assert request() == (False, 0)
    assert client.check.call_count == 1
    rate_limiter.clear(YEARLY, key)
    assert request() == (True, 4)


def test_flask_limiter(strategy: str, uri: str, key: str) -> None:
    app = Flask(__name__)
    extension = flask_limiter.Limiter(
        lambda: key, app=app, storage_uri=uri, storage_options=OPTIONS, strategy=strategy, headers_enabled=True
    )

    @app.get("/")
    @extension.limit("2/year")
    def hello() -> str:
        return "hello"

    responses = [app.test_client().get("/") for _ in range(3)]
    assert [response.status_code for response in responses] == [200, 200, 429]
    assert [response.headers["X-RateLimit-Remaining"] for response in responses] == ["1", "0", "0"]


def test_slowapi(strategy: str, uri: str, key: str) -> None:
    app = FastAPI()
    extension = slowapi.Limiter(
        lambda: key, storage_uri=uri, storage_options=OPTIONS, strategy=strategy, headers_enabled=True
    )

    @app.get("/")
    @extension.limit("2/year")
    def hello(request: Request) -> Response:
        return Response("hello")

    responses = [TestClient(app).get("/") for _ in range(3)]
    assert [response.status_code for response in responses] == [200, 200, 429]
    assert [response.headers["X-RateLimit-Remaining"] for response in responses[:2]] == ["1", "0"]


@pytest.mark.parametrize("costs", [(3, -2), (2.0, 1.0), (10**13,)])
def test_kinds_of_cost(limiter: Create, strategy: str, uri: str, redis_uri: str, key: str, costs: list[Any]) -> None:
    def remaining(rate_limiter: RateLimiter, costs: list[Any]) -> int:
        for cost in costs:
            rate_limiter.hit(YEARLY, key, cost=cost)
        return rate_limiter.get_window_stats(YEARLY, key).remaining

    redis = STRATEGIES[strategy](storage_from_string(redis_uri))
    assert remaining(limiter(strategy, uri, **OPTIONS), costs) == remaining(redis, costs)


def test_fractional_cost_is_refused(limiter: Create, strategy: str, uri: str) -> None:
    cost: Any = 1.5
    with pytest.raises(ringlimit.InputError, match="whole number"):
        limiter(strategy, uri, **OPTIONS).hit(YEARLY, cost=cost)


def test_expiry_that_changes_shares_one_counter(uri: str, key: str) -> None:
    storage = ringlimit.limits.RinglimitStorage(uri, **OPTIONS)
    assert [storage.incr(key, 4000 - number) for number in range(5)] == [1, 2, 3, 4, 5]
    assert storage.get(key) == 5
    storage.clear(key)
    assert storage.get(key) == 0


def test_windows_that_change_use_few_names() -> None:
    names = {counter(f"k/3/{seconds}/second")["name"] for seconds in range(1, 86401)}
    assert len(names) < 100
    assert counter("k/3/1/minute")["name"] == "limits-60s"


def test_reset_time_ignores_the_clocks_of_the_nodes(
    limiter: Create, strategy: str, uri: str, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    rate_limiter = limiter(strategy, uri, **OPTIONS)
    rate_limiter.hit(YEARLY, key, cost=5)
    true_time = time.time
    time_left = rate_limiter.get_window_stats(YEARLY, key).reset_time - time.time()
    monkeypatch.setattr(time, "time", lambda: true_time() + 9000)
    assert time_left > 0
    assert rate_limiter.get_window_stats(YEARLY, key).reset_time - time.time() == pytest.approx(time_left, abs=60)


def test_sliding_window_rounds_the_previous_window_down(uri: str, key: str) -> None:
    rate_limiter = STRATEGIES["sliding-window-counter"](storage_from_string(uri, **OPTIONS))
    item = parse("1/second")
    assert rate_limiter.hit(item, key)
    time.sleep(1.01)
    assert rate_limiter.hit(item, key)


def test_sliding_window_is_aligned_with_the_clock(limiter: Create, uri: str, key: str) -> None:
    rate_limiter = limiter("sliding-window-counter", uri, **OPTIONS)
    assert rate_limiter.hit(YEARLY, key)
    reset_time = rate_limiter.get_window_stats(YEARLY, key).reset_time
    assert math.remainder(reset_time, YEARLY.get_expiry()) == pytest.approx(0, abs=60)


@pytest.mark.parametrize("prefix", ["", "async+"])
def test_storage_declares_its_aligned_windows(uri: str, prefix: str) -> None:
    assert isinstance(storage_from_string(prefix + uri), TimestampedSlidingWindow)


def test_sliding_window_with_a_huge_limit(uri: str, key: str) -> None:
    rate_limiter = STRATEGIES["sliding-window-counter"](storage_from_string(uri, **OPTIONS))
    item = parse(f"{10**14}/year")
    assert [rate_limiter.hit(item, key, cost=cost) for cost in (10**14 - 1, 1, 1)] == [True, True, False]


def test_key_prefix_separates_applications(limiter: Create, strategy: str, uri: str, key: str) -> None:
    shop = limiter(strategy, uri, key_prefix="shop", **OPTIONS)
    blog = limiter(strategy, f"{uri}?key_prefix=blog", **OPTIONS)
    assert [each.hit(YEARLY, key, cost=5) for each in (shop, blog, shop)] == [True, True, False]


def test_flask_limiter_can_show_the_storage(uri: str) -> None:
    assert isinstance(ringlimit.limits.RinglimitStorage(uri).storage, ringlimit.Client)


def test_incr_of_limits_4(uri: str, key: str) -> None:
    storage = ringlimit.limits.RinglimitStorage(uri, **OPTIONS)
    assert storage.incr(key, 3600, elastic_expiry=False, amount=2) == 2
    with pytest.warns(match="elastic"):
        assert storage.incr(key, 3600, elastic_expiry=True, amount=2) == 4


@pytest.mark.parametrize("version", ["3.14.1", "4.0.1", "6.0.0b1"])
def test_other_versions_are_refused(version: str) -> None:
    with pytest.raises(ImportError, match=f"limits {version} is installed"):
        _limits_version._check(version)


def test_health(uri: str) -> None:
    assert ringlimit.limits.RinglimitStorage(uri, **OPTIONS).check()
    assert not ringlimit.limits.RinglimitStorage(f"ringlimit://{free_address()}").check()


def test_failures_are_raised_unless_failing_open(limiter: Create, strategy: str) -> None:
    item = parse("1/hour")
    verdicts = {"verdicts": [{"allowed": False, "reason": "unavailable"}]}
    with fake_node(lambda _: (200, verdicts)) as (without_owner, _):
        for uri in (f"ringlimit://{free_address()}", f"ringlimit://{without_owner}"):
            with pytest.raises(ringlimit.UnavailableError):
                limiter(strategy, uri, **OPTIONS).hit(item)
            with pytest.raises(StorageError):
                limiter(strategy, uri, wrap_exceptions=True, **OPTIONS).hit(item)
            failing_open = limiter(strategy, uri, fail_open=True, **OPTIONS)
            assert failing_open.hit(item)
            assert failing_open.test(item)
            assert failing_open.get_window_stats(item).remaining == 1
    uri = f"ringlimit://{free_address()}"
    limiter(strategy, uri, fail_open=True, **OPTIONS).clear(item)
    with pytest.raises(ringlimit.UnavailableError):
        limiter(strategy, uri, **OPTIONS).clear(item)


@pytest.mark.parametrize("fail_open", [False, True])
def test_overload_is_a_denial(limiter: Create, strategy: str, fail_open: bool) -> None:
    item = parse("1/hour")
    with fake_node(lambda _: (503, OVERLOADED)) as (address, _):
        rate_limiter = limiter(strategy, f"ringlimit://{address}", fail_open=fail_open, **OPTIONS)
        assert not rate_limiter.hit(item)
        assert not rate_limiter.test(item)
        before = time.time()
        reset_time, remaining = rate_limiter.get_window_stats(item)
        assert remaining == 0
        assert before < reset_time < time.time() + 2


def test_key_stays_denied_while_its_owner_is_late(
    limiter: Create, strategy: str, addresses: list[str], key: str
) -> None:
    item = parse("1/year")
    failure: Reply = None

    def answer(request: dict[str, Any]) -> Reply:
        url = f"http://{addresses[0]}/v1/checks"
        return failure or (200, httpx.post(url, json=request, trust_env=False, timeout=60).json())

    with fake_node(answer) as (address, _):
        rate_limiter = limiter(strategy, f"ringlimit://{address}", fail_open=True, **OPTIONS)
        assert [rate_limiter.hit(item, key) for _ in range(2)] == [True, False]
        failure = 200, {"verdicts": [{"allowed": False, "reason": "unavailable"}]}
        assert not rate_limiter.hit(item, key)
        assert rate_limiter.hit(item, "another key")
        failure = 503, UNAVAILABLE
        assert rate_limiter.hit(item, key)


def test_used_up_keys_expire_and_give_way_to_newer_keys() -> None:
    keys = UsedUpKeys()
    for number in range(10_001):
        keys.add(str(number), until=100)
    assert keys.time_left("0", now=40) == 0
    assert keys.time_left("5000", now=40) == 60
    assert keys.time_left("5000", now=101) == 0


@pytest.mark.parametrize("text", ["5/5 hours", "5/90 days", "5/365 days", "5/3 months", "5/2 years"])
def test_long_windows_keep_the_names_of_earlier_versions(text: str) -> None:
    item = parse(text)
    assert counter(item.key_for("k"))["name"] == f"limits-{item.get_expiry()}s"


def test_many_limit_values_leave_room_for_others() -> None:
    with LocalNode() as node:
        shop = STRATEGIES["moving-window"](storage_from_string(node.storage_uri, key_prefix="shop", **OPTIONS))
        blog = STRATEGIES["moving-window"](storage_from_string(node.storage_uri, key_prefix="blog", **OPTIONS))
        assert all(shop.hit(parse(f"{limit}/year"), "k") for limit in range(10, 1100))
        assert blog.hit(YEARLY, "k", cost=5)
        blog.clear(YEARLY, "k")
        assert [blog.hit(YEARLY, "k", cost=5) for _ in range(2)] == [True, False]


def test_limiters_with_another_route_rate_strategy_or_prefix_count_apart(uri: str, key: str) -> None:
    def allowed_requests(storage_uri: str, **storage_options: Any) -> list[int]:
        limiters: list[tuple[str, str, dict[str, Any]]] = [
            ("login", "2/year", {}),
            ("reset", "2/year", {}),
            ("login", "3/year", {}),
            ("login", "2 per 2 years", {}),
            ("login", "2/year", {"strategy": "moving-window"}),
            ("login", "2/year", {"strategy": "sliding-window-counter"}),
            ("login", "2/year", {"key_prefix": "admin"}),
        ]
        counts = []
        for route, rate, options in limiters:
            app = Flask(__name__)
            limiter = flask_limiter.Limiter(
                lambda: key, app=app, storage_uri=storage_uri, storage_options=storage_options, **options
            )
            app.add_url_rule("/", route, limiter.limit(rate)(lambda: "hello"))
            counts.append(sum(app.test_client().get("/").status_code == 200 for _ in range(4)))
        return counts

    assert allowed_requests(uri, **OPTIONS) == allowed_requests("memory://") == [2, 2, 3, 2, 2, 2, 2]
