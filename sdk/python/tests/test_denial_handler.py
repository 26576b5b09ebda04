"""An application can write its own denials."""

from typing import Any

import flask
from fake_node import Reply, Request, fake_node
from starlette.applications import Starlette
from starlette.responses import PlainTextResponse
from starlette.testclient import TestClient
from werkzeug.test import Client as WsgiTestClient

from ringlimit import AsyncClient, Client, asgi, wsgi


def deny(request: Request) -> Reply:
    """Deny the key frank, and fail for any other key."""
    status = 429 if request["checks"][0]["key"] == "frank" else 503
    headers = {"Retry-After": "7", "Content-Type": "application/problem+json"}
    return 200, {"verdicts": [{"allowed": False, "response": {"status": status, "headers": headers, "body": "{}"}}]}


def assert_only_denials_are_replaced(browser: Any) -> None:
    denied = browser.get("/", headers={"X-API-Key": "frank"})
    assert (denied.status_code, denied.text, denied.headers["Retry-After"]) == (429, "slow down", "7")
    assert denied.headers["Content-Type"].startswith("text/")
    undecided = browser.get("/", headers={"X-API-Key": "grace"})
    assert (undecided.status_code, undecided.text) == (503, "{}")


def test_wsgi() -> None:
    with fake_node(deny) as (address, _), Client(address, deadline=60) as client:
        app = wsgi.RateLimitMiddleware(
            flask.Flask(__name__),
            client,
            handler=lambda environ, denial: flask.Response("slow down", denial.status, denial.headers),
        )
        assert_only_denials_are_replaced(WsgiTestClient(app))


def test_asgi() -> None:
    async def handler(scope: asgi.Scope, denial: asgi.Denial) -> PlainTextResponse:
        return PlainTextResponse("slow down", denial.status, denial.headers)

    with fake_node(deny) as (address, _):
        app = asgi.RateLimitMiddleware(Starlette(), AsyncClient(address, deadline=60), handler=handler)
        assert_only_denials_are_replaced(TestClient(app))
