"""Test clients, serverless adapters and frozen clocks, and what a visitor sees of our failures."""

import asyncio
import gc
import threading
import warnings
from collections.abc import Iterator
from typing import Any
from wsgiref.util import setup_testing_defaults

import pytest
from apps import ASGI_APPS, WSGI_APPS, fastapi_app, flask_app
from blocking import Connect
from fake_node import Reply, fake_node
from freezegun import freeze_time
from starlette.testclient import TestClient
from test_middleware import Site

from ringlimit import AsyncClient, Client, DeadlineError, Limit, asgi, wsgi

SINGLE = "GET /single"


def hang_until(done: threading.Event) -> Reply:
    done.wait(20)
    return None


def call_wsgi(app: Any, key: str, **environ: str) -> Any:
    request = {"PATH_INFO": "/single", "HTTP_X_API_KEY": key, **environ}
    setup_testing_defaults(request)
    return app(request, lambda *_: None)


def test_flask_test_client_frees_the_slot_without_reading_the_body(client: Client, key: str) -> None:
    http = flask_app(client).test_client()
    responses = [http.open("/single", method=method, headers={"X-API-Key": key}) for method in ("GET", "HEAD", "GET")]
    assert [(response.status_code, response.text) for response in responses] == [
        (200, "hello"),
        (200, ""),
        (200, "hello"),
    ]


@pytest.mark.parametrize("fails", [False, True])
def test_adapter_that_never_closes_the_body(client: Client, key: str, fails: bool) -> None:
    def stream(_: object, start_response: Any) -> Iterator[bytes]:
        start_response("200 OK", [])
        yield b"a"
        assert not client.peek(key, route=SINGLE)
        if fails:
            raise ZeroDivisionError
        yield b"b"

    body = call_wsgi(wsgi.RateLimitMiddleware(stream, client), key)
    if fails:
        with pytest.raises(ZeroDivisionError):
            list(body)
    else:
        assert list(body) == [b"a", b"b"]
    assert client.peek(key, route=SINGLE)


def test_server_keeps_the_slot_until_it_has_sent_the_body(client: Client, key: str) -> None:
    body = call_wsgi(flask_app(client), key, SERVER_SOFTWARE="gunicorn")
    assert list(body) == [b"hello"]
    assert not client.peek(key, route=SINGLE)
    body.close()
    assert client.peek(key, route=SINGLE)


def test_denial_of_a_head_request_has_no_body(addresses: list[str], client: Client) -> None:
    assert list(call_wsgi(flask_app(client), "banned", REQUEST_METHOD="HEAD")) == []

    messages: list[Any] = []

    async def send(message: Any) -> None:
        messages.append(message)

    scope = {"type": "http", "method": "HEAD", "path": "/", "headers": [(b"x-api-key", b"banned")]}
    unused: Any = None
    asyncio.run(asgi.RateLimitMiddleware(unused, AsyncClient(addresses, deadline=60))(scope, unused, send))
    assert (messages[0]["status"], messages[1]["body"]) == (429, b"")


def test_starlette_test_client_needs_no_key_and_leaves_no_sockets(addresses: list[str]) -> None:
    app = fastapi_app(AsyncClient(addresses, deadline=60))
    gc.collect()
    with warnings.catch_warnings(record=True) as seen:
        warnings.simplefilter("always")
        assert [TestClient(app).get("/load").status_code for _ in range(3)] == [200] * 3  # a new event loop each time
        del app
        gc.collect()
    assert [warning.message for warning in seen if warning.category is ResourceWarning] == []


def test_frozen_clock(connect: Connect, addresses: list[str], key: str) -> None:
    with freeze_time("2001-01-01", real_asyncio=True):
        decisions = [connect(addresses).check(key) for _ in range(4)]
    assert [decision.allowed for decision in decisions] == [True, True, True, False]
    assert 3000 < (decisions[3].retry_after or 0) <= 3600


def test_deadline_passes_while_the_clock_is_frozen(connect: Connect) -> None:
    done = threading.Event()
    with fake_node(lambda _: hang_until(done)) as (hung, _), freeze_time(real_asyncio=True):
        error = connect([hung], deadline=0.3).check("k").error
        done.set()
    assert isinstance(error, DeadlineError)


def test_deadline_passes_after_the_loops_clock_was_frozen() -> None:
    done = threading.Event()

    async def run() -> object:
        client = AsyncClient(hung, deadline=0.3)
        with freeze_time("2100-01-01"):
            client._state().transport.deadline()
        return (await client.check("k")).error

    with fake_node(lambda _: hang_until(done)) as (hung, _):
        error = asyncio.run(run())
        done.set()
    assert isinstance(error, DeadlineError)


@pytest.mark.parametrize("framework", [*ASGI_APPS, *WSGI_APPS])
def test_stale_token_is_a_server_error(framework: str) -> None:
    with fake_node(lambda _: (401, {"status": 401, "detail": "the token is wrong"})) as (address, _):
        response = Site(framework, [address]).get()
    assert response.status_code == 503
    assert "token" not in response.text


@pytest.mark.parametrize("framework", ["fastapi", "flask"])
def test_refused_limit_is_a_server_error(
    framework: str, addresses: list[str], caplog: pytest.LogCaptureFixture
) -> None:
    limit = Limit(name="plan", algorithm="fixed_window", limit=5, window="soon")
    assert Site(framework, addresses, fields=lambda _: {"limit": limit}).get().status_code == 500
    assert "window" in caplog.text


def test_names_the_setting_for_a_unix_socket(client: Client, caplog: pytest.LogCaptureFixture) -> None:
    app = flask_app(client)
    for _ in range(2):
        call_wsgi(app, "", REMOTE_ADDR="", HTTP_X_FORWARDED_FOR="192.0.2.9")
    assert caplog.text.count('trusted_proxies=["unix"]') == 1
