"""Exports the client's failures to Prometheus. It needs the package prometheus-client."""

import logging
import os

from prometheus_client import Gauge

from ringlimit import Client, Error

addresses = os.environ.get("RINGLIMIT_ADDRESSES", "127.0.0.1:7700")

last_error = Gauge(
    "ringlimit_client_last_error_timestamp_seconds",
    "When a call to ringlimit last failed.",
    multiprocess_mode="max",
)


def on_error(error: Error) -> None:
    last_error.set_to_current_time()
    logging.warning("ringlimit: %s", error)


client = Client(addresses, fail_open=True, on_error=on_error)
