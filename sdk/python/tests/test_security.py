"""TLS, client certificates and tokens."""

import asyncio
import ssl
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import flask_limiter
import pytest
from blocking import Blocking, Connect
from cluster import run_cluster
from flask import Flask
from limits.storage import storage_from_string

import ringlimit.limits

TOKEN = "0123456789abcdef"


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("security")
    (directory / "tokens").write_text(TOKEN)
    for name in ("node", "caller", "stranger"):
        command = (
            f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}.key -out {name}.pem"
            f" -subj /CN={name} -addext subjectAltName=IP:127.0.0.1"
        )
        subprocess.run(command.split(), cwd=directory, check=True, capture_output=True)
    return directory


def context(files: Path, certificate: str | None = None) -> ssl.SSLContext:
    tls = ssl.create_default_context(cafile=files / "node.pem")
    if certificate:
        tls.load_cert_chain(files / f"{certificate}.pem", files / f"{certificate}.key")
    return tls


@pytest.fixture(scope="module")
def address(files: Path) -> Iterator[str]:
    """A node that needs either a token or a client certificate."""
    flags = [
        f"--tls-cert={files}/node.pem",
        f"--tls-key={files}/node.key",
        f"--client-ca={files}/caller.pem",
        f"--token-file={files}/tokens",
    ]
    with run_cluster(files, size=1, flags=flags, tls=context(files)) as [node]:
        yield node.address


def test_token(connect: Connect, files: Path, address: str, key: str) -> None:
    client = connect([address], tls=context(files), token=TOKEN)
    assert [client.check(key).remaining for _ in range(2)] == [2, 1]
    with ThreadPoolExecutor(200) as pool:  # the batches span many TLS records
        decisions = pool.map(lambda _: client.check(key, tier="pro", route="GET /" + "x" * 8000), range(400))
        assert all(decisions)


def test_without_credentials(connect: Connect, files: Path, address: str) -> None:
    error = connect([address], tls=context(files)).check("k").error
    assert isinstance(error, ringlimit.NodeError)
    assert error.status == 401


def test_untrusted_node(connect: Connect, address: str) -> None:
    error = connect([address], tls=ssl.create_default_context(), token=TOKEN).check("k").error
    assert "certificate" in str(error)


def test_client_certificate(connect: Connect, files: Path, address: str, key: str) -> None:
    client = connect([address], tls=context(files, "caller"))
    assert [client.check(key).remaining for _ in range(2)] == [2, 1]
    assert connect([address], tls=context(files, "stranger")).check(key).error
    assert client.check(key).remaining == 0


def test_storage_options_of_flask_limiter(files: Path, address: str, key: str) -> None:
    options: dict[str, Any] = {"tls": context(files), "token": TOKEN, "deadline": 60}
    app = Flask(__name__)
    app.add_url_rule("/", view_func=lambda: "hello")
    flask_limiter.Limiter(
        lambda: key, app=app, storage_uri=f"ringlimit://{address}", storage_options=options, default_limits=["1/hour"]
    )
    assert [app.test_client().get("/").status_code for _ in range(2)] == [200, 429]


def test_options_of_the_async_storage(files: Path, address: str, loop: asyncio.AbstractEventLoop) -> None:
    options: dict[str, Any] = {"tls": context(files), "token": TOKEN, "deadline": 60}
    assert Blocking(storage_from_string(f"async+ringlimit://{address}", **options), loop).check()


def test_settings_in_the_uri(files: Path, address: str) -> None:
    query = f"deadline=60&ssl_ca_certs={files}/node.pem"
    certificate = f"ssl_certfile={files}/caller.pem&ssl_keyfile={files}/caller.key"
    assert storage_from_string(f"ringlimits://:{TOKEN}@{address}?{query}").check()
    assert storage_from_string(f"ringlimits://{address}?{query}&{certificate}").check()
    with pytest.raises(ringlimit.NodeError, match="401"):
        ringlimit.limits.RinglimitStorage(f"ringlimits://:stale@{address}?{query}").incr("k", 1)
