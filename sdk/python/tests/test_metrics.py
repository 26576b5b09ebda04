"""The lines that export the client's failures to Prometheus."""

import re
import runpy
import time
from pathlib import Path

import pytest
from cluster import free_address
from prometheus_client import REGISTRY

from ringlimit import Client, Limit

PACKAGE = Path(__file__).parent.parent
EXAMPLE = PACKAGE / "examples/metrics.py"
METRIC = "ringlimit_client_last_error_timestamp_seconds"


def test_the_manual_quotes_the_example() -> None:
    page = (PACKAGE.parent.parent / "docs/monitoring.md").read_text()
    [quoted] = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    for paragraph in quoted.split("\n\n"):
        assert paragraph in EXAMPLE.read_text()


def test_only_a_failed_call_sets_the_time(addresses: list[str], key: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RINGLIMIT_ADDRESSES", free_address())
    example = runpy.run_path(str(EXAMPLE))
    limit = Limit(name="metrics", limit=1, window="24h")

    with Client(addresses, deadline=60, on_error=example["on_error"]) as connected:
        assert [connected.check(key, limit=limit).allowed for _ in range(2)] == [True, False]
    assert REGISTRY.get_sample_value(METRIC) == 0

    before = time.time()
    with example["client"] as cut_off:
        assert cut_off.check(key, limit=limit).allowed
    assert before <= (REGISTRY.get_sample_value(METRIC) or 0) <= time.time()
