"""Shadow limits."""

import asyncio
import math
from collections.abc import Iterator
from typing import Any

import pytest
from apps import flask_app
from blocking import Connect
from cluster import free_address, wait_until
from fake_node import OVERLOADED, fake_node
from test_middleware import Site

from ringlimit import AsyncClient, Client, DeniedError, Error, Identity, InputError, Limit, wsgi

ENFORCED = Limit(name="trial", limit=2, window="1h")
SHADOW = ENFORCED | {"shadow": True}

STRICT_LIMITS = [
    Limit(name="none", limit=0, window="1h", shadow=True, on_failure="deny"),
    Limit(name="queue", algorithm="leaky_bucket", limit=1, window="1h", burst=1, shadow=True),
    Limit(name="slot", algorithm="concurrency", limit=1, shadow=True),
    Limit(name="words", limit=10, window="1h", estimate=10, shadow=True),
]

each_middleware = pytest.mark.parametrize("framework", ["fastapi", "flask"])
each_strict_limit = pytest.mark.parametrize("limit", STRICT_LIMITS, ids=lambda limit: limit["name"])


def fail_test(error: Error) -> None:
    """A shadow limit also allows a request after an error, which must not make a test pass."""
    raise AssertionError(error)


def test_counts_apart_from_the_enforced_limit(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses, on_error=fail_test)
    decisions = [client.check(key, limit=SHADOW) for _ in range(3)] + [client.peek(key, limit=SHADOW)]
    assert [(each.allowed, each.rule, each.retry_after) for each in decisions] == [(True, None, None)] * 4
    shown = [(limit.rule, limit.shadow, limit.allowed, limit.remaining) for each in decisions for limit in each.limits]
    assert shown == [("trial", True, True, 1), ("trial", True, True, 0)] + [("trial", True, False, 0)] * 2
    assert client.check(key, limit=ENFORCED | {"shadow": False}).remaining == 1

    assert client.refund(key, limit=SHADOW)
    assert [limit.used for limit in client.usage(key, limit=SHADOW).limits] == [1]
    assert client.reset(key, limit=SHADOW).rules == ["trial"]
    assert client.peek(key, limit=SHADOW).limits[0].remaining == 2
    assert client.peek(key, limit=ENFORCED).remaining == 1


@each_strict_limit
def test_never_denies_or_delays(connect: Connect, addresses: list[str], key: str, limit: Limit) -> None:
    client = connect(addresses, on_error=fail_test)
    with client.reserve(key, cost=1, limit=limit) as first, client.reserve(key, cost=1, limit=limit) as second:
        decisions = [first.decision, second.decision]
        decisions += [client.wait(key, limit=limit, timeout=timeout) for timeout in (0, None)]
        decisions += [client.check(key, limit=limit, cost=math.inf)]
    assert [(each.allowed, each.delay) for each in decisions] == [(True, 0)] * 5
    assert not decisions[-1].limits[0].allowed


def test_hold_counts_the_real_cost(connect: Connect, addresses: list[str], key: str) -> None:
    client = connect(addresses, on_error=fail_test)
    limit = SHADOW | {"limit": 100}
    with client.reserve(key, estimate=30, limit=limit) as hold:
        assert hold.decision.limits[0].held == 30
        assert hold.settle(12)
    assert [each.used for each in client.usage(key, limit=limit).limits] == [12]


def test_ban_still_denies(connect: Connect, addresses: list[str]) -> None:
    client = connect(addresses, on_error=fail_test)
    decision = client.check("banned", limit=SHADOW)
    assert (decision.allowed, decision.reason) == (False, "blocked")
    with pytest.raises(DeniedError), client.reserve("banned", cost=1, limit=SHADOW):
        pass


def test_batch_with_enforced_limits_counts_each_check_once(addresses: list[str], key: str) -> None:
    async def check_all() -> list[tuple[bool, bool]]:
        async with AsyncClient(addresses, deadline=60, on_error=fail_test) as client:
            checks = [client.check(key, limit=limit) for limit in [SHADOW, ENFORCED | {"name": "real"}] * 3]
            return [(each.allowed, (each.limits or [each])[0].allowed) for each in await asyncio.gather(*checks)]

    results = asyncio.run(check_all())
    assert sorted(results[0::2]) == [(True, False), (True, True), (True, True)]
    assert sorted(results[1::2]) == [(False, False), (True, True), (True, True)]


@pytest.fixture(params=["down", "overloaded", "unauthorized", "too old"])
def failing_node(request: pytest.FixtureRequest) -> Iterator[str]:
    problems = {
        "overloaded": (503, OVERLOADED),
        "unauthorized": (401, {"status": 401}),
        "too old": (400, {"status": 400, "field": "readable", "detail": "readable: unknown field"}),
    }
    if request.param == "down":
        yield free_address()
        return
    with fake_node(lambda _: problems[request.param]) as (address, _):
        yield address


@pytest.mark.parametrize("fail_open", [False, True])
def test_failure_allows(connect: Connect, failing_node: str, fail_open: bool) -> None:
    errors: list[Error] = []
    client = connect([failing_node], fail_open=fail_open, on_error=errors.append)
    with client.reserve("a", cost=1, limit=SHADOW) as hold:
        decisions = [hold.decision, client.check("a", limit=SHADOW), client.wait("a", limit=SHADOW, timeout=1)]
    assert all(decisions)
    assert [each.error for each in decisions] == errors
    assert client.failed_open == 0


def test_mistake_is_reported_and_allows(connect: Connect, addresses: list[str], key: str) -> None:
    errors: list[Error] = []
    client = connect(addresses, on_error=errors.append)
    assert client.check(key, limit=SHADOW | {"limit": math.nan})
    assert client.check(key, limit=SHADOW | {"window": "soon"})
    assert [error.field for error in errors if isinstance(error, InputError)] == ["limit.limit", "limit.window"]


def test_shadow_may_be_a_string(client: Client, key: str) -> None:
    def check(shadow: Any) -> bool:
        return client.check(key, limit=Limit(name="none", limit=0, window="1h", shadow=shadow)).allowed

    assert [check(shadow) for shadow in ("true", "false", "", None)] == [True, False, False, False]
    with pytest.raises(InputError, match="must be true or false"):
        check("maybe")


@each_middleware
@each_strict_limit
def test_middleware_allows_without_headers(framework: str, addresses: list[str], key: str, limit: Limit) -> None:
    site = Site(framework, addresses, fields=lambda _: {"limit": limit})
    site.client._on_error = fail_test
    for _ in range(3):
        response = site.get(key=key)
        assert response.status_code == 200
        assert not {"ratelimit-remaining", "ratelimit-policy", "retry-after"} & response.headers.keys()
    assert site.get(key="banned").status_code == 429


@each_middleware
@pytest.mark.parametrize("key", [None, "ip:192.0.2.1"], ids=["missing", "unusable"])
def test_middleware_needs_no_key(framework: str, addresses: list[str], key: str | None) -> None:
    site = Site(framework, addresses, identity=Identity(key=["header:X-API-Key"]), fields=lambda _: {"limit": SHADOW})
    site.client._on_error = fail_test
    assert site.get(key=key).status_code == 200
    site.peer = "2001:db8:bad::5"
    assert site.get(key=key).status_code == 429


@each_middleware
def test_middleware_allows_after_a_failure(framework: str, failing_node: str) -> None:
    assert Site(framework, [failing_node], fields=lambda _: {"limit": SHADOW}).get().status_code == 200


def nested(client: Client, key: str, outer: Limit, inner: Limit) -> Any:
    app = flask_app(client, key=lambda _: key, fields=lambda _: {"limit": inner})
    app.wsgi_app = wsgi.RateLimitMiddleware(app.wsgi_app, client, key=lambda _: key, fields=lambda _: {"limit": outer})
    return app.test_client()


@pytest.mark.usefixtures("namespace_from_code")
def test_inner_denial_refunds_a_shadow_limit(addresses: list[str], key: str) -> None:
    with Client(addresses, deadline=60, namespace="shop", on_error=fail_test) as client:
        http = nested(client, key, SHADOW, Limit(name="once", limit=1, window="1h"))
        assert [http.get("/a").status_code for _ in range(2)] == [200, 429]
        wait_until(lambda: client.peek(key, limit=SHADOW).limits[0].remaining == 1)


def test_real_cost_goes_to_the_enforced_limit(client: Client, key: str) -> None:
    enforced = Limit(name="enforced", limit=100, window="1h", estimate=30)
    response = nested(client, key, enforced, STRICT_LIMITS[-1]).get("/a?spent=7", buffered=True)
    assert response.headers["RateLimit-Limit"] == "100"
    assert [limit.used for limit in client.usage(key, limit=enforced).limits] == [7]
