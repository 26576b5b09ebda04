"""A private node for an application's tests. It needs the ringlimit program, but no cluster."""

import atexit
import json
import os
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Self

__all__ = ["LocalNode"]

_ANY_PORT = "127.0.0.1:0"
_START_SECONDS = 60


class LocalNode:
    """A real node on free loopback ports. It runs until stop, the end of a with block, or the end of the program."""

    def __init__(
        self, rules: str | os.PathLike[str] | Mapping[str, object] | None = None, *, binary: str | None = None
    ) -> None:
        """Start the node, and wait until it decides checks.

        Args:
            rules: The path of a rule file, or its content as a dictionary. Storages and throttles need no rules.
            binary: The ringlimit program. The default is $RINGLIMIT_BIN, or else ringlimit on the PATH.
        """
        name = binary or os.environ.get("RINGLIMIT_BIN") or "ringlimit"
        program = shutil.which(name)
        if not program:
            raise FileNotFoundError(f"cannot find the program {name}; put ringlimit on the PATH or set RINGLIMIT_BIN")
        self._program = os.path.abspath(program)
        self._rules = None if rules is None else _rule_text(rules)
        self._address = _ANY_PORT
        self._start()

    @property
    def address(self) -> str:
        """The HTTP address, for a Client or an AsyncClient."""
        return self._address

    @property
    def storage_uri(self) -> str:
        """The URI for limits, Flask-Limiter and slowapi."""
        return f"ringlimit://{self._address}"

    def reset(self) -> None:
        """Forget all usage by starting a new node at the same address. It also works after stop."""
        self.stop()
        self._start()

    def stop(self) -> None:
        """End the node. Its clients then see a cluster that is down."""
        atexit.unregister(self._end)
        self._end()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.stop()

    def _start(self) -> None:
        directory = Path(tempfile.mkdtemp(prefix="ringlimit-"))
        log = directory / "log"
        # The application's own variables must not make the node join a real cluster.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("RINGLIMIT_")}
        with log.open("w") as log_file:
            command = self._command(directory)
            process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log_file, env=environment)
        self._end = partial(_end, process, directory, os.getpid())
        atexit.register(self._end)
        report = _first_line(process)
        if b'"http"' not in report:
            cause = report.decode() + log.read_text()
            self.stop()
            raise RuntimeError(f"the node did not start: {cause.strip()}")
        self._address = json.loads(report)["http"]

    def _command(self, directory: Path) -> list[str]:
        command = [self._program, "serve", "--output=json", "--name=test", "--deadline=10s", f"--http={self._address}"]
        command += [f"--{port}={_ANY_PORT}" for port in ("grpc", "peer", "gossip", "admin")]
        if self._rules is not None:
            path = directory / "rules.yaml"
            path.write_text(self._rules, encoding="utf-8")
            command.append(f"--rules={path}")
        return command


def _rule_text(rules: str | os.PathLike[str] | Mapping[str, object]) -> str:
    if isinstance(rules, Mapping):
        return json.dumps(dict(rules), ensure_ascii=False)
    return Path(rules).read_text(encoding="utf-8")


def _first_line(process: "subprocess.Popen[bytes]") -> bytes:
    assert process.stdout
    timer = threading.Timer(_START_SECONDS, process.kill)
    timer.start()
    try:
        return process.stdout.readline()
    finally:
        timer.cancel()


def _end(process: "subprocess.Popen[bytes]", directory: Path, parent: int) -> None:
    if os.getpid() != parent:  # a forked worker is exiting, and the tests still need the node
        return
    with process:
        process.kill()
    shutil.rmtree(directory, ignore_errors=True)  # stop may be called twice
