"""Tests how an application answers when a client is over its limit, and when the cluster is down."""

from collections.abc import Iterator

import pytest
from flask import Flask
from flask.testing import FlaskClient

from ringlimit import Client
from ringlimit.testing import LocalNode
from ringlimit.wsgi import RateLimitMiddleware

RULES = {"tiers": {"default": [{"name": "hourly", "algorithm": "sliding_window_log", "limit": 2, "window": "1h"}]}}


@pytest.fixture
def node() -> Iterator[LocalNode]:
    with LocalNode(RULES) as node:
        yield node


@pytest.fixture
def http(node: LocalNode) -> Iterator[FlaskClient]:
    app = Flask(__name__)
    app.add_url_rule("/", "home", lambda: "hello")
    with Client(node.address, deadline=10) as client:
        app.wsgi_app = RateLimitMiddleware(app.wsgi_app, client)  # type: ignore[method-assign]
        yield app.test_client()


def test_too_many_requests(node: LocalNode, http: FlaskClient) -> None:
    assert [http.get("/").status_code for _ in range(3)] == [200, 200, 429]
    node.reset()
    assert http.get("/").status_code == 200


def test_cluster_is_down(node: LocalNode, http: FlaskClient) -> None:
    node.stop()
    assert http.get("/").status_code == 503
