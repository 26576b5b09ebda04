"""The recipes in examples."""

import os
import runpy
import socket
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest
from cluster import free_address, wait_until
from starlette.testclient import TestClient

from ringlimit import Limit

pytestmark = pytest.mark.usefixtures("namespace_from_code")

PACKAGE = Path(__file__).parent.parent
ORIGIN = "https://app.example.com"


def assert_browser_can_read(denial: httpx.Response) -> None:
    assert denial.status_code == 429
    assert int(denial.headers["Retry-After"]) > 3000
    assert denial.headers["Access-Control-Allow-Origin"] == ORIGIN
    assert denial.headers["Access-Control-Expose-Headers"] == "Retry-After"


@pytest.mark.parametrize(
    ("module", "limit", "network"), [("django_rest", 20, "192.0.2"), ("django_site", 3, "198.51.100")]
)
def test_django_on_a_unix_socket(module: str, limit: int, network: str, addresses: list[str], tmp_path: Path) -> None:
    environment = os.environ | {
        "PYTHONPATH": f"{PACKAGE}/src:{PACKAGE}/examples",
        "RINGLIMIT_ADDRESSES": ",".join(addresses),
        "RINGLIMIT_TIMEOUT": "60",
    }
    command = [sys.executable, "-m", "gunicorn", "--preload", "--workers=3", "--bind=unix:s", f"{module}:application"]
    http = httpx.Client(transport=httpx.HTTPTransport(uds=str(tmp_path / "s")), timeout=60, trust_env=False)

    def is_listening() -> bool:
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(str(tmp_path / "s")) == 0

    def get(forwarded_for: str) -> httpx.Response:
        return http.get("http://localhost/", headers={"Origin": ORIGIN, "X-Forwarded-For": forwarded_for})

    with subprocess.Popen(command, cwd=tmp_path, env=environment) as server, http, ThreadPoolExecutor(6) as pool:
        try:
            wait_until(is_listening)
            responses = pool.map(get, [f"10.0.0.{number}, {network}.201" for number in range(40)])
            assert Counter(response.status_code for response in responses) == {200: limit, 429: 40 - limit}
            assert_browser_can_read(get(f"{network}.201"))
            assert get(f"{network}.202").headers.get_list("Access-Control-Allow-Origin") == [ORIGIN]
            assert get(f"{network}.202").status_code == 200
            bad_credentials = {"Authorization": "Basic", "X-Forwarded-For": f"{network}.203"}
            counted = http.get("http://localhost/", headers=bad_credentials).headers
            assert int(counted["X-RateLimit-Remaining"]) == int(counted["X-RateLimit-Limit"]) - 1
        finally:
            server.terminate()


def start_fastapi(addresses: list[str], monkeypatch: pytest.MonkeyPatch) -> TestClient:
    monkeypatch.setenv("RINGLIMIT_ADDRESSES", ",".join(addresses))
    monkeypatch.setenv("RINGLIMIT_TIMEOUT", "60")
    app = runpy.run_path(str(PACKAGE / "examples/fastapi_user.py"))["app"]
    return TestClient(app, headers={"Origin": ORIGIN, "Authorization": "Bearer token-of-alice"})


def test_fastapi_limits_each_user(addresses: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    with start_fastapi(addresses, monkeypatch) as http:
        assert [http.get("/orders").status_code for _ in range(3)] == [200, 200, 200]
        denial = http.get("/orders")
        assert_browser_can_read(denial)
        assert "RateLimit" not in denial.headers  # the limit per address still has room
        assert http.get("/orders", headers={"Authorization": "Bearer token-of-bob"}).status_code == 200
        assert http.get("/orders", headers={"Authorization": "Bearer guess"}).status_code == 401


def test_fastapi_limits_bad_tokens(addresses: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RINGLIMIT_ADDRESSES", ",".join(addresses))
    monkeypatch.setenv("RINGLIMIT_TIMEOUT", "60")
    example = runpy.run_path(str(PACKAGE / "examples/fastapi_user.py"))
    small = Limit(name="few-per-address", algorithm="sliding_window_log", limit=5, window="1h")
    example["rate_limit"].__globals__["PER_ADDRESS"] = small
    headers = {"Origin": ORIGIN, "Authorization": "Bearer revoked"}
    for address in ["203.0.113.201", "203.0.113.202"]:
        with TestClient(example["app"], headers=headers, client=(address, 1234)) as http:
            assert [http.get("/orders").status_code for _ in range(5)] == [401] * 5
            assert_browser_can_read(http.get("/orders"))


def test_fastapi_without_a_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    with start_fastapi([free_address()], monkeypatch) as http:
        assert http.get("/orders").status_code == 503
