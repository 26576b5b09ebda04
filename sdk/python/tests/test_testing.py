import os
import subprocess
import sys
from pathlib import Path

import pytest
from cluster import RULES
from limits.storage import storage_from_string

import ringlimit.limits
from ringlimit.testing import LocalNode

pytestmark = pytest.mark.usefixtures("namespace_from_code")


def test_rule_file_and_storage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RINGLIMIT_TOKEN_FILE", "missing")
    (tmp_path / "rules.yaml").write_text(RULES)
    with LocalNode(tmp_path / "rules.yaml") as node, ringlimit.Client(node.address, deadline=60) as client:
        assert client.check("k").remaining == 2
        assert storage_from_string(node.storage_uri, deadline=60).check()


def test_errors_name_their_cause() -> None:
    with pytest.raises(FileNotFoundError, match="RINGLIMIT_BIN"):
        LocalNode(binary="no-such-program")
    with pytest.raises(RuntimeError, match="algorithm"):
        LocalNode({"tiers": {"default": [{"name": "a", "algorithm": "guess", "limit": 1, "window": "1s"}]}})


def test_node_without_a_reference_runs_until_the_program_ends(tmp_path: Path) -> None:
    program = """
import gc, ringlimit, ringlimit.testing
address = ringlimit.testing.LocalNode().address
gc.collect()
limit = ringlimit.Limit(name="a", algorithm="fixed_window", limit=1, window="1h")
assert ringlimit.Client(address, deadline=60).check("k", limit=limit)
"""
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parent.parent / "src"), "TMPDIR": str(tmp_path)}
    subprocess.run([sys.executable, "-c", program], env=environment, check=True)
    assert not list(tmp_path.iterdir())
