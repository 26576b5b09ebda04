"""CORS preflights in the middleware."""

import asyncio
import itertools
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import httpx
import pytest
from apps import fastapi_app, flask_app
from fake_node import Reply, Request, fake_node
from starlette.testclient import TestClient

from ringlimit import AsyncClient, Client, Identity, Limit, asgi

PREFLIGHT = {"Origin": "https://app.test", "Access-Control-Request-Method": "GET"}
LIMIT = Limit(name="code", algorithm="sliding_window_log", limit=3, window="1h")
UNKNOWN_PROXY = {"Via": "1.1 proxy"}

_peers = (f"10.2.0.{number}" for number in itertools.count(1))


@pytest.fixture(params=["asgi", "wsgi"])
def protocol(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@contextmanager
def browser(protocol: str, addresses: list[str], **options: Any) -> Iterator[Any]:
    """Yield an HTTP client that has an IP address of its own."""
    if protocol == "asgi":
        app = fastapi_app(AsyncClient(addresses, deadline=60), **options)
        with TestClient(app, client=(next(_peers), 1234)) as http:
            yield http
        return
    with Client(addresses, deadline=60) as client:
        transport = httpx.WSGITransport(flask_app(client, **options), remote_addr=next(_peers))
        yield httpx.Client(transport=transport, base_url="http://app.test")


def test_preflight_without_a_key_uses_no_quota(protocol: str, addresses: list[str]) -> None:
    with browser(protocol, addresses) as http:
        denials = [http.options("/hello", headers=PREFLIGHT).status_code == 429 for _ in range(31)]
        assert denials == [False] * 31
        assert http.get("/hello").headers["RateLimit-Remaining"] == "2"


# The limit is 3 for the client, and 100 for preflights without a key.
@pytest.mark.parametrize(
    ("options", "headers", "limit"),
    [
        ({}, {}, "100"),
        ({}, UNKNOWN_PROXY, "100"),
        ({}, UNKNOWN_PROXY | {"Cookie": "a=b"}, "3"),
        ({}, UNKNOWN_PROXY | {"Authorization": "Basic x"}, "3"),
        ({}, {"X-API-Key": "forger"}, "3"),
        ({}, {"Authorization": "Basic x"}, "3"),
        ({"key": lambda _: None, "fields": lambda _: {"limit": LIMIT}}, {"Authorization": "Basic x"}, "3"),
        ({"identity": Identity(address_limit=False)}, {}, "100"),
        ({"identity": Identity(key=["header:X-API-Key"])}, {}, "100"),
        ({"identity": Identity(key=["header:X-API-Key"])}, UNKNOWN_PROXY, "100"),
        ({"identity": Identity(key=["header:X-API-Key"], missing="allow")}, {}, None),
        ({"identity": Identity(key=["header:X-User:plain"])}, {"X-User": "plain-forger"}, "3"),
        ({"identity": Identity(key=["header:X-Real-IP"], trusted_proxies=["10.0.0.0/8"])}, {"X-Real-IP": "::9"}, "100"),
        ({"key": lambda _: "shop", "fields": lambda _: {"claimed": False}}, {}, "3"),
        ({"key": lambda _: "cookie"}, {"Cookie": "a=b"}, "3"),
        ({"key": lambda _: "secret", "fields": lambda _: {"secret": True}}, {}, "3"),
        ({"key": lambda _: "hidden"}, UNKNOWN_PROXY, "3"),
        ({"identity": Identity(key=["ip"]), "fields": lambda _: {"limit": LIMIT}}, {}, "100"),
        ({"identity": Identity(key=["ip"]), "fields": lambda _: {"limit": LIMIT}}, UNKNOWN_PROXY, "100"),
        ({"key": lambda _: None, "fields": lambda _: {"limit": LIMIT}}, {}, "100"),
        ({"key": lambda _: None, "fields": lambda _: {"limit": LIMIT}}, UNKNOWN_PROXY, "100"),
    ],
)
def test_which_limit_counts_a_preflight(
    addresses: list[str], options: dict[str, Any], headers: dict[str, str], limit: str | None
) -> None:
    with browser("wsgi", addresses, **options) as http:
        response = http.options("/hello", headers=PREFLIGHT | headers)
    assert (response.status_code, response.headers.get("RateLimit-Limit")) == (200, limit)


def test_preflight_with_credentials_needs_a_key(protocol: str, addresses: list[str]) -> None:
    with browser(protocol, addresses, identity=Identity(key=["header:X-API-Key"])) as http:
        assert http.options("/hello", headers=PREFLIGHT | {"Cookie": "a=b"}).status_code == 429


@pytest.mark.parametrize("own_key", [None, "ann"])
def test_preflight_behind_an_unknown_proxy_keeps_its_backstop(protocol: str, own_key: str | None) -> None:
    def answer(_: Request) -> Reply:
        return 200, {"verdicts": [{"allowed": True, "response": {"headers": {}}}]}

    with fake_node(answer) as (node, requests), browser(protocol, [node], key=lambda _: own_key) as http:
        http.options("/hello", headers=PREFLIGHT | UNKNOWN_PROXY)
    check = requests[0]["checks"][0]
    assert (check["key"], check["preflight"], check["claimed"]) == (own_key or f"ip:{check['ip']}", True, True)
    assert check["ip"].startswith("10.2.0.")


def test_preflights_behind_an_unknown_proxy_use_no_quota(protocol: str, addresses: list[str]) -> None:
    with browser(protocol, addresses, key=lambda _: f"proxied-{protocol}") as http:
        denials = [http.options("/hello", headers=PREFLIGHT | UNKNOWN_PROXY).status_code == 429 for _ in range(4)]
        assert denials == [False] * 3 + [True]
        assert http.get("/hello", headers=UNKNOWN_PROXY).headers["RateLimit-Remaining"] == "2"


def test_preflights_for_a_key_are_bounded_from_many_addresses(protocol: str, addresses: list[str]) -> None:
    options = {"key": lambda _: f"login-{protocol}"}
    denials = []
    for _ in range(5):
        with browser(protocol, addresses, **options) as http:
            denials.append(http.options("/hello", headers=PREFLIGHT).status_code == 429)
    assert denials == [False] * 3 + [True] * 2
    with browser(protocol, addresses, **options) as http:
        assert http.get("/hello").headers["RateLimit-Remaining"] == "2"


@pytest.mark.parametrize("headers", [{}, UNKNOWN_PROXY])
def test_preflights_for_an_account_are_bounded(protocol: str, addresses: list[str], headers: dict[str, str]) -> None:
    options = {"fields": lambda _: {"attributes": {"account": f"preflights-{protocol}-{len(headers)}"}}}
    denials = []
    for _ in range(3):
        with browser(protocol, addresses, **options) as http:
            denials.append(http.options("/hello", headers=PREFLIGHT | headers).status_code == 429)
    assert denials == [False, False, True]
    with browser(protocol, addresses, **options) as http:
        assert http.get("/hello").status_code == 200


def test_preflight_respects_a_concurrency_limit(protocol: str, addresses: list[str]) -> None:
    key = f"busy-{protocol}"
    limit = Limit(name="jobs", algorithm="concurrency", limit=1)
    with (
        Client(addresses, deadline=60) as client,
        client.reserve(key, limit=limit),
        browser(protocol, addresses, key=lambda _: key, fields=lambda _: {"limit": limit}) as http,
    ):
        assert http.options("/hello", headers=PREFLIGHT).status_code == 429


@pytest.mark.parametrize(
    ("header", "limit"),
    [({"Content-Length": "0"}, "100"), ({"Content-Length": "5"}, "3"), ({"Transfer-Encoding": "chunked"}, "3")],
)
def test_request_with_a_body_is_not_a_preflight(
    protocol: str, addresses: list[str], header: dict[str, str], limit: str
) -> None:
    with browser(protocol, addresses) as http:
        assert http.options("/hello", headers=PREFLIGHT | header).headers["RateLimit-Limit"] == limit


@pytest.mark.parametrize(("chunks", "limit"), [([b""], b"100"), ([b"", b"gue", b"ss"], b"3")])
def test_http2_body_needs_no_header(addresses: list[str], chunks: list[bytes], limit: bytes) -> None:
    unread = list(chunks)
    read: list[bytes] = []
    sent: list[asgi.Message] = []

    async def receive() -> asgi.Message:
        return {"type": "http.request", "body": unread.pop(0), "more_body": bool(unread)}

    async def send(message: asgi.Message) -> None:
        sent.append(message)

    async def app(_: asgi.Scope, receive: asgi.Receive, send: asgi.Send) -> None:
        more_body = True
        while more_body:
            message = await receive()
            read.append(message["body"])
            more_body = message["more_body"]
        await send({"type": "http.response.start", "status": 200, "headers": []})

    async def call() -> None:
        headers = [(name.encode(), value.encode()) for name, value in PREFLIGHT.items()]
        scope = {"type": "http", "http_version": "2", "method": "OPTIONS", "path": "/hello", "headers": headers}
        async with AsyncClient(addresses, deadline=60) as client:
            await asgi.RateLimitMiddleware(app, client)(scope | {"client": (next(_peers), 1234)}, receive, send)

    asyncio.run(call())
    assert dict(sent[0]["headers"])[b"ratelimit-limit"] == limit
    assert b"".join(read) == b"".join(chunks)
