"""Runs a node for the browser tests."""

import contextlib
import json
import pathlib
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "sdk/python/src"))

from ringlimit._node_process import NodeProcess as NodeProcess

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))

READ, SUPPORT, FULL = "the-token-that-reads", "the-token-that-helps", "the-token-that-rules"
TOKENS = f"{READ} read rita\n{SUPPORT} support sam\n{FULL}\n"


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
    def __init__(self, process: NodeProcess) -> None:
        self.http = "http://" + process.addresses["http"]
        self.admin = "http://" + process.addresses["admin"]
        self.log = process.log
        self.process = process

    def allows(self, key: str, **fields: object) -> bool:
        """Makes a real check."""
        status, body = send("POST", f"{self.http}/v1/check", {"key": key} | fields)
        assert status in (200, 403, 429), body
        return bool(json.loads(body)["allowed"])

    def ban(self, entry: str) -> None:
        """Bans as a colleague would. The node must have the TOKENS."""
        status, body = send("PUT", f"{self.admin}/v1/blocked/?name={urllib.parse.quote(entry)}", {}, FULL)
        assert status < 300, body


@contextlib.contextmanager
def running_node(program: str, folder: pathlib.Path, files: dict[str, str], *flags: str) -> Iterator[Node]:
    """Starts a node. files has the content of each file that a flag names, by the name of the flag."""
    folder.mkdir()
    with NodeProcess(program, folder, folder.name, ["--deadline=5s", *flags], files=files) as process:
        process.wait_until_serving()
        yield Node(process)
