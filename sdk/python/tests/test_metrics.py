"""The lines that export the client's failures to Prometheus."""

import re
import runpy
from pathlib import Path

import pytest
from cluster import free_address
from prometheus_client import generate_latest

from ringlimit import Client, Limit

PACKAGE = Path(__file__).parent.parent
EXAMPLE = PACKAGE / "examples/metrics.py"


def test_the_manual_quotes_the_example() -> None:
    page = (PACKAGE.parent.parent / "docs/monitoring.md").read_text()
    [quoted] = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    for paragraph in quoted.split("\n\n"):
        assert paragraph in EXAMPLE.read_text()


def test_only_failed_calls_count(addresses: list[str], key: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RINGLIMIT_ADDRESSES", free_address())
    example = runpy.run_path(str(EXAMPLE))
    limit = Limit(name="metrics", limit=1, window="24h")

    with Client(addresses, deadline=60, on_error=example["on_error"]) as connected:
        assert [connected.check(key, limit=limit).allowed for _ in range(2)] == [True, False]
    assert b"\nringlimit_client_errors_total 0.0\n" in generate_latest()

    with example["client"] as cut_off:
        assert cut_off.check(key, limit=limit).allowed
    assert b"\nringlimit_client_errors_total 1.0\n" in generate_latest()
