import asyncio
import hashlib
import itertools
from typing import Any

import httpx
import pytest
from apps import ASGI_APPS, WSGI_APPS
from cluster import free_address
from fastapi import FastAPI, WebSocket
from flask import Flask
from starlette.testclient import TestClient, WebSocketDenialResponse

from ringlimit import AsyncClient, Client, Identity, asgi, wsgi

_peers = (f"10.0.{number // 256}.{number % 256}" for number in itertools.count(1))


class Site:
    """An application, and a visitor with an IP address of its own."""

    def __init__(self, framework: str, addresses: list[str], fail_open: bool = False, **options: Any) -> None:
        self.peer = next(_peers)
        self.client: Any = (AsyncClient if framework in ASGI_APPS else Client)(
            addresses, deadline=60, fail_open=fail_open
        )
        self._app = (ASGI_APPS | WSGI_APPS)[framework](self.client, **options)

    def get(self, path: str = "/hello", key: str | None = None) -> httpx.Response:
        request = httpx.Request("GET", f"http://app.test{path}", headers={"X-API-Key": key} if key else {})
        if isinstance(self.client, AsyncClient):
            return asyncio.run(self._send_async(request))
        with self.client, httpx.Client(transport=httpx.WSGITransport(self._app, remote_addr=self.peer)) as http:
            return http.send(request)

    async def _send_async(self, request: httpx.Request) -> httpx.Response:
        transport = httpx.ASGITransport(self._app, client=(self.peer, 1234))
        async with self.client, httpx.AsyncClient(transport=transport) as http:
            return await http.send(request)


@pytest.fixture(params=[*ASGI_APPS, *WSGI_APPS])
def framework(request: pytest.FixtureRequest) -> str:
    return str(request.param)


def test_responses_match_those_of_a_node(framework: str, addresses: list[str], key: str) -> None:
    site = Site(framework, addresses)
    with httpx.Client(base_url=f"http://{addresses[0]}", trust_env=False, timeout=60) as node:
        for status in (200, 200, 200, 429):
            ours = site.get(key=key)
            theirs = node.get("/v1/authorize/hello", headers={"X-API-Key": key + "-node"})
            assert ours.status_code == theirs.status_code == status
            for name in ("RateLimit-Limit", "RateLimit-Remaining", "X-RateLimit-Limit", "X-RateLimit-Remaining"):
                assert ours.headers[name] == theirs.headers[name]
            assert 0 < int(ours.headers["RateLimit-Reset"]) <= 3600
            assert "X-RateLimit-Reset" in ours.headers
    for name in ("Content-Type", "Cache-Control"):
        assert ours.headers[name] == theirs.headers[name]
    expected = theirs.json() | {"retry_after": int(ours.headers["Retry-After"])}
    del expected["window"]  # a decision does not include the rule's window
    assert ours.json() == expected


def test_blocked_client(framework: str, addresses: list[str]) -> None:
    response = Site(framework, addresses).get(key="banned")
    assert (response.status_code, response.json()["detail"]) == (429, "the client is blocked")
    assert "Retry-After" not in response.headers


def test_counts_by_address_without_a_key(framework: str, addresses: list[str], client: Client) -> None:
    site = Site(framework, addresses)
    assert site.get().text == "hello"
    assert client.peek(f"ip:{site.peer}").remaining == 2


def test_counts_a_long_key_under_its_hash(framework: str, addresses: list[str], client: Client, key: str) -> None:
    assert Site(framework, addresses).get(key=key * 20).status_code == 200
    assert client.peek("sha256:" + hashlib.sha256(key.encode() * 20).hexdigest()).remaining == 2


def test_backstop_limits_rotating_keys(framework: str, addresses: list[str], key: str) -> None:
    site = Site(framework, addresses)
    assert [site.get(key=f"{key}{number}").status_code for number in range(31)] == [200] * 30 + [429]


def test_invalid_input_never_fails_open(framework: str, addresses: list[str]) -> None:
    site = Site(framework, addresses, fail_open=True)
    assert site.get(key="ip:192.0.2.1").status_code == 400
    assert site.get("/" + "x" * 9000).status_code == 400


@pytest.mark.parametrize("path", ["/load?page=2", "/%6coad", "/jobs:cancel"])
def test_route_selects_the_rule(framework: str, addresses: list[str], path: str) -> None:
    assert Site(framework, addresses).get(path).headers["RateLimit-Limit"] == "50"


def test_flask_route_with_extra_slashes(addresses: list[str]) -> None:
    assert Site("flask", addresses).get("//load").headers["RateLimit-Limit"] == "50"


@pytest.mark.parametrize(("fail_open", "status"), [(False, 503), (True, 200)])
def test_without_a_cluster(framework: str, fail_open: bool, status: int) -> None:
    assert Site(framework, [free_address()], fail_open).get().status_code == status


@pytest.mark.parametrize(("missing", "status"), [("deny", 429), ("allow", 200)])
def test_missing_key(framework: str, addresses: list[str], missing: Any, status: int) -> None:
    identity = Identity(key=["header:X-API-Key"], missing=missing)
    assert Site(framework, addresses, identity=identity).get().status_code == status


def test_application_supplies_key_and_fields(framework: str, addresses: list[str], client: Client, key: str) -> None:
    Site(framework, addresses, key=lambda _: key, fields=lambda _: {"tier": "pro", "cost": 7}).get()
    assert client.peek(key, tier="pro").remaining == 993


def test_leaky_bucket(framework: str, addresses: list[str]) -> None:
    site = Site(framework, addresses)
    # The queue has five places, so a middleware that did not wait would overflow it.
    assert [site.get("/paced").status_code for _ in range(8)] == [200] * 8


def test_holds_a_concurrency_limit(framework: str, addresses: list[str], client: Client, key: str) -> None:
    site = Site(framework, addresses, hold_ttl=600)
    assert [site.get("/single", key).status_code for _ in range(2)] == [200, 200]
    with client.reserve(key, route="GET /single", ttl=600):
        response = site.get("/single", key)
    assert (response.status_code, response.headers["Retry-After"]) == (429, "1")


@pytest.mark.parametrize("name", ["fastapi", "flask"])
def test_handler_settles_the_cost(name: str, addresses: list[str], client: Client, key: str) -> None:
    site = Site(name, addresses, hold_ttl=600)
    site.get("/tokens?spent=4", key)
    site.get("/tokens", key)
    assert {limit.rule: limit.used for limit in client.usage(key).limits}["tokens"] == 34


def test_streamed_response_keeps_its_hold(client: Client, key: str) -> None:
    app = Flask(__name__)
    app.wsgi_app = wsgi.RateLimitMiddleware(app.wsgi_app, client, hold_ttl=600)  # type: ignore[method-assign]
    app.add_url_rule("/single", view_func=lambda: iter(["a", "b"]))
    with app.test_client().get("/single", headers={"X-API-Key": key}):
        assert not client.peek(key, route="GET /single")
    assert client.peek(key, route="GET /single")


def test_limits_websocket_handshakes(addresses: list[str], key: str) -> None:
    app = FastAPI()
    app.add_middleware(asgi.RateLimitMiddleware, client=AsyncClient(addresses, deadline=60))

    @app.websocket("/socket")
    async def accept(socket: WebSocket) -> None:
        await socket.accept()

    with TestClient(app, headers={"X-API-Key": key}) as http:
        for _ in range(3):
            with http.websocket_connect("/socket"):
                pass
        with pytest.raises(WebSocketDenialResponse) as denial, http.websocket_connect("/socket"):
            pass
    assert denial.value.status_code == 429
