import asyncio
import hashlib
import itertools
import math
import re
import uuid
from collections.abc import Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

import httpx
import pytest
from apps import ASGI_APPS, WSGI_APPS, flask_app
from cluster import free_address, run_cluster, wait_until
from django.core.asgi import get_asgi_application
from django.test import override_settings
from django.utils.functional import SimpleLazyObject
from fake_node import OVERLOADED, fake_node
from fastapi import FastAPI, Response, WebSocket
from flask import Flask
from starlette.testclient import TestClient, WebSocketDenialResponse

from ringlimit import AsyncClient, Client, Identity, Limit, asgi, wsgi

_peers = (f"10.0.{number // 256}.{number % 256}" for number in itertools.count(1))


class Site:
    """An application, and a visitor with an IP address of its own."""

    def __init__(self, framework: str, addresses: list[str], fail_open: bool = False, **options: Any) -> None:
        self.peer = next(_peers)
        self.client: Any = (AsyncClient if framework in ASGI_APPS else Client)(
            addresses, deadline=60, fail_open=fail_open
        )
        self.client._nodes.order.sort(key=lambda node: addresses.index(node.address))
        self.app = (ASGI_APPS | WSGI_APPS)[framework](self.client, **options)

    def get(self, path: str = "/hello", key: str | None = None) -> httpx.Response:
        request = httpx.Request("GET", f"http://app.test{path}", headers={"X-API-Key": key} if key else {})
        if isinstance(self.client, AsyncClient):
            return asyncio.run(self._send_async(request))
        with self.client, httpx.Client(transport=httpx.WSGITransport(self.app, remote_addr=self.peer)) as http:
            return http.send(request)

    async def _send_async(self, request: httpx.Request) -> httpx.Response:
        transport = httpx.ASGITransport(self.app, client=(self.peer, 1234))
        async with self.client, httpx.AsyncClient(transport=transport) as http:
            return await http.send(request)


@pytest.fixture(params=[*ASGI_APPS, *WSGI_APPS])
def framework(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@pytest.fixture(scope="module")
def node(addresses: list[str]) -> Iterator[httpx.Client]:
    with httpx.Client(base_url=f"http://{addresses[0]}", trust_env=False, timeout=60) as node:
        yield node


def without_times(response: httpx.Response) -> tuple[int, dict[str, str], str]:
    """Return the status, headers and body, with N for each number that depends on the clock or on jitter."""
    headers = {name: re.sub(r";t=\d+", ";t=N", value) for name, value in response.headers.items()}
    if "ratelimit" in headers:  # here w is the same time as t, unlike in RateLimit-Policy
        headers["ratelimit"] = re.sub(r";w=\d+", ";w=N", headers["ratelimit"])
    for name in ("ratelimit-reset", "x-ratelimit-reset", "retry-after", "retry-after-ms"):
        if name in headers:
            headers[name] = re.sub(r"\d+", "N", headers[name])
    for name in ("date", "content-length"):
        headers.pop(name, None)
    if response.status_code == 200:  # the content is the application's
        return 200, {name: value for name, value in headers.items() if "ratelimit" in name}, ""
    assert int(response.headers["content-length"]) == len(response.content)
    return response.status_code, headers, re.sub(r'"retry_after":\d+', '"retry_after":N', response.text)


@pytest.mark.parametrize("path", ["/hello", "/bucket", "/fixed", "/strict", "/closed"])
def test_responses_match_those_of_a_node(
    framework: str, addresses: list[str], node: httpx.Client, key: str, path: str
) -> None:
    site = Site(framework, addresses)
    for _ in range(4):
        ours = site.get(path, key)
        theirs = node.get(f"/v1/authorize{path}", headers={"X-API-Key": key + "-node"})
        assert without_times(ours) == without_times(theirs)
    assert ours.status_code == 429


def test_headers_of_several_limits_match(framework: str, addresses: list[str], node: httpx.Client, key: str) -> None:
    """The headers of a denial depend on which nodes own the counters, so only an allowed request is comparable."""
    ours = Site(framework, addresses).get("/several", key)
    theirs = node.get("/v1/authorize/several", headers={"X-API-Key": key + "-node"})
    assert "daily" in ours.headers["RateLimit-Policy"]
    assert without_times(ours) == without_times(theirs)


def test_concurrency_denial_matches_that_of_a_node(
    framework: str, addresses: list[str], client: Client, node: httpx.Client, key: str
) -> None:
    with client.reserve(key, route="GET /single"):
        ours = Site(framework, addresses).get("/single", key)
        theirs = node.get("/v1/authorize/single", headers={"X-API-Key": key})
    assert ours.status_code == 429
    assert without_times(ours) == without_times(theirs)


def test_invalid_key_gets_the_response_of_a_node(framework: str, addresses: list[str], node: httpx.Client) -> None:
    ours = Site(framework, addresses).get(key="ip:192.0.2.1")
    theirs = node.get("/v1/authorize/hello", headers={"X-API-Key": "ip:192.0.2.1"})
    assert without_times(ours) == without_times(theirs)


def test_user_name_counts_under_its_keyed_hash(tmp_path: Path) -> None:
    (tmp_path / "secret").write_text("0123456789abcdef" * 2)
    (tmp_path / "config.yaml").write_text("names: hashed")
    flags = [f"--config={tmp_path}/config.yaml", f"--secret-file={tmp_path}/secret"]
    limit: Limit = {"name": "api", "limit": 1, "window": "48h", "starts": "first_request"}
    with run_cluster(tmp_path, size=1, flags=flags) as [node], Client(node.address, deadline=60) as client:
        assert client.check("ann", secret=True, limit=limit).allowed
        identity = Identity(key=["header:X-Auth-User"])
        app = flask_app(client, identity=identity, fields=lambda _: {"limit": limit})
        assert app.test_client().get("/a", headers={"X-Auth-User": "ann"}).status_code == 429


def test_missing_key_gets_the_response_of_a_node(tmp_path: Path) -> None:
    (tmp_path / "config.yaml").write_text("identity: {key: ['header:X-API-Key']}")
    with run_cluster(tmp_path, size=1, flags=[f"--config={tmp_path}/config.yaml"]) as [node]:
        ours = Site("flask", [node.address], identity=Identity(key=["header:X-API-Key"])).get()
        theirs = httpx.get(f"http://{node.address}/v1/authorize/hello", trust_env=False, timeout=60)
    assert ours.status_code == 429
    assert without_times(ours) == without_times(theirs)


def test_overload_never_fails_open(framework: str) -> None:
    with fake_node(lambda _: (503, OVERLOADED)) as (address, _):
        response = Site(framework, [address], fail_open=True).get()
    assert response.status_code == 503
    assert (response.headers["Retry-After"], response.headers["Ringlimit-Overloaded"]) == ("1", "1")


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


@pytest.mark.parametrize(("peer", "status"), [("2001:db8:bad::5", 429), ("2001:db8:bad::6", 200)])
def test_block_of_one_ipv6_address(framework: str, addresses: list[str], key: str, peer: str, status: int) -> None:
    site = Site(framework, addresses)
    site.peer = peer
    assert site.get(key=key).status_code == status


@pytest.mark.parametrize(("fail_open", "status"), [(False, 503), (True, 200)])
def test_without_a_cluster(framework: str, fail_open: bool, status: int) -> None:
    assert Site(framework, [free_address()], fail_open).get().status_code == status


@pytest.mark.parametrize(("missing", "status"), [("deny", 429), ("allow", 200)])
def test_missing_key(framework: str, addresses: list[str], missing: Any, status: int) -> None:
    identity = Identity(key=["header:X-API-Key"], missing=missing)
    assert Site(framework, addresses, identity=identity).get().status_code == status


@pytest.mark.parametrize("missing", ["deny", "allow"])
def test_lists_apply_without_a_key(framework: str, addresses: list[str], missing: Any) -> None:
    site = Site(framework, addresses, identity=Identity(key=["header:X-API-Key"], missing=missing))
    assert site.get("/open").status_code == 200
    assert site.get("/closed").json()["detail"] == "the client is blocked"


def test_failing_open_does_not_waive_the_key(framework: str) -> None:
    response = Site(framework, [free_address()], True, identity=Identity(key=["header:X-API-Key"])).get()
    assert response.status_code == 429
    assert response.json()["detail"].endswith("it needs the header X-Api-Key")


def test_unknown_tier_falls_back(framework: str, addresses: list[str]) -> None:
    assert Site(framework, addresses, fields=lambda _: {"tier": "gone"}).get().headers["RateLimit-Limit"] == "3"


def test_async_key_and_fields(addresses: list[str], client: Client, key: str) -> None:
    async def own_key(_: object) -> str:
        return key

    async def fields(_: object) -> dict[str, object]:
        return {"tier": "pro", "cost": 7}

    Site("fastapi", addresses, key=own_key, fields=fields).get()
    assert client.peek(key, tier="pro").remaining == 993
    with pytest.raises(TypeError, match="async"):
        Site("flask", addresses, key=own_key)


def test_ordinary_request_makes_one_call(framework: str) -> None:
    with fake_node(lambda _: (200, {"verdicts": [{"allowed": True, "response": {"headers": {}}}]})) as (address, calls):
        assert Site(framework, [address]).get().status_code == 200
    assert len(calls) == 1


def test_renews_the_hold_while_a_request_runs(framework: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._holds._RENEWALS_PER_TTL", 3000)
    decision = {"allowed": True, "hold": "h", "response": {"headers": {}}}
    renewal = {"holds": ["h"], "ttl_s": 60}

    def respond_after_a_renewal() -> None:
        wait_until(lambda: renewal in calls)

    monkeypatch.setattr("apps.work", respond_after_a_renewal)
    with fake_node(lambda _: (200, {"verdicts": [decision], "unknown": [], "results": [{"settled": True}]})) as (
        address,
        calls,
    ):
        assert Site(framework, [address]).get().status_code == 200
    assert renewal in calls
    assert {"settles": [{"hold": "h"}]} in calls


@pytest.mark.parametrize("kind", ["asgi", "wsgi"])
def test_settles_if_the_application_raises(kind: str, addresses: list[str], client: Client, key: str) -> None:
    def fail(*_: object) -> Any:
        raise ZeroDivisionError

    site = Site(f"django-{kind}", addresses)
    site.app = (asgi if kind == "asgi" else wsgi).RateLimitMiddleware(fail, site.client)
    with pytest.raises(ZeroDivisionError):
        site.get("/single", key)
    assert client.peek(key, route="GET /single")


def test_application_supplies_key_and_fields(framework: str, addresses: list[str], client: Client, key: str) -> None:
    Site(framework, addresses, key=lambda _: key, fields=lambda _: {"tier": "pro", "cost": 7}).get()
    assert client.peek(key, tier="pro").remaining == 993


def test_leaky_bucket(framework: str, addresses: list[str]) -> None:
    site = Site(framework, addresses)
    # The queue has five places, so a middleware that did not wait would overflow it.
    assert [site.get("/paced").status_code for _ in range(8)] == [200] * 8


def test_holds_a_concurrency_limit(framework: str, addresses: list[str], client: Client, key: str) -> None:
    site = Site(framework, addresses)
    assert [site.get("/single", key).status_code for _ in range(2)] == [200, 200]
    with client.reserve(key, route="GET /single", ttl=600):
        response = site.get("/single", key)
    assert response.status_code == 429
    assert response.headers["Retry-After"] in ("1", "2")  # with jitter


@pytest.mark.parametrize("name", ["fastapi", "flask"])
def test_handler_settles_the_cost(name: str, addresses: list[str], client: Client, key: str) -> None:
    site = Site(name, addresses)
    site.get("/tokens?spent=4", key)
    site.get("/tokens", key)
    assert site.get("/hello?spent=4", key).status_code == 200  # nothing is held
    assert {limit.rule: limit.used for limit in client.usage(key).limits}["tokens"] == 34


def test_streamed_response_keeps_its_hold(client: Client, key: str) -> None:
    app = Flask(__name__)
    app.wsgi_app = wsgi.RateLimitMiddleware(app.wsgi_app, client)  # type: ignore[method-assign]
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


class ObjectId:
    def __str__(self) -> str:
        return "65a1f0"


class Model(ObjectId):
    pk = 1


class AnonymousUser(ObjectId):
    is_authenticated = False


def test_key_may_be_a_number_or_an_id_object(framework: str, addresses: list[str], client: Client) -> None:
    random_id = uuid.uuid4()
    numbers = [(0, "0"), (random_id.int, str(random_id.int)), (42.0, "42"), (Decimal("42.0"), "42"), (4.5, "4.5")]
    objects = [(random_id, str(random_id)), (ObjectId(), "65a1f0"), (SimpleLazyObject(ObjectId), "65a1f0")]
    for user, text in [*numbers, *objects]:
        client.reset(text)
        assert Site(framework, addresses, key=lambda _, user=user: user).get().status_code == 200
        assert client.peek(text).remaining == 2


NOT_IDS = {
    "bool": False,
    "bytes": b"alice",
    "NaN": math.nan,
    "object": object(),
    "dict": {"id": 1},
    "proxy": SimpleLazyObject(object),
    "model": Model(),
    "user": AnonymousUser(),
}


@pytest.mark.parametrize("user", NOT_IDS.values(), ids=NOT_IDS)
def test_key_of_another_type_is_a_bug(framework: str, user: object) -> None:
    with pytest.raises(TypeError, match="the key function returned"):
        Site(framework, [free_address()], True, key=lambda _: user).get()


@pytest.mark.parametrize("cost", [math.nan, True, -1.5])
def test_invalid_cost_never_fails_open(addresses: list[str], cost: object) -> None:
    assert Site("flask", addresses, True, fields=lambda _: {"cost": cost}).get().status_code == 400


def call_asgi(addresses: list[str], key: str, **scope: Any) -> asgi.Message:
    """Return the first message of the response to a request with this scope."""
    messages: list[asgi.Message] = []

    async def send(message: asgi.Message) -> None:
        messages.append(message)

    async def run() -> None:
        request = {"type": "http", "method": "GET", "path": "/", "headers": [(b"x-api-key", key.encode())], **scope}
        async with AsyncClient(addresses, deadline=60) as client:
            await asgi.RateLimitMiddleware(Response(), client)(request, asyncio.Queue[asgi.Message]().get, send)

    asyncio.run(run())
    return messages[0]


@pytest.mark.parametrize(
    ("server", "status"), [(("127.0.0.1", 80), 400), (("/run/app", None), 200), (("/", "r"), 200), (None, 200)]
)
def test_only_a_unix_socket_may_have_no_address(addresses: list[str], key: str, server: object, status: int) -> None:
    assert call_asgi(addresses, key, client=None, server=server)["status"] == status


@pytest.mark.parametrize(("root_path", "path"), [("/app", "/app/apples"), ("/app", "/apples"), ("/", "/apples")])
def test_route_omits_the_root_path(addresses: list[str], key: str, root_path: str, path: str) -> None:
    assert (b"ratelimit-limit", b"50") in call_asgi(addresses, key, root_path=root_path, path=path)["headers"]


@pytest.mark.filterwarnings("ignore:The `root_path` parameter is deprecated")
@pytest.mark.parametrize("path", ["/app/apples", "/apples"])
def test_route_omits_a_prefix_that_the_application_sets(addresses: list[str], key: str, path: str) -> None:
    async def get(app: Any) -> httpx.Response:
        async with AsyncClient(addresses, deadline=60) as client:
            transport = httpx.ASGITransport(asgi.RateLimitMiddleware(app, client))
            async with httpx.AsyncClient(transport=transport, headers={"X-API-Key": key}) as http:
                return await http.get(f"http://app.test{path}")

    assert asyncio.run(get(FastAPI(root_path="/app"))).headers["RateLimit-Limit"] == "50"
    with override_settings(FORCE_SCRIPT_NAME="/app"):
        assert asyncio.run(get(get_asgi_application())).headers["RateLimit-Limit"] == "50"


def test_route_omits_the_script_name(client: Client, key: str) -> None:
    http = WSGI_APPS["flask"](client).test_client()
    response = http.get("/apples", base_url="http://app.test/app", headers={"X-API-Key": key})
    assert response.headers["RateLimit-Limit"] == "50"
