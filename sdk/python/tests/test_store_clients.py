"""Tests that the nodes know the clients and the denials of Flask-Limiter and slowapi."""

import uuid
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import flask
import flask_limiter
import pytest
import slowapi
from fastapi import FastAPI, Request
from limits.strategies import STRATEGIES
from lookups import ask_admin, assert_lookups_agree
from starlette.testclient import TestClient

import ringlimit.limits  # noqa: F401 - registers the scheme

IsAllowed = Callable[[str], bool]

# Each name has a neighbor, which a storage would take for it if it cut the name at a separator.
NEIGHBORS = {
    "https://example.com/{}//b": "https:",
    "{}/cd+ef//gh==": "{}/cd+ef",
    "shop/{}@example.com": "{}@example.com",
    "{}\u00a0x": "{}",
}


def flask_app(addresses: str, strategy: str = "fixed-window", **options: Any) -> IsAllowed:
    app = flask.Flask(__name__)
    limiter = flask_limiter.Limiter(
        lambda: flask.request.args["name"],
        app=app,
        key_prefix="shop",
        headers_enabled=True,
        strategy=strategy,
        storage_uri=f"ringlimit://{addresses}?deadline=60",
    )

    @app.get("/login")
    @limiter.limit("3/year", **options)
    def login() -> tuple[str, int]:
        return "wrong password", 401

    return lambda name: app.test_client().get("/login", query_string={"name": name}).status_code != 429


def slowapi_app(addresses: str) -> IsAllowed:
    def name_of(request: Request) -> str:
        return request.query_params["name"]

    app = FastAPI()
    limiter = slowapi.Limiter(name_of, key_prefix="shop", storage_uri=f"ringlimit://{addresses}?deadline=60")

    @app.get("/users/login")
    @limiter.limit("3/year")
    def login(request: Request) -> str:
        return "welcome"

    return lambda name: TestClient(app).get("/users/login", params={"name": name}).status_code != 429


def is_401(response: flask.Response) -> bool:
    return response.status_code == 401


def is_error(response: flask.Response) -> bool:
    """Makes the library count a request that it has denied."""
    return response.status_code != 200


def denials(admin: str) -> float:
    with closing(HTTPConnection(admin, timeout=60)) as connection:
        connection.request("GET", "/metrics")
        lines = connection.getresponse().read().decode().splitlines()
    checks = [line for line in lines if line.startswith("ringlimit_checks_total{")]
    return sum(float(line.split()[-1]) for line in checks if 'verdict="denied"' in line)


@pytest.mark.parametrize("create", [flask_app, slowapi_app])
def test_only_the_named_client_is_found_and_banned(
    store_nodes: tuple[str, str], create: Callable[[str], IsAllowed]
) -> None:
    addresses, admin = store_nodes
    is_allowed = create(addresses)
    for names in NEIGHBORS.items():
        unique = uuid.uuid4().hex
        name, neighbor = (text.format(unique) for text in names)
        assert_lookups_agree(admin, name, 3, lambda: is_allowed(name))  # noqa: B023 - is called at once
        assert is_allowed(neighbor)


@pytest.mark.parametrize("deduct_when", [None, is_401, is_error])
@pytest.mark.parametrize("strategy", STRATEGIES)
def test_each_denial_counts_once(store_nodes: tuple[str, str], strategy: str, deduct_when: Any, key: str) -> None:
    addresses, admin = store_nodes
    is_allowed = flask_app(addresses.split(",")[0], strategy, deduct_when=deduct_when)  # the node with these metrics
    before = denials(admin)
    assert [is_allowed(key) for _ in range(13)] == [True] * 3 + [False] * 10
    assert denials(admin) - before == 10

    banned = f"banned-{key}"
    ask_admin(admin, "PUT", f"/v1/blocked/client={banned}", {})
    assert not is_allowed(banned)
    assert denials(admin) - before == 11
