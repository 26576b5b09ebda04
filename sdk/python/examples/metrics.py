"""Exports the client's failures to Prometheus. It needs the package prometheus-client."""

import logging
import os

from prometheus_client import Counter

from ringlimit import Client, Error

addresses = os.environ.get("RINGLIMIT_ADDRESSES", "127.0.0.1:7700")

errors = Counter("ringlimit_client_errors_total", "Failed calls to ringlimit.")


def on_error(error: Error) -> None:
    errors.inc()
    logging.warning("ringlimit: %s", error)


client = Client(addresses, fail_open=True, on_error=on_error)
