"""A middleware inside another middleware."""

import asyncio
import itertools
import re
import runpy
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import httpx
import pytest
from apps import ASGI_APPS, WSGI_APPS
from cluster import wait_until
from fake_node import UNAVAILABLE, Reply, Request, fake_node
from starlette.testclient import TestClient

from ringlimit import AsyncClient, Client, Decision, Error, Identity, Limit, _clock, asgi, wsgi
from ringlimit._nested_headers import combine
from ringlimit._refunds import Refund
from ringlimit.testing import LocalNode

Layer = dict[str, Any]

_peers = (f"10.1.{number // 256}.{number % 256}" for number in itertools.count(1))


def quota(name: str, limit: int) -> Limit:
    return Limit(name=name, algorithm="fixed_window", starts="first_request", limit=limit, window="24h")


OUTER = quota("outer", 100)
MIDDLE = quota("middle", 50)
NEVER = quota("never", 0)
TOKENS = quota("tokens", 1000) | {"estimate": 30}

RULES = [
    {**quota("daily", 100), "always": True},
    {**quota("trial", 5), "route_pattern": "/mixed", "shadow": True},
    {**TOKENS, "route_pattern": "/mixed"},
    {**quota("address", 100), "route_pattern": "/mixed", "by": ["ip"]},
    {**quota("closed", 0), "route_pattern": "/closed", "by": ["ip"]},
    {"name": "slots", "route_pattern": "/mixed", "algorithm": "concurrency", "limit": 100},
]

VERDICT = {"allowed": True, "rule": "daily", "per_address": [], "response": {"headers": {}}}
ALLOWED = 200, {"verdicts": [VERDICT]}


@pytest.fixture(scope="module")
def node() -> Iterator[LocalNode]:
    with LocalNode({"tiers": {"default": RULES}}) as node:
        yield node


@pytest.fixture
def observer(node: LocalNode) -> Iterator[Client]:
    with Client(node.address, deadline=60) as client:
        yield client


def by_key(key: str | None, limit: Limit | None = None, **fields: Any) -> Layer:
    all_fields = {**fields, "limit": limit} if limit else fields
    return {"key": lambda _: key, "fields": lambda _: all_fields}


def by_address(limit: Limit) -> Layer:
    return {"identity": Identity(key=["ip"]), "fields": lambda _: {"limit": limit}}


class Site:
    """Builds applications with several middlewares, and visits them from an IP address of its own."""

    def __init__(self, framework: str, address: str, loop: asyncio.AbstractEventLoop) -> None:
        self.peer = next(_peers)
        self.errors: list[Error] = []
        self._framework = framework
        self._is_async = framework in ASGI_APPS
        self._loop = loop
        self._clients: list[Any] = []
        self._client = self.connect([address])

    def connect(self, addresses: list[str], **options: Any) -> Any:
        client_type = AsyncClient if self._is_async else Client
        self._clients.append(client_type(addresses, deadline=600, on_error=self.errors.append, **options))
        return self._clients[-1]

    def build(self, *layers: Layer) -> None:
        """The first layer is the outermost."""
        innermost, *others = ({"client": self._client, **layer} for layer in reversed(layers))
        self.app = (ASGI_APPS | WSGI_APPS)[self._framework](**innermost)
        middleware: Any = asgi.RateLimitMiddleware if self._is_async else wsgi.RateLimitMiddleware
        for options in others:
            self.app = middleware(self.app, **options)

    def send(self, path: str = "/hello") -> httpx.Response:
        request = httpx.Request("GET", f"http://app.test{path}")
        if self._is_async:
            return asyncio.run_coroutine_threadsafe(self._send_async(request), self._loop).result()
        with httpx.Client(transport=httpx.WSGITransport(self.app, remote_addr=self.peer)) as http:
            return http.send(request)

    def get(self, path: str = "/hello") -> httpx.Response:
        response = self.send(path)
        self.wait_for_refunds()
        return response

    def wait_for_refunds(self) -> None:
        for client in self._clients:
            if self._is_async:
                asyncio.run_coroutine_threadsafe(client.close(), self._loop).result()
            else:
                client.close()

    async def _send_async(self, request: httpx.Request) -> httpx.Response:
        async with httpx.AsyncClient(transport=httpx.ASGITransport(self.app, client=(self.peer, 1234))) as http:
            return await http.send(request)


@pytest.fixture(params=[*ASGI_APPS, *WSGI_APPS])
def site(request: pytest.FixtureRequest, node: LocalNode, loop: asyncio.AbstractEventLoop) -> Site:
    return Site(request.param, node.address, loop)


# The tests with this mark do not depend on the framework, or need its handler to settle a hold.
each_protocol = pytest.mark.parametrize("site", ["fastapi", "flask"], indirect=True)


def used(observer: Client, key: str, limit: Limit) -> int:
    [usage] = observer.usage(key, limit=limit).limits
    assert usage.in_use == 0
    return usage.used


def test_denial_refunds_each_outer_limit_on_its_key_once(site: Site, observer: Client, key: str) -> None:
    site.build(
        by_key(key, OUTER, cost=3, tier="unknown"),
        by_key(key + "-organization", OUTER),
        by_key(key, MIDDLE),
        by_key(key, quota("inner", 2)),
    )
    assert [site.get().status_code for _ in range(5)] == [200, 200, 429, 429, 429]
    assert used(observer, key, OUTER) == 6
    assert used(observer, key, MIDDLE) == 2
    assert used(observer, key + "-organization", OUTER) == 5
    assert site.errors == []


def test_denial_releases_the_holds_on_every_key(site: Site, observer: Client, key: str) -> None:
    site.build(by_key(key + "-organization", TOKENS), by_key(key, TOKENS), by_key(key, quota("inner", 1)))
    assert [site.get().status_code for _ in range(2)] == [200, 429]
    assert used(observer, key, TOKENS) == 30
    assert used(observer, key + "-organization", TOKENS) == 30


def without_windows(header: str) -> str:
    return re.sub(r";[wt]=\d+", "", header)


def test_headers_list_all_limits_and_describe_the_least_quota(site: Site, key: str) -> None:
    dry_run = quota("trial", 1) | {"shadow": True}
    site.build(by_key(key, OUTER, cost=40), by_key(key, quota("strict", 9)), by_key(key, dry_run), by_key(key, MIDDLE))
    headers = site.get().headers
    assert headers["RateLimit-Policy"] == '"outer";q=100;w=86400, "strict";q=9;w=86400, "middle";q=50;w=86400'
    assert without_windows(headers["RateLimit"]) == '"outer";a=60;r=60, "strict";a=8;r=8, "middle";a=49;r=49'
    for prefix in ("RateLimit", "X-RateLimit"):
        assert (headers[f"{prefix}-Limit"], headers[f"{prefix}-Remaining"]) == ("9", "8")


@each_protocol
@pytest.mark.parametrize("sizes", [(5, 7), (7, 5)])
def test_headers_list_a_name_once_with_the_least_quota(site: Site, key: str, sizes: tuple[int, int]) -> None:
    outer, inner = (by_key(f"{key}-{size}", quota("twice", size)) for size in sizes)
    site.build(outer, by_key(key), inner)
    headers = site.get().headers
    assert without_windows(headers["RateLimit-Policy"]) == '"twice";q=5, "daily";q=100'
    assert without_windows(headers["RateLimit"]) == '"twice";a=4;r=4, "daily";a=99;r=99'


def test_headers_keep_odd_names_and_limits_without_a_counter() -> None:
    odd = r'"a\", \";a=0"'
    outer = [("RateLimit-Policy", f'{odd};q=5, "slots";q=2;qu="concurrent-requests"')]
    inner = [("RateLimit-Policy", f"{odd};q=7"), ("RateLimit", f"{odd};a=6"), ("RateLimit-Remaining", "6")]
    assert combine([outer, []]) == outer
    assert dict(combine([outer, inner])) == dict(inner) | {"RateLimit-Policy": outer[0][1].replace("q=5", "q=7")}


def test_headers_of_a_denial_are_its_own(site: Site, observer: Client, key: str) -> None:
    site.build(by_key(key, OUTER), by_key(key, NEVER))
    denied = site.get().headers
    assert (denied["RateLimit-Limit"], denied.get("RateLimit-Reset")) == ("0", None)
    assert "outer" not in denied["RateLimit-Policy"]

    with fake_node(lambda _: (503, UNAVAILABLE)) as (down, _):
        site.build(by_key(key, OUTER), by_key(key) | {"client": site.connect([down])})
        undecided = site.get()
    assert undecided.status_code == 503
    assert not any("ratelimit" in name for name in undecided.headers)
    assert used(observer, key, OUTER) == 0


@each_protocol
def test_inner_middleware_does_not_hide_the_outer_hold(site: Site, observer: Client, key: str) -> None:
    site.build(by_key(key, TOKENS), by_key(key, MIDDLE))
    site.get("/hello?spent=7")
    assert used(observer, key, TOKENS) == 7


@each_protocol
@pytest.mark.parametrize("anonymous", [False, True])
def test_limit_per_address_keeps_counting(site: Site, observer: Client, key: str, anonymous: bool) -> None:
    user = None if anonymous else key
    site.build(by_address(OUTER), by_key(user, MIDDLE), by_key(user, NEVER))
    assert site.get().status_code == 429
    assert used(observer, f"ip:{site.peer}", OUTER) == 1
    assert used(observer, user or f"ip:{site.peer}", MIDDLE) == 0


@each_protocol
@pytest.mark.parametrize("inner", [by_key(None, NEVER), by_key(None, route="GET /closed")])
def test_failed_logins_stay_counted(site: Site, observer: Client, inner: Layer) -> None:
    site.build({}, by_address(OUTER), inner)
    assert site.get().status_code == 429
    assert used(observer, f"ip:{site.peer}", OUTER) == 1
    assert observer.peek(f"ip:{site.peer}").remaining == 99


@each_protocol
def test_limit_per_address_is_refunded_by_another(site: Site, observer: Client) -> None:
    site.build(by_address(OUTER), by_address(NEVER))
    assert site.get().status_code == 429
    assert used(observer, f"ip:{site.peer}", OUTER) == 0


@each_protocol
def test_refund_omits_shadow_denials_holds_and_rules_by_address(site: Site, observer: Client, key: str) -> None:
    observer.check(key, ip=site.peer, route="GET /mixed", cost=5)
    site.build(by_key(key), by_key(key, NEVER))
    assert site.get("/mixed").status_code == 429
    limits = observer.peek(key, ip=site.peer, route="GET /mixed").limits
    remaining = {limit.rule: limit.remaining for limit in limits}
    assert remaining == {"daily": 95, "trial": 0, "tokens": 995, "address": 94, "slots": 100}


@each_protocol
def test_request_that_failed_open_is_not_refunded(site: Site, key: str) -> None:
    with fake_node(lambda _: (503, UNAVAILABLE)) as (down, requests):
        site.build(by_key(key, OUTER) | {"client": site.connect([down], fail_open=True)}, by_key(key, NEVER))
        assert site.get().status_code == 429
    assert len(requests) == 1


@each_protocol
@pytest.mark.parametrize(
    ("verdict", "refunds"),
    [
        (VERDICT, 1),
        (VERDICT | {"reset_at": "2020-01-01T00:00:00.000Z"}, 0),
        (VERDICT | {"delay_ms": 1, "delayed": ["daily"]}, 0),
    ],
)
def test_no_refund_after_a_reset_or_a_delay(site: Site, key: str, verdict: object, refunds: int) -> None:
    with fake_node(lambda _: (200, {"allowed": True, "verdicts": [verdict]})) as (address, requests):
        site.build(by_key(key) | {"client": site.connect([address])}, by_key(key, NEVER))
        assert site.get().status_code == 429
    assert len(requests) == 1 + refunds


@each_protocol
@pytest.mark.parametrize(("inner", "left"), [(by_key(None, NEVER), 99), (by_address(NEVER), 100)])
def test_rule_by_address_with_an_anonymous_user(site: Site, observer: Client, inner: Layer, left: int) -> None:
    site.build(by_key(None), inner)
    assert site.get("/mixed").status_code == 429
    limits = observer.peek(f"ip:{site.peer}", ip=site.peer, route="GET /mixed").limits
    remaining = {limit.rule: limit.remaining for limit in limits}
    assert (remaining["daily"], remaining["address"]) == (100, left)


@each_protocol
@pytest.mark.parametrize("failure", [None, (403, {"status": 403}), (400, {"status": 400, "field": "only"})])
def test_failed_refund_is_reported_and_not_repeated(site: Site, key: str, failure: Reply) -> None:
    with fake_node(lambda request: ALLOWED if "checks" in request else failure) as (address, requests):
        site.build(by_key(key) | {"client": site.connect([address])}, by_key(key, NEVER))
        assert site.get().status_code == 429
    assert (len(requests), len(site.errors)) == (2, 1)


@each_protocol
def test_hanging_refunds_hold_up_no_denial(site: Site, key: str) -> None:
    resumed = threading.Event()

    def answer(request: Request) -> Reply:
        if "checks" in request:
            return 200, {"verdicts": [VERDICT] * len(request["checks"])}
        resumed.wait()
        return 200, {"allowed": True}

    def refunds() -> int:
        return sum("checks" not in request for request in requests)

    with fake_node(answer) as (address, requests), ThreadPoolExecutor(4) as pool:
        site.build(by_key(key) | {"client": site.connect([address])}, by_key(key, NEVER))
        try:
            assert set(pool.map(lambda _: site.send().status_code, range(12))) == {429}
            wait_until(lambda: refunds() >= 8)
            assert refunds() == 8
        finally:
            resumed.set()
            site.wait_for_refunds()
    assert refunds() == 12


@each_protocol
def test_refund_goes_to_the_node_that_allowed_the_request(site: Site, key: str) -> None:
    def answer(request: Request) -> Reply:
        return ALLOWED if "checks" in request else (200, {"allowed": True})

    def prefer_other_node(_: object) -> str:
        client._nodes.order.reverse()
        return key

    with fake_node(answer) as (first, to_first), fake_node(answer) as (second, to_second):
        client = site.connect([first, second])
        site.build(by_key(key) | {"client": client}, by_key(key, NEVER) | {"key": prefer_other_node})
        assert site.get().status_code == 429
    assert sorted([len(to_first), len(to_second)]) == [0, 2]


def test_refund_is_dropped_if_its_window_ends_while_it_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    decision = Decision(True, rule="outer", reset_at=datetime.fromtimestamp(100, UTC), per_address=[])
    monkeypatch.setattr(_clock, "unix_time", lambda: 99)
    refund = Refund({"key": "late"}, decision, includes_address_rules=False)
    assert refund
    monkeypatch.setattr(_clock, "unix_time", lambda: 100)
    assert refund.call([], "") is None


def test_served_request_is_not_refunded_if_its_environ_is_used_again(observer: Client, key: str) -> None:
    app = WSGI_APPS["flask"](observer, **by_key(key, quota("once", 1)))
    environ = {"REQUEST_METHOD": "GET", "PATH_INFO": "/a", "REMOTE_ADDR": next(_peers), "wsgi.url_scheme": "http"}
    statuses: list[str] = []
    for _ in range(3):
        list(app(environ, lambda status, _: statuses.append(status[:3])))
        observer.close()
    assert statuses == ["200", "429", "429"]


def test_fastapi_dependency_undoes_the_middleware(
    node: LocalNode, observer: Client, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("RINGLIMIT_ADDRESSES", node.address)
    monkeypatch.setenv("RINGLIMIT_TIMEOUT", "60")
    example = runpy.run_path(str(Path(__file__).parent.parent / "examples/fastapi_user.py"))
    app, client = example["app"], example["client"]
    app.add_middleware(asgi.RateLimitMiddleware, client=client, **by_key("user:bob", OUTER))
    app.add_middleware(asgi.RateLimitMiddleware, client=client, **by_key(key, TOKENS))
    observer.check("user:bob", cost=100)
    with TestClient(app) as http:
        assert http.get("/orders", headers={"Authorization": "Bearer token-of-bob"}).status_code == 429
        assert http.portal
        http.portal.call(client.close)
    assert used(observer, "user:bob", OUTER) == 0
    assert used(observer, key, TOKENS) == 0
