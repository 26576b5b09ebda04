"""A Flask application that limits each IP address. Its arguments are its port and a node's HTTP address."""

import sys

import ringlimit.limits  # noqa: F401 - registers the URI scheme
from flask import Flask
from flask_limiter import Limiter
from flask_limiter.util import get_remote_address

port, node = sys.argv[1:]
app = Flask(__name__)
storage_uri = f"ringlimit://{node}?namespace=none&deadline=30"
Limiter(get_remote_address, app=app, default_limits=["3 per day"], storage_uri=storage_uri)


@app.get("/")
def hello() -> str:
    return "Hello\n"


app.run("127.0.0.1", int(port))
