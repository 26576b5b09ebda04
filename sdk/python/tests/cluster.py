"""Real ringlimit nodes and a real Redis, on loopback ports."""

import os
import random
import socket
import ssl
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

RULES = """
tiers:
  default:
    - {name: hourly, algorithm: sliding_window_log, limit: 3, window: 1h}
    - {name: load, route_pattern: GET /load, algorithm: sliding_window_log, limit: 50, window: 1h}
    - {name: cancel, route_pattern: "GET /jobs%3Acancel", algorithm: sliding_window_log, limit: 50, window: 1h}
    - {name: mounted, route_pattern: GET /apples, algorithm: sliding_window_log, limit: 50, window: 1h}
    - {name: single, route_pattern: GET /single, algorithm: concurrency, limit: 1}
    - {name: tokens, route_pattern: GET /tokens, algorithm: sliding_window_log, limit: 100, window: 1h, estimate: 30}
    - {name: paced, route_pattern: GET /paced, algorithm: leaky_bucket, limit: 10, window: 1s, burst: 5}
    - {name: bucket, route_pattern: GET /bucket, algorithm: token_bucket, limit: 1, window: 1h, burst: 2}
    - {name: fixed, route_pattern: GET /fixed, algorithm: fixed_window, limit: 2, window: 1h, starts: first_request}
    - {name: several, route_pattern: GET /several, algorithm: sliding_window_log, limit: 2, window: 1h}
    - {name: daily, route_pattern: GET /several, algorithm: sliding_window_log, limit: 2, window: 24h}
    - {name: strict, route_pattern: GET /strict, algorithm: sliding_window_log, limit: 1, window: 1h, block_for: 2h}
    - {name: shared, by: [account], algorithm: sliding_window_log, limit: 2, window: 1h}
  pro:
    - {name: pro, algorithm: sliding_window_log, limit: 1000, window: 1h}
blocked:
  - {client: banned}
  - {route: GET /closed}
  - {ip: "2001:db8:bad::5/128"}
exempt:
  - {route: GET /open}
"""

# The ports lie above Linux's ephemeral range, so that no outgoing connection takes the port of a restarting node.
# Two test runs at the same time must set TEST_PORT_SET to 0 and 1, so that they use different ports.
_ports = iter(random.sample(range(61000 + int(os.environ.get("TEST_PORT_SET", 0)), 65536, 2), 2000))


def free_address() -> str:
    for port in _ports:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) != 0:
                return f"127.0.0.1:{port}"
    raise RuntimeError("no port is free")


def wait_until(condition: Callable[[], object]) -> None:
    """Wait until the condition is true and raises no OSError."""
    for _ in range(3000):
        try:
            if condition():
                return
        except OSError:
            pass
        time.sleep(0.02)
    raise TimeoutError(f"{condition} did not become true")


class Node:
    def __init__(self, directory: Path, name: str, flags: Sequence[str]) -> None:
        self.address = free_address()
        self.gossip = free_address()
        self.admin = free_address()
        self._log = directory / f"{name}.log"
        rules = directory / "rules.yaml"
        rules.write_text(RULES)
        self.command = [
            os.environ["RINGLIMIT_BIN"],
            "serve",
            f"--name={name}",
            f"--rules={rules}",
            f"--http={self.address}",
            f"--gossip={self.gossip}",
            f"--grpc={free_address()}",
            f"--peer={free_address()}",
            f"--admin={self.admin}",
            "--deadline=50s",
            "--shutdown-delay=1s",
            *flags,
        ]

    def start(self) -> None:
        environment = {name: value for name, value in os.environ.items() if not name.startswith("RINGLIMIT_")}
        environment["GOMAXPROCS"] = "1"  # saves CPU time
        with self._log.open("a") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, env=environment)

    def wait_until_serving(self, tls: ssl.SSLContext | None = None) -> None:
        url = f"{'https' if tls else 'http'}://{self.address}/readyz?serving"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))

        def is_serving() -> bool:
            assert self.process.poll() is None, self._log.read_text()
            with opener.open(url, timeout=30):
                return True

        wait_until(is_serving)

    def restart(self) -> None:
        self.process.terminate()
        assert self.process.wait() == 0, self._log.read_text()
        self.start()
        self.wait_until_serving()


@contextmanager
def run_cluster(
    directory: Path, size: int = 3, flags: Sequence[str] = (), tls: ssl.SSLContext | None = None
) -> Iterator[list[Node]]:
    nodes = [Node(directory, f"node{number}", [f"--expect={size}", *flags]) for number in range(size)]
    for node in nodes:
        node.command += [f"--join={other.gossip}" for other in nodes if other is not node]
        node.start()
    try:
        for node in nodes:
            node.wait_until_serving(tls)
        yield nodes
    finally:
        for node in nodes:
            node.process.kill()
            node.process.wait()


@contextmanager
def run_server(command: Sequence[str], address: str, environment: dict[str, str] | None = None) -> Iterator[None]:
    host, port = address.split(":")

    def is_listening() -> bool:
        assert process.poll() is None, f"{command[0]} has exited"
        with socket.create_connection((host, int(port))):
            return True

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, env=environment) as process:
        try:
            wait_until(is_listening)
            yield
        finally:
            process.terminate()  # not kill, so that Gunicorn stops its worker


@contextmanager
def run_redis(directory: Path) -> Iterator[str]:
    address = free_address()
    host, port = address.split(":")
    with run_server(["redis-server", "--bind", host, "--port", port, "--save", "", "--dir", str(directory)], address):
        yield f"redis://{address}"
