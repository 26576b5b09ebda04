"""An allowed request gets exactly the response that it would get without the middleware, plus our headers."""

import asyncio
import os
import re
import socket
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from cluster import free_address, run_server, wait_until
from fastapi import FastAPI, Response, WebSocket
from unchanged_apps import LIMITS, SLOTS, fastapi_app, limited

from ringlimit import AsyncClient, Client, asgi

TESTS = Path(__file__).parent

WITH_LIMITS = [name for name in LIMITS if name != "none"]
WSGI_FRAMEWORKS = ["flask", "django", "bare"]

# The arguments of Python, and the frameworks that the server runs.
SERVERS = {
    "uvicorn": ("-m uvicorn --port {port} --lifespan off --factory unchanged_apps:asgi_site", ["fastapi", "django"]),
    "gunicorn": ("-m gunicorn --bind 127.0.0.1:{port} --no-control-socket unchanged_apps:wsgi_site()", WSGI_FRAMEWORKS),
    "gevent": ("-m unchanged_apps gevent {port}", WSGI_FRAMEWORKS),
    "eventlet": ("-m unchanged_apps eventlet {port}", WSGI_FRAMEWORKS),
    "wsgiref": ("-m unchanged_apps wsgiref {port}", WSGI_FRAMEWORKS),
}

REQUESTS = {
    "no content": ("GET /204", []),
    "not modified": ("GET /304", []),
    "head": ("HEAD /page", []),
    "page": ("GET /page", []),
    "file": ("GET /file", []),
    "part of a file": ("GET /file", ["Range: bytes=10-19"]),
    "stream": ("GET /stream", []),
    "not found": ("GET /missing", []),
}

OUR_HEADER = re.compile(rb"(x-)?ratelimit", re.IGNORECASE)
DATE_HEADER = re.compile(rb"date:", re.IGNORECASE)


class Server(NamedTuple):
    port: int
    frameworks: list[str]

    def send(self, framework: str, limits: str, key: str, line: str, headers: list[str]) -> socket.socket:
        choice = [f"X-Framework: {framework}", f"X-Limits: {limits}", f"X-API-Key: {key}"]
        lines = [f"{line} HTTP/1.1", "Host: app.test", "Connection: close", *choice, *headers, "", ""]
        connection = socket.create_connection(("127.0.0.1", self.port), timeout=60)
        connection.sendall("\r\n".join(lines).encode())
        return connection


@pytest.fixture(scope="module", params=SERVERS)
def server(request: pytest.FixtureRequest, addresses: list[str]) -> Iterator[Server]:
    arguments, frameworks = SERVERS[request.param]
    address = free_address()
    port = int(address.split(":")[1])
    environment = os.environ | {"NODES": ",".join(addresses), "PYTHONPATH": f"{TESTS}:{TESTS.parent / 'src'}"}
    with run_server([sys.executable, *arguments.format(port=port).split()], address, environment):
        yield Server(port, frameworks)


def read_response(connection: socket.socket) -> tuple[list[bytes], bytes]:
    """Return the lines of the head without the date, and the body as it was sent."""
    with connection, connection.makefile("rb") as stream:
        head, _, body = stream.read().partition(b"\r\n\r\n")
    return [line for line in head.split(b"\r\n") if not DATE_HEADER.match(line)], body


def without_our_headers(response: tuple[list[bytes], bytes]) -> tuple[list[bytes], bytes]:
    head, body = response
    kept = [line for line in head if not OUR_HEADER.match(line)]
    assert kept != head, "the middleware has set no headers"
    return kept, body


def slots_in_use(client: Client, key: str) -> int:
    [usage] = client.usage(key, limit=SLOTS, secret=True).limits
    return usage.in_use


@pytest.fixture
def observer(addresses: list[str]) -> Iterator[Client]:
    with Client(addresses, deadline=60) as client:
        yield client


@pytest.mark.parametrize(("line", "headers"), REQUESTS.values(), ids=REQUESTS)
def test_server_sends_the_same_bytes(server: Server, observer: Client, key: str, line: str, headers: list[str]) -> None:
    for framework in server.frameworks:
        expected = read_response(server.send(framework, "none", key, line, headers))
        assert int(expected[0][0].split()[1]) < 500
        for limits in WITH_LIMITS:
            actual = read_response(server.send(framework, limits, key, line, headers))
            assert without_our_headers(actual) == expected, f"{framework}, {limits}"
    wait_until(lambda: slots_in_use(observer, key) == 0)


def test_slow_reader_keeps_its_hold_and_gets_everything(server: Server, observer: Client, key: str) -> None:
    for framework in server.frameworks:
        expected = read_response(server.send(framework, "none", key, "GET /download", []))
        for limits, slots in (("plain", 0), ("hold", 1)):
            connection = server.send(framework, limits, key, "GET /download", [])
            connection.recv(1, socket.MSG_PEEK)
            assert slots_in_use(observer, key) == slots
            is_same = without_our_headers(read_response(connection)) == expected
            assert is_same, f"{framework}, {limits}"
            wait_until(lambda: slots_in_use(observer, key) == 0)


# Uvicorn has none of the extensions below, so the remaining tests compare the messages that a server would get.


async def send_trailers(scope: asgi.Scope, receive: asgi.Receive, send: asgi.Send) -> None:
    await send({"type": "http.response.early_hint", "links": [b"</style.css>; rel=preload"]})
    await send({"type": "http.response.start", "status": 200, "headers": [(b"trailer", b"sum")], "trailers": True})
    await send({"type": "http.response.body", "body": b"hello"})
    await send({"type": "http.response.trailers", "headers": [(b"sum", b"5")], "more_trailers": False})


def websocket_app() -> FastAPI:
    app = FastAPI()

    @app.websocket("/echo")
    async def echo(socket: WebSocket) -> None:
        await socket.accept("chat", [(b"x-room", b"1")])
        await socket.send_text(await socket.receive_text())
        await socket.close(4000, "done")

    @app.websocket("/refuse")
    async def refuse(socket: WebSocket) -> None:
        await socket.send_denial_response(Response("who are you?", 401))

    @app.websocket("/close")
    async def close(socket: WebSocket) -> None:
        await socket.close()

    return app


def exchange(app: Any, limits: str, addresses: list[str], key: str, kind: str, path: str) -> list[asgi.Message]:
    """Return the messages that the application sends."""
    extensions = ["http.response.early_hint", "http.response.pathsend", "http.response.trailers"]
    scope = {
        "type": kind,
        "asgi": {"spec_version": "2.4"},
        "method": "GET",
        "path": path,
        "query_string": b"",
        "headers": [(b"x-api-key", key.encode())],
        "extensions": {name: {} for name in [*extensions, "websocket.http.response"]},
    }
    incoming: asyncio.Queue[asgi.Message] = asyncio.Queue()
    if kind == "websocket":
        incoming.put_nowait({"type": "websocket.connect"})
        incoming.put_nowait({"type": "websocket.receive", "text": "hello"})
    sent: asyncio.Queue[asgi.Message] = asyncio.Queue()

    async def run() -> None:
        async with AsyncClient(addresses, deadline=60) as client:
            await limited(app, asgi.RateLimitMiddleware, client, LIMITS[limits])(scope, incoming.get, sent.put)

    asyncio.run(run())
    return [sent.get_nowait() for _ in range(sent.qsize())]


@pytest.mark.parametrize("limits", WITH_LIMITS)
@pytest.mark.parametrize(
    ("app", "kind", "path", "last_message", "with_our_headers"),
    [
        (send_trailers, "http", "/", "http.response.trailers", ["http.response.start"]),
        (fastapi_app(), "http", "/file", "http.response.pathsend", ["http.response.start"]),
        (websocket_app(), "websocket", "/echo", "websocket.close", ["websocket.accept"]),
        (websocket_app(), "websocket", "/refuse", "websocket.http.response.body", ["websocket.http.response.start"]),
        (websocket_app(), "websocket", "/close", "websocket.close", []),
    ],
    ids=["trailers", "pathsend", "websocket", "refused websocket", "closed websocket"],
)
def test_server_gets_the_same_messages(
    addresses: list[str],
    observer: Client,
    key: str,
    limits: str,
    app: Any,
    kind: str,
    path: str,
    last_message: str,
    with_our_headers: list[str],
) -> None:
    expected = exchange(app, "none", addresses, key, kind, path)
    assert expected[-1]["type"] == last_message
    actual = exchange(app, limits, addresses, key, kind, path)
    assert [message["type"] for message in actual if message not in expected] == with_our_headers
    for message in actual:
        if message["type"] in with_our_headers:
            message["headers"] = [(name, value) for name, value in message["headers"] if not OUR_HEADER.match(name)]
    assert actual == expected
    assert slots_in_use(observer, key) == 0
