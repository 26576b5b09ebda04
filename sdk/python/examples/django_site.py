"""Django with the cluster's rules, behind a proxy that connects to a Unix socket and sends X-Forwarded-For.

    RINGLIMIT_ADDRESSES=127.0.0.1:7700 gunicorn --workers 3 --bind unix:app.sock django_site:application

In a project, the code after urlpatterns goes into wsgi.py.
"""

import os
from collections.abc import Iterable
from typing import Any
from wsgiref.types import StartResponse, WSGIEnvironment

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import JsonResponse
from django.urls import path

from ringlimit import Client, Identity
from ringlimit.wsgi import RateLimitMiddleware

settings.configure(
    MIDDLEWARE=["corsheaders.middleware.CorsMiddleware"],
    CORS_ALLOWED_ORIGINS=["https://app.example.com"],
    ALLOWED_HOSTS=["localhost"],
    ROOT_URLCONF=__name__,
)

urlpatterns = [path("", lambda request: JsonResponse({"worker": os.getpid()}))]

client = Client(os.environ["RINGLIMIT_ADDRESSES"], deadline=float(os.environ.get("RINGLIMIT_TIMEOUT", "1")))
identity = Identity(key=["ip"], trusted_proxies=["unix"])
limited = RateLimitMiddleware(
    get_wsgi_application(),
    client,
    identity=identity,
    skip=lambda environ: environ.get("PATH_INFO") == "/healthz",  # health probes stay outside the limits
)


def application(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
    """A denial never reaches Django's CORS middleware, so add the headers that let a browser's script read it."""
    origin = environ.get("HTTP_ORIGIN", "")

    def start_with_cors(status: str, headers: list[tuple[str, str]], exc_info: Any = None, /) -> Any:
        has_cors = any(name.lower() == "access-control-allow-origin" for name, _ in headers)
        if origin in settings.CORS_ALLOWED_ORIGINS and not has_cors:
            headers = [
                *headers,
                ("Access-Control-Allow-Origin", origin),
                ("Access-Control-Expose-Headers", "Retry-After"),
                ("Vary", "Origin"),
            ]
        return start_response(status, headers, exc_info)

    return limited(environ, start_with_cors)
