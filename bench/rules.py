#!/usr/bin/env python3
"""Measure the CPU time that large rule sets cost real nodes. Needs Linux.

For each number of clients it starts a node from a rule file, restarts it from its data directory,
lets a second node join, and changes clients at the first node. The figures for a PUT exclude what
the nodes use when they are idle.
"""

import argparse
import http.client
import json
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any, NamedTuple, Self

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "sdk/python/src"))

from ringlimit._node_process import NodeProcess

SETTLE_SECONDS = 2  # for the work that follows a start or a change
PUT_SECONDS = 0.1  # between two PUTs


class Node(NodeProcess):
    """A node with a data directory."""

    def __init__(self, program: str, directory: Path, name: str, *flags: str) -> None:
        super().__init__(program, directory, name, ["--data-dir", str(directory / name), *flags])

    def __enter__(self) -> Self:
        super().__enter__()
        time.sleep(SETTLE_SECONDS)
        return self

    def cpu(self) -> float:
        """Return the seconds of CPU time that the process has used."""
        return time.clock_gettime((~self.process.pid << 3) | 2)  # as clock_getcpuclockid does

    def request(self, method: str, path: str, body: Any = None) -> http.client.HTTPResponse:
        """Send a request to the admin port."""
        connection = http.client.HTTPConnection(self.addresses["admin"], timeout=60)
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        connection.close()
        return response

    def etag(self, path: str) -> str | None:
        return self.request("GET", path).getheader("ETag")


def rules(limit: int) -> list[dict[str, Any]]:
    return [{"name": "all", "algorithm": "token_bucket", "limit": limit, "window": "1s"}]


class Usage(NamedTuple):
    cpu: float
    seconds: float


def cpu_during(nodes: list[Node], work: Callable[[], None]) -> list[Usage]:
    began = time.monotonic()
    before = [node.cpu() for node in nodes]
    work()
    time.sleep(SETTLE_SECONDS)
    return [Usage(node.cpu() - was, time.monotonic() - began) for node, was in zip(nodes, before, strict=True)]


def change(asked: Node, other: Node, puts: int, highest_limit: int | None) -> None:
    """Write clients at one node, and wait until the other node has them."""
    for i in range(puts):
        body = {"rules": rules(highest_limit + i + 1)} if highest_limit else {"tier": "pro"}
        if asked.request("PUT", f"/v1/clients/cust_{i}", body).status != 200:
            raise RuntimeError("a PUT failed")
        time.sleep(PUT_SECONDS)
    last = f"/v1/clients/cust_{puts - 1}"
    while other.etag(last) != asked.etag(last):
        time.sleep(PUT_SECONDS)


def measure(program: str, clients: int, own_rules: bool, puts: int) -> str:
    """Return one row of the table."""
    entries = {f"cust_{i}": {"rules": rules(i + 1)} if own_rules else {"tier": "pro"} for i in range(clients)}
    with tempfile.TemporaryDirectory() as name, ExitStack() as running:
        directory = Path(name)
        file = directory / "rules.json"
        file.write_text(json.dumps({"tiers": {"pro": rules(9)}, "clients": entries}, separators=(",", ":")))
        with Node(program, directory, "a", "--rules", str(file)) as first:
            start = first.cpu()
        asked = running.enter_context(Node(program, directory, "a", "--rules", str(file)))
        restart = asked.cpu()
        other = running.enter_context(Node(program, directory, "b", "--join", asked.addresses["gossip"]))
        join = other.cpu()

        idle = cpu_during([asked, other], lambda: time.sleep(puts * PUT_SECONDS))
        busy = cpu_during([asked, other], lambda: change(asked, other, puts, clients if own_rules else None))
        pairs = zip(idle, busy, strict=True)
        at_asked, at_other = ((b.cpu - i.cpu * b.seconds / i.seconds) / puts * 1000 for i, b in pairs)
    return f"| {clients:,} | {start:.2f} s | {restart:.2f} s | {join:.2f} s | {at_asked:.1f} ms | {at_other:.1f} ms |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the ringlimit program")
    parser.add_argument("--clients", type=int, nargs="+", default=[1_000, 10_000, 100_000])
    parser.add_argument("--own-rules", action="store_true", help="give each client a limit of its own, not a tier")
    parser.add_argument("--puts", type=int, default=50)
    args = parser.parse_args()
    print("| clients | start | restart | join | PUT, asked node | PUT, other node |")
    for clients in args.clients:
        print(measure(args.program, clients, args.own_rules, args.puts), flush=True)


if __name__ == "__main__":
    main()
