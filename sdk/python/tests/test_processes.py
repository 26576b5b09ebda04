"""Servers and task queues that fork, or that patch the standard library."""

import asyncio
import os
import pickle
import ssl
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest
from cluster import run_cluster, wait_until

from ringlimit import AsyncClient, DeadlineError, Decision, DeniedError, InputError, NodeError

TESTS = Path(__file__).parent
ENVIRONMENT = {**os.environ, "PYTHONPATH": f"{TESTS.parent / 'src'}:{TESTS}"}

# As uWSGI does, fork without running Python's hooks. A new interpreter has no threads that could hold its lock.
FORKING_PROGRAM = """
import ctypes, os, sys
from ringlimit import Client, Limit

client = Client(sys.argv[1], deadline=20)
client.peek("startup")
[[inherited]] = client._transport._idle.values()
children = []
for size in range(1000, 1004):
    if child := ctypes.PyDLL(None).fork():
        children.append(child)
        continue
    limit = Limit(name=f"plan{size}", algorithm="fixed_window", limit=size, window="1h")
    if size % 2:
        sizes = {client.peek("user", limit=limit).limit for _ in range(30)}
    else:
        sizes = {client.usage("user", limit=limit).limits[0].limit for _ in range(30)}
    shares_socket = inherited in [connection for idle in client._transport._idle.values() for connection in idle]
    os._exit(sizes != {size} or shares_socket)
assert [os.waitpid(child, 0)[1] for child in children] == [0] * 4
assert client.peek("startup").error is None
"""

UNIX_APPLICATION = """
import os
from apps import flask_app
from ringlimit import Client, Identity

client = Client(os.environ["NODES"], deadline=60)
client.peek("startup")
app = flask_app(client, identity=Identity(trusted_proxies=["unix"]))
"""


def run_python(*arguments: str) -> None:
    result = subprocess.run([sys.executable, *arguments], env=ENVIRONMENT, capture_output=True, text=True, timeout=60)
    assert result.returncode == 0, result.stderr


def test_workers_get_their_own_answers_after_a_fork_without_hooks(addresses: list[str]) -> None:
    run_python("-c", FORKING_PROGRAM, addresses[0])


def test_async_client_notices_a_fork_without_hooks(addresses: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    async def run() -> None:
        async with AsyncClient(addresses, deadline=60) as client:
            await client.peek("startup")
            inherited = client._state()
            monkeypatch.setattr(os, "getpid", lambda: -1)
            assert await client.peek("startup")
            assert client._state() is not inherited

    asyncio.run(run())


def test_green_threads(tmp_path: Path) -> None:
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout node.key -out node.pem"
        " -subj /CN=node -addext subjectAltName=IP:127.0.0.1"
    )
    subprocess.run(command.split(), cwd=tmp_path, check=True, capture_output=True)
    certificate = str(tmp_path / "node.pem")

    def run(library: str, secure: bool) -> None:
        directory = tmp_path / f"{library}-{secure}"
        directory.mkdir()
        flags = [f"--tls-cert={certificate}", f"--tls-key={tmp_path}/node.key"] if secure else []
        tls = ssl.create_default_context(cafile=certificate) if secure else None
        with run_cluster(directory, size=1, flags=flags, tls=tls) as [node]:
            arguments = [library, node.address, str(node.process.pid), *([certificate] if secure else [])]
            run_python(str(TESTS / "green_program.py"), *arguments)

    with ThreadPoolExecutor(4) as pool:  # the programs mostly wait
        runs = [pool.submit(run, library, secure) for library in ("gevent", "eventlet") for secure in (False, True)]
    for finished in runs:
        finished.result()


@pytest.mark.parametrize(
    ("visitor", "flags"), [("192.0.2.1", ["--preload"]), ("192.0.2.2", ["--worker-class=gevent_pywsgi"])]
)
def test_gunicorn_on_a_unix_socket(addresses: list[str], tmp_path: Path, visitor: str, flags: list[str]) -> None:
    (tmp_path / "site_on_socket.py").write_text(UNIX_APPLICATION)
    command = [sys.executable, "-m", "gunicorn", "--bind=unix:app.sock", "--workers=2", "--no-control-socket", *flags]
    environment = {**ENVIRONMENT, "NODES": ",".join(addresses)}
    # The socket's file exists a moment before gunicorn listens.
    transport = httpx.HTTPTransport(uds=str(tmp_path / "app.sock"), retries=5)
    with (
        subprocess.Popen([*command, "site_on_socket:app"], cwd=tmp_path, env=environment) as server,
        httpx.Client(transport=transport, headers={"X-Forwarded-For": visitor}, timeout=60) as http,
    ):
        try:
            wait_until((tmp_path / "app.sock").exists)
            statuses = [http.get("http://app.test/hello").status_code for _ in range(4)]
        finally:
            http.close()
            server.terminate()
    assert statuses == [200, 200, 200, 429]


@pytest.mark.parametrize(
    "error",
    [DeniedError(Decision(False, reason="in_use")), InputError("bad", "key"), NodeError("no", 401), DeadlineError()],
)
def test_errors_survive_a_task_queue(error: Exception) -> None:
    unpickled = pickle.loads(pickle.dumps(error))
    assert (str(unpickled), vars(unpickled)) == (str(error), vars(error))
    from_json = type(error)(*map(str, error.args))  # as Celery rebuilds it
    assert str(error.args[0]) in str(from_json)
    if isinstance(from_json, DeniedError):
        assert not from_json.decision.allowed
