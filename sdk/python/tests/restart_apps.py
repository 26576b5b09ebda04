"""The applications that test_restart.py runs in processes of their own."""

import os
from typing import Any

from apps import fastapi_app, flask_app

from ringlimit import AsyncClient, Client, Identity

# All the load comes from one address.
IDENTITY = Identity(address_limit=False)


def asgi_app() -> Any:
    return fastapi_app(AsyncClient(os.environ["NODES"], deadline=60), identity=IDENTITY)


def wsgi_app() -> Any:
    return flask_app(Client(os.environ["NODES"], deadline=60), identity=IDENTITY)
