"""CORS preflights in the middleware."""

import itertools
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import httpx
import pytest
from apps import fastapi_app, flask_app
from fake_node import Reply, Request, fake_node
from starlette.testclient import TestClient

from ringlimit import AsyncClient, Client, Identity, Limit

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


def test_preflight_counts_toward_the_backstop_only(protocol: str, addresses: list[str]) -> None:
    with browser(protocol, addresses) as http:
        denials = [http.options("/hello", headers=PREFLIGHT).status_code == 429 for _ in range(31)]
        assert denials == [False] * 30 + [True]
        assert http.get("/hello").headers["RateLimit-Remaining"] == "2"


# The limit is 3 for the client, 30 for its backstop, and 100 for preflights that have no backstop.
@pytest.mark.parametrize(
    ("options", "headers", "limit"),
    [
        ({}, {}, "30"),
        ({}, UNKNOWN_PROXY, None),
        ({}, {"X-API-Key": "forger"}, "3"),
        ({}, {"Authorization": "Basic x"}, "3"),
        ({"key": lambda _: None, "fields": lambda _: {"limit": LIMIT}}, {"Authorization": "Basic x"}, "3"),
        ({"identity": Identity(address_limit=False)}, {}, "100"),
        ({"identity": Identity(key=["header:X-API-Key"])}, {}, "100"),
        ({"identity": Identity(key=["header:X-API-Key"])}, UNKNOWN_PROXY, None),
        ({"identity": Identity(key=["header:X-API-Key"], missing="allow")}, {}, None),
        ({"identity": Identity(key=["header:X-User:plain"])}, {"X-User": "plain-forger"}, "3"),
        ({"identity": Identity(key=["header:X-Real-IP"], trusted_proxies=["10.0.0.0/8"])}, {"X-Real-IP": "::9"}, "30"),
        ({"key": lambda _: "shop", "fields": lambda _: {"claimed": False}}, {}, "30"),
        ({"key": lambda _: "cookie"}, {"Cookie": "a=b"}, "3"),
        ({"key": lambda _: "secret", "fields": lambda _: {"secret": True}}, {}, "3"),
        ({"key": lambda _: "hidden"}, UNKNOWN_PROXY, "3"),
        ({"identity": Identity(key=["ip"]), "fields": lambda _: {"limit": LIMIT}}, {}, "3"),
        ({"identity": Identity(key=["ip"]), "fields": lambda _: {"limit": LIMIT}}, UNKNOWN_PROXY, "3"),
        ({"key": lambda _: None, "fields": lambda _: {"limit": LIMIT}}, {}, "30"),
        ({"key": lambda _: None, "fields": lambda _: {"limit": LIMIT}}, UNKNOWN_PROXY, "30"),
    ],
)
def test_which_limit_counts_a_preflight(
    addresses: list[str], options: dict[str, Any], headers: dict[str, str], limit: str | None
) -> None:
    with browser("wsgi", addresses, **options) as http:
        response = http.options("/hello", headers=PREFLIGHT | headers)
    assert (response.status_code, response.headers.get("RateLimit-Limit")) == (200, limit)


def test_node_of_version_050_gets_an_ordinary_check(protocol: str) -> None:
    def answer(request: Request) -> Reply:
        if "preflight" in request["checks"][0]:
            error = {"status": 400, "detail": "preflight: unknown field", "field": "preflight"}
            return 200, {"verdicts": [{"error": error}]}
        return 200, {"verdicts": [{"allowed": True, "response": {"headers": {"RateLimit-Limit": "3"}}}]}

    with fake_node(answer) as (old, requests), browser(protocol, [old]) as http:
        assert http.options("/hello", headers=PREFLIGHT).headers["RateLimit-Limit"] == "3"
    assert "claimed" not in requests[1]["checks"][0]
