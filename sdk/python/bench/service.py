"""The Flask service that `go run -C bench ./service` measures."""

import os

from flask import Flask, request
from flask_limiter import Limiter

import ringlimit.limits  # noqa: F401 (registers the ringlimit:// scheme)


def address() -> str:
    return request.headers["X-Forwarded-For"]


def user() -> str:
    return request.headers["Authorization"]


def show_order(order_id: str) -> dict[str, str]:
    return {"id": order_id}


def create_app(storage_uri: str) -> Flask:
    """Returns the service. If the URI is empty, it limits nothing."""
    app = Flask(__name__)
    view = show_order
    if storage_uri:
        options: dict[str, str | int] = {"namespace": "bench"} if storage_uri.startswith("ringlimit") else {}
        limiter = Limiter(
            address, app=app, storage_uri=storage_uri, storage_options=options, application_limits=["100/minute"]
        )
        view = limiter.limit("60/minute", key_func=user)(view)
    app.add_url_rule("/orders/<order_id>", view_func=view)
    print(os.getpid(), flush=True)  # the benchmark reads the CPU clock of this worker
    return app
