"""Runs a node for browser_test.py."""

import contextlib
import json
import pathlib
import socket
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Iterator

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def free_addresses(names: list[str]) -> dict[str, str]:
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in names]
        return {name: f"127.0.0.1:{s.getsockname()[1]}" for name, s in zip(names, sockets)}


def send(method: str, url: str, body: object = None, token: str = "") -> tuple[int, str]:
    """Returns the status and the body of the response."""
    headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
    data = None if body is None else json.dumps(body).encode()
    try:
        with DIRECT.open(urllib.request.Request(url, data, headers, method=method)) as response:
            return response.status, response.read().decode(errors="replace")
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


class Node:
    def __init__(self, folder: pathlib.Path) -> None:
        self.addresses = free_addresses(["http", "grpc", "peer", "gossip", "admin"])
        self.http = "http://" + self.addresses["http"]
        self.admin = "http://" + self.addresses["admin"]
        self.log = folder / "node.log"

    def wait_until_serving(self) -> None:
        for _ in range(600):
            with contextlib.suppress(OSError), DIRECT.open(f"{self.http}/readyz?serving"):
                return
            time.sleep(0.1)
        raise TimeoutError(self.log.read_text())

    def allows(self, key: str, **fields: object) -> bool:
        """Makes a real check."""
        status, body = send("POST", f"{self.http}/v1/check", {"key": key} | fields)
        assert status in (200, 403, 429), body
        return bool(json.loads(body)["allowed"])


@contextlib.contextmanager
def running_node(program: str, folder: pathlib.Path, files: dict[str, str], *flags: str) -> Iterator[Node]:
    """Starts a node. files has the content of each file that a flag names, by the name of the flag."""
    folder.mkdir()
    node = Node(folder)
    command = [program, "serve", "--deadline=5s", *flags, *(f"--{name}={address}" for name, address in node.addresses.items())]
    for flag, content in files.items():
        (folder / flag).write_text(content)
        command.append(f"--{flag}={folder / flag}")
    with node.log.open("w") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            node.wait_until_serving()
            yield node
        finally:
            process.kill()
