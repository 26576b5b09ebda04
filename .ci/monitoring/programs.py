"""The servers and services that Prometheus scrapes, and their traffic."""

import http.client
import itertools
import os
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
TOKEN = "the-right-token-of-this-test"
SERVERS = "127.0.1.1,127.0.1.2,127.0.1.3"


def get(address: str, path: str, headers: dict[str, str] | None = None) -> tuple[int, bytes]:
    """Return the status and the body. The status is 0 if nothing answers."""
    connection = http.client.HTTPConnection(address, timeout=10)
    try:
        connection.request("GET", path, headers=headers or {})
        response = connection.getresponse()
        return response.status, response.read()
    except (OSError, http.client.HTTPException):
        return 0, b""
    finally:
        connection.close()


def wait_until(condition: Callable[[], bool], describe: Callable[[], str]) -> None:
    end = time.monotonic() + 60
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(describe())
        time.sleep(0.25)


@dataclass
class Program:
    """A process that can be restarted. Its address has /metrics."""

    address: str
    command: list[str]
    variables: dict[str, str] = field(default_factory=dict)
    probe: tuple[str, str] | None = None  # the address and path that say whether it is ready

    def start(self, **variables: str) -> None:
        with open(f"{self.address}.log", "a") as log:
            environment = os.environ | self.variables | variables
            self.process = subprocess.Popen(self.command, env=environment, stdout=log, stderr=log)

    def wait_until_ready(self) -> None:
        address, path = self.probe or (self.address, "/metrics")
        wait_until(lambda: get(address, path)[0] == 200, lambda: f"{self.address} is not ready")

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(60)

    def restart(self, **variables: str) -> None:
        self.stop()
        self.start(**variables)


def node_variables(host: str, members: str) -> dict[str, str]:
    return {
        "RINGLIMIT_NAME": host,
        "RINGLIMIT_JOIN": members,
        "RINGLIMIT_EXPECT": "3",
        "RINGLIMIT_PEER": f"{host}:7702",
        "RINGLIMIT_GOSSIP": f"{host}:7703",
        "RINGLIMIT_SECRET": "q7Vx0mK2zR9pLw4TnB8cYh3sJd6FgE1u",
        "RINGLIMIT_DEADLINE": "500ms",
    }


def server(host: str) -> Program:
    ports = [f"--http={host}:7700", f"--grpc={host}:7701", f"--admin={host}:7704"]
    command = ["./ringlimit", "serve", f"--rules={REPOSITORY}/examples/rules.yaml", "--token-file=tokens", *ports]
    return Program(f"{host}:7704", command, node_variables(host, SERVERS), (f"{host}:7700", "/readyz"))


def go_service(host: str, variables: dict[str, str]) -> Program:
    address = f"{host}:8080"
    return Program(address, ["./service", address], variables, (address, "/readyz"))


def jobs() -> dict[str, list[Program]]:
    """Return the servers, a service with embedded nodes, a service with RINGLIMIT_SERVERS, and a Node.js service."""
    Path("tokens").touch(0o600)
    Path("tokens").write_text(TOKEN)
    embedded = ["127.0.2.1", "127.0.2.2", "127.0.2.3"]
    remote = {"RINGLIMIT_SERVERS": SERVERS, "RINGLIMIT_SERVERS_TOKEN": TOKEN, "RINGLIMIT_NAMESPACE": "shop"}
    example = ["node", f"{REPOSITORY}/sdk/node/examples/metrics.mjs"]
    return {
        "ringlimit": [server(host) for host in SERVERS.split(",")],
        "search": [go_service(host, node_variables(host, ",".join(embedded))) for host in embedded],
        "shop": [go_service(host, remote) for host in ["127.0.3.1", "127.0.3.2"]],
        "web": [Program("127.0.0.1:3000", example, {"RINGLIMIT_ADDRESSES": SERVERS, "RINGLIMIT_TOKEN": TOKEN})],
    }


class Traffic:
    """Sends requests to one instance. Hold the lock to pause the background requests."""

    def __init__(self, instance: Program) -> None:
        self.lock = threading.Lock()
        self._address = instance.address
        self._numbers = itertools.count()
        threading.Thread(target=self._run, daemon=True).start()

    def send(self, count: int) -> None:
        """Send requests that are within their limits."""
        for number in itertools.islice(self._numbers, count):
            get(self._address, "/", {"X-Forwarded-For": f"198.18.{number // 250 % 250}.{number % 250}"})

    def _run(self) -> None:
        # One client is over a limit and a dry run, but too rarely for RinglimitRuleRefusesMuch.
        for path in itertools.cycle(["/login", "/trial"]):
            for _ in range(50):
                with self.lock:
                    self.send(1)
                time.sleep(0.05)
            with self.lock:
                get(self._address, path, {"X-Forwarded-For": "198.19.0.1"})
