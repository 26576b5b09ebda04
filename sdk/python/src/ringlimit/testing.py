"""A private node for an application's tests. It needs the ringlimit program, but no cluster."""

import atexit
import json
import os
import shutil
import tempfile
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Self

from ._namespace import note_private_node
from ._node_process import ANY_PORT, NodeProcess

__all__ = ["LocalNode"]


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
        self._address = ANY_PORT
        self._start()

    @property
    def address(self) -> str:
        """The HTTP address, for a Client or an AsyncClient. In this process, they need no namespace."""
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
        files = {} if self._rules is None else {"rules": self._rules}
        addresses = {"http": self._address}
        node = NodeProcess(self._program, directory, "test", ["--deadline=10s"], files=files, addresses=addresses)
        self._end = partial(_end, node, directory, os.getpid())
        atexit.register(self._end)
        try:
            node.start()
            node.wait_until_started()
        except BaseException:
            self.stop()
            raise
        self._address = node.addresses["http"]
        note_private_node(self._address)


def _rule_text(rules: str | os.PathLike[str] | Mapping[str, object]) -> str:
    if isinstance(rules, Mapping):
        return json.dumps(dict(rules), ensure_ascii=False)
    return Path(rules).read_text(encoding="utf-8")


def _end(node: NodeProcess, directory: Path, parent: int) -> None:
    if os.getpid() != parent:  # a forked worker is exiting, and the tests still need the node
        return
    node.kill()
    shutil.rmtree(directory, ignore_errors=True)  # stop may be called twice
