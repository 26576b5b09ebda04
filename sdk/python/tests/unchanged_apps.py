"""The applications that test_unchanged.py compares with and without the middleware.

The request headers X-Framework and X-Limits choose the application. As a program, this file runs a WSGI server.
"""

import io
import os
import sys
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from typing import Any
from wsgiref.simple_server import make_server
from wsgiref.types import StartResponse, WSGIEnvironment

import fastapi
import flask
from django import http
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.wsgi import get_wsgi_application
from django.urls import path
from fastapi import responses

from ringlimit import AsyncClient, Client, Limit, asgi, wsgi

PLAIN = Limit(name="plain", limit=10_000, window="1h")
SLOTS = Limit(name="slots", algorithm="concurrency", limit=100)
LIMITS = {"none": [], "plain": [PLAIN], "hold": [SLOTS], "nested": [SLOTS, PLAIN, SLOTS]}

PAGE = "<!doctype html><p>héllo"
BLOCK = bytes(range(256)) * 4096
BLOCKS = 16  # more than fits into the buffers of a socket


def chunks() -> Iterator[bytes]:
    yield b"hel"
    yield b""
    yield b"lo"


def download() -> Iterator[bytes]:
    for _ in range(BLOCKS):
        yield BLOCK


async def as_async(source: Iterator[bytes]) -> AsyncIterator[bytes]:
    for chunk in source:
        yield chunk


def with_cookies(response: Any) -> Any:
    response.set_cookie("a", "1")
    response.set_cookie("b", "2")
    return response


def flask_app() -> Any:
    views: dict[str, Callable[[], Any]] = {
        "204": lambda: ("", 204),
        "304": lambda: ("", 304, {"ETag": '"a"'}),
        "page": lambda: with_cookies(flask.make_response(PAGE)),
        "file": lambda: flask.send_file(__file__),
        "stream": chunks,
        "download": download,
    }
    app = flask.Flask(__name__)
    for name, view in views.items():
        app.add_url_rule(f"/{name}", name, view)
    return app


def fastapi_app() -> Any:
    views: dict[str, Callable[[], Any]] = {
        "204": lambda: responses.Response(status_code=204),
        "304": lambda: responses.Response(status_code=304, headers={"ETag": '"a"'}),
        "page": lambda: with_cookies(responses.HTMLResponse(PAGE)),
        "file": lambda: responses.FileResponse(__file__),
        "stream": lambda: responses.StreamingResponse(chunks()),
        "download": lambda: responses.StreamingResponse(download()),
    }
    app = fastapi.FastAPI()
    for name, view in views.items():
        app.add_api_route(f"/{name}", view, methods=["GET", "HEAD"])
    return app


def django_stream(request: Any, source: Iterator[bytes]) -> Any:
    is_asgi = hasattr(request, "scope")
    return http.StreamingHttpResponse(as_async(source) if is_asgi else source)


urlpatterns = [
    path("204", lambda request: http.HttpResponse(status=204)),
    path("304", lambda request: http.HttpResponseNotModified()),
    path("page", lambda request: with_cookies(http.HttpResponse(PAGE))),
    path("file", lambda request: http.FileResponse(open(__file__, "rb"))),  # noqa: SIM115 - the response closes it
    path("stream", lambda request: django_stream(request, chunks())),
    path("download", lambda request: django_stream(request, download())),
]


def bare_wsgi_app(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
    """Sets neither a length nor a type, so the server derives what it can from the kind of body."""
    name = environ["PATH_INFO"].removeprefix("/")
    statuses = {"204": "204 No Content", "304": "304 Not Modified"}
    start_response(statuses.get(name, "200 OK"), [])
    file_wrapper = environ.get("wsgi.file_wrapper", iter)
    bodies: dict[str, Callable[[], Iterable[bytes]]] = {
        "page": lambda: [PAGE.encode()],
        "file": lambda: file_wrapper(io.BytesIO(b"one\ntwo\n")),
        "stream": chunks,
        "download": download,
    }
    return bodies.get(name, list)()


def limited(app: Any, middleware: Any, client: Any, limits: list[Limit]) -> Any:
    for limit in limits:
        app = middleware(app, client, fields=lambda _, limit=limit: {"limit": limit})
    return app


def variants(apps: dict[str, Any], middleware: Any, client_type: Any) -> dict[tuple[str, str], Any]:
    client = client_type(os.environ["NODES"], deadline=60)
    return {
        (framework, name): limited(app, middleware, client, limits)
        for framework, app in apps.items()
        for name, limits in LIMITS.items()
    }


def configure_django() -> None:
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])


def wsgi_site() -> Any:
    configure_django()
    frameworks = {"flask": flask_app(), "django": get_wsgi_application(), "bare": bare_wsgi_app}
    apps = variants(frameworks, wsgi.RateLimitMiddleware, Client)

    def site(environ: WSGIEnvironment, start_response: StartResponse) -> Any:
        return apps[environ["HTTP_X_FRAMEWORK"], environ["HTTP_X_LIMITS"]](environ, start_response)

    return site


def asgi_site() -> Any:
    configure_django()
    frameworks = {"fastapi": fastapi_app(), "django": get_asgi_application()}
    apps = variants(frameworks, asgi.RateLimitMiddleware, AsyncClient)

    async def site(scope: asgi.Scope, receive: asgi.Receive, send: asgi.Send) -> None:
        headers = {name.decode(): value.decode() for name, value in scope["headers"]}
        await apps[headers["x-framework"], headers["x-limits"]](scope, receive, send)

    return site


def serve(server: str, port: int) -> None:
    address = ("127.0.0.1", port)
    if server == "gevent":
        pywsgi = __import__("gevent.pywsgi").pywsgi
        pywsgi.WSGIServer(address, wsgi_site()).serve_forever()
    elif server == "eventlet":
        eventlet = __import__("eventlet.wsgi")
        eventlet.wsgi.server(eventlet.listen(address), wsgi_site())
    else:
        make_server(*address, wsgi_site()).serve_forever()


if __name__ == "__main__":
    serve(sys.argv[1], int(sys.argv[2]))
