from pathlib import Path

import pytest
from cluster import RULES
from limits.storage import storage_from_string

import ringlimit.limits
from ringlimit.testing import LocalNode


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
