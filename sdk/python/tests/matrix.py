"""The Python service of TestMatrix in examples/gateways.

Its argument is its address. The query of each request names a way of counting, the node's host, and how to identify the
client.
"""

import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from ipaddress import ip_network
from types import SimpleNamespace
from typing import Any
from urllib.parse import parse_qsl

import flask
import flask_limiter
import slowapi
import uvicorn
from django.conf import settings
from django.test import override_settings
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route
from uvicorn.middleware.proxy_headers import ProxyHeadersMiddleware
from uvicorn.middleware.wsgi import WSGIMiddleware  # type: ignore[attr-defined]
from werkzeug.middleware.proxy_fix import ProxyFix

import ringlimit.limits  # noqa: F401 - registers the URI scheme
from ringlimit import AsyncClient, Client, Identity, Limit, asgi, wsgi

RATE = "5/hour"
IN_CODE = Limit(name="login", limit=5, window="1h")

settings.configure(REST_FRAMEWORK={"DEFAULT_THROTTLE_RATES": {"user": RATE, "orders": RATE}, "NUM_PROXIES": 1})

from ringlimit import rest_framework  # noqa: E402 - the framework reads the settings when it is imported


@dataclass(frozen=True)
class Setup:
    node: str
    by: str

    @property
    def options(self) -> dict[str, Any]:
        return {"addresses": f"{self.node}:7700", "namespace": "shop", "deadline": 60}

    @property
    def uri(self) -> str:
        return f"ringlimit://{self.node}:7700?namespace=shop&deadline=60"

    @property
    def identity(self) -> Identity | None:
        return Identity(ipv6_prefix=int(self.by)) if self.by.isdigit() else None

    def key(self, name: str | None, address: str | None) -> str:
        """Return the key as an application would choose it: the name, the network, or the address as it has arrived."""
        if self.by.isdigit():
            return str(ip_network(f"{address}/{self.by}", strict=False))
        return name or address or ""

    def key_in_flask(self) -> str:
        return self.key(flask.request.args.get("name"), flask.request.remote_addr)


def in_flask(is_allowed: Callable[[], bool] = lambda: True) -> flask.Flask:
    app = flask.Flask("shop")
    app.add_url_rule("/", "home", lambda: ("", 200 if is_allowed() else 429))
    return app


def behind_proxy(app: flask.Flask) -> Any:
    fixed: Any = ProxyFix(app)
    return WSGIMiddleware(fixed)


def wsgi_middleware(setup: Setup, **options: Any) -> Any:
    app: Any = wsgi.RateLimitMiddleware(in_flask(), Client(**setup.options), identity=setup.identity, **options)
    return WSGIMiddleware(app)


def asgi_middleware(setup: Setup) -> Any:
    app: Any = Starlette(routes=[Route("/", lambda request: Response())])
    return asgi.RateLimitMiddleware(app, client=AsyncClient(**setup.options), identity=setup.identity)


def limit_in_middleware(setup: Setup) -> Any:
    def name(environ: Any) -> str | None:
        return flask.Request(environ).args.get("name")

    return wsgi_middleware(setup, key=name, fields=lambda environ: {"limit": IN_CODE})


def limit_in_code(setup: Setup) -> Any:
    client = Client(**setup.options)
    return behind_proxy(in_flask(lambda: client.check(setup.key_in_flask(), limit=IN_CODE).allowed))


def with_flask_limiter(setup: Setup, **options: Any) -> Any:
    app = in_flask()
    flask_limiter.Limiter(setup.key_in_flask, app=app, default_limits=[RATE], storage_uri=setup.uri, **options)
    return behind_proxy(app)


def with_slowapi(setup: Setup) -> Any:
    def key(request: Request) -> str:
        return setup.key(request.query_params.get("name"), request.client.host if request.client else None)

    limiter = slowapi.Limiter(key, storage_uri=setup.uri)

    @limiter.limit(RATE)
    def home(request: Request) -> Response:
        return Response()

    app: Any = Starlette(routes=[Route("/", home)])
    return ProxyHeadersMiddleware(app, trusted_hosts="127.0.0.0/8")


def with_throttle(setup: Setup, throttle_class: Any) -> Any:
    def is_allowed() -> bool:
        if getattr(settings, "RINGLIMIT", None) != setup.options:  # the test sends one request at a time
            override_settings(RINGLIMIT=setup.options).enable()
        name = flask.request.args.get("name")
        user = SimpleNamespace(pk=name, is_authenticated=name is not None)
        request = SimpleNamespace(user=user, META=flask.request.environ, headers=flask.request.headers)
        throttle = throttle_class()
        if setup.by.isdigit():
            throttle.get_ident = lambda request: setup.key_in_flask()
        return bool(throttle.allow_request(request, SimpleNamespace(throttle_scope="orders")))

    return behind_proxy(in_flask(is_allowed))


WAYS: dict[str, Callable[[Setup], Any]] = {
    "wsgi": wsgi_middleware,
    "asgi": asgi_middleware,
    "limit-in-middleware": limit_in_middleware,
    "limit-in-code": limit_in_code,
    "flask-limiter": with_flask_limiter,
    "flask-limiter-key-prefix": lambda setup: with_flask_limiter(setup, key_prefix="shop"),
    "flask-limiter-deduct-when": lambda setup: with_flask_limiter(
        setup, default_limits_deduct_when=lambda response: response.status_code == 200
    ),
    "slowapi": with_slowapi,
    "rest-framework-user": lambda setup: with_throttle(setup, rest_framework.UserRateThrottle),
    "rest-framework-scoped": lambda setup: with_throttle(setup, rest_framework.ScopedRateThrottle),
}


@cache
def application(way: str, setup: Setup) -> Any:
    return WAYS[way](setup)


async def serve(scope: Any, receive: Any, send: Any) -> None:
    query = dict(parse_qsl(scope["query_string"].decode()))
    await application(query["way"], Setup(query["node"], query["by"]))(scope, receive, send)


if __name__ == "__main__":
    host, port = sys.argv[1].split(":")
    uvicorn.run(serve, host=host, port=int(port), proxy_headers=False, lifespan="off", log_level="warning")
