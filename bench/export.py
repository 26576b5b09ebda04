#!/usr/bin/env python3
"""Measure `ringlimit usage --all` on three real nodes. Needs Linux.

It gives each client one counter, and exports all of them as CSV while it sends checks to every node. Extra
memory is a node's highest resident size during the export, less its size before. The export can reuse memory
that loading has left behind, so the script also shows the most that a heap grew between two garbage collections.
"""

import argparse
import http.client
import json
import os
import re
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from itertools import pairwise
from pathlib import Path
from typing import Any

from rules import SETTLE_SECONDS, Node

BATCH = 1000
CHECK_PAUSE_SECONDS = 0.002
RULES = """
tiers:
  default:
    - {name: monthly, algorithm: fixed_window, limit: 1000000, window: month%s}
"""


def post(connection: http.client.HTTPConnection, path: str, body: str) -> Any:
    connection.request("POST", path, body, {"Content-Type": "application/json"})
    return json.load(connection.getresponse())


def load(node: Node, batches: range) -> None:
    """Charge the clients of the batches, and repeat a batch until its owners have counted all of it."""
    connection = http.client.HTTPConnection(node.addresses["http"])
    for batch in batches:
        checks = ",".join(f'{{"key":"customer-{i:08}"}}' for i in range(batch * BATCH, (batch + 1) * BATCH))
        body = f'{{"checks":[{checks}]}}'
        while any(verdict["source"] == "fallback" for verdict in post(connection, "/v1/checks", body)["verdicts"]):
            pass


def keep_checking(node: Node, stop: threading.Event) -> list[tuple[float, str]]:
    """Return the seconds and the source of each check."""
    connection = http.client.HTTPConnection(node.addresses["http"])
    checks: list[tuple[float, str]] = []
    while not stop.wait(CHECK_PAUSE_SECONDS):
        began = time.monotonic()
        source = post(connection, "/v1/check", f'{{"key":"customer-{len(checks):08}"}}')["source"]
        checks.append((time.monotonic() - began, source))
    return checks


def mebibytes(node: Node, field: str) -> float:
    found = re.search(rf"{field}:\s+(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())
    assert found is not None
    return int(found[1]) / 1024


def collections(log: Path) -> list[tuple[int, int]]:
    """Return the MiB of the heap before and after each garbage collection in a node's log."""
    return [(int(before), int(after)) for before, after in re.findall(r"\d+->(\d+)->(\d+) MB", log.read_text())]


def measure(program: str, nodes: list[Node], counters: int, directory: Path) -> None:
    output = directory / "usage.csv"
    earlier = {log: len(collections(log)) for log in sorted(directory.glob("*.log"))}
    for node in nodes:
        Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # resets the highest resident size
    before = [mebibytes(node, "VmRSS") for node in nodes]
    stop = threading.Event()
    with ThreadPoolExecutor(len(nodes)) as pool, output.open("wb") as file:
        checkers = [pool.submit(keep_checking, node, stop) for node in nodes]
        began = time.monotonic()
        try:
            command = [program, "usage", "--all", "--output", "csv", "--admin", nodes[0].addresses["admin"]]
            subprocess.run(command, stdout=file, env={}, check=True)
        finally:
            seconds = time.monotonic() - began
            stop.set()
    extra = [mebibytes(node, "VmHWM") - size for node, size in zip(nodes, before, strict=True)]
    checks = [check for checker in checkers for check in checker.result()]
    clients = [line.split(",")[2] for line in output.read_text().splitlines()[1:]]
    if not len(clients) == len(set(clients)) == counters:
        raise RuntimeError(f"{len(clients)} rows have {len(set(clients))} of {counters} clients")
    print(f"{counters} counters in {seconds:.2f} s")
    print("MiB before:", *(f"{size:.0f}" for size in before), "extra:", *(f"{size:.1f}" for size in extra))
    growths = [[b[0] - a[1] for a, b in pairwise(collections(log)[n:])] for log, n in earlier.items()]
    print("MiB of heap growth:", *(max(growth, default="-") for growth in growths))
    fallbacks = sum(source == "fallback" for _, source in checks)
    print(f"{len(checks)} checks, {fallbacks} fallbacks, the slowest took {max(checks)[0] * 1000:.0f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the ringlimit binary")
    parser.add_argument("--counters", type=int, default=1_000_000, help="a multiple of 1,000")
    parser.add_argument("--block-for", action="store_true", help="give the rule block_for, which takes a second pass")
    args = parser.parse_args()
    os.environ["GODEBUG"] = "gctrace=1"
    with tempfile.TemporaryDirectory() as name, ExitStack() as running:
        directory = Path(name)
        rules = directory / "rules.yaml"
        rules.write_text(RULES % (", block_for: 1h" if args.block_for else ""))
        nodes: list[Node] = []
        for node_name in "abc":
            join = ["--join", nodes[0].addresses["gossip"]] if nodes else []
            nodes.append(running.enter_context(Node(args.program, directory, node_name, "--rules", str(rules), *join)))
        with ThreadPoolExecutor(len(nodes)) as pool:
            shares = [range(i, args.counters // BATCH, len(nodes)) for i in range(len(nodes))]
            list(pool.map(load, nodes, shares))
        time.sleep(SETTLE_SECONDS)
        measure(args.program, nodes, args.counters, directory)


if __name__ == "__main__":
    main()
