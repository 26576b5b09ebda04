"""The same application in each framework, behind the middleware."""

from collections.abc import Callable
from typing import Any

import django
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import re_path
from fastapi import FastAPI, Request, Response
from flask import Flask
from flask import request as flask_request

from ringlimit import AsyncClient, Client, asgi, wsgi

# The middleware must replace this header.
HEADERS = {"RateLimit-Limit": "999"}


def work() -> None:
    """Runs in each handler. A test can replace it."""


def django_hello(request: object) -> Any:
    work()
    return HttpResponse("hello", headers=HEADERS)


urlpatterns = [re_path("", django_hello)]
settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], SECRET_KEY="test")
django.setup()


def fastapi_app(client: AsyncClient, **options: Any) -> Any:
    app = FastAPI()
    app.add_middleware(asgi.RateLimitMiddleware, client=client, **options)

    @app.get("/{path:path}")
    async def hello(request: Request, spent: int | None = None) -> Response:
        work()
        if spent is not None:
            await request.scope["ringlimit.hold"].settle(spent)
        return Response("hello", headers=HEADERS)

    return app


def flask_app(client: Client, **options: Any) -> Any:
    app = Flask(__name__)
    app.wsgi_app = wsgi.RateLimitMiddleware(app.wsgi_app, client, **options)  # type: ignore[method-assign]

    @app.get("/<path:path>")
    def hello(path: str) -> tuple[str, dict[str, str]]:
        work()
        if "spent" in flask_request.args:
            flask_request.environ["ringlimit.hold"].settle(int(flask_request.args["spent"]))
        return "hello", HEADERS

    return app


def django_asgi_app(client: AsyncClient, **options: Any) -> Any:
    return asgi.RateLimitMiddleware(get_asgi_application(), client, **options)


def django_wsgi_app(client: Client, **options: Any) -> Any:
    return wsgi.RateLimitMiddleware(get_wsgi_application(), client, **options)


ASGI_APPS: dict[str, Callable[..., Any]] = {"fastapi": fastapi_app, "django-asgi": django_asgi_app}
WSGI_APPS: dict[str, Callable[..., Any]] = {"flask": flask_app, "django-wsgi": django_wsgi_app}
