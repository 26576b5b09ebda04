"""Compares an operator's lookups with the decisions of a store's library."""

import json
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection
from typing import Any
from urllib.parse import quote


def ask_admin(admin: str, method: str, path: str, body: object) -> Any:
    with closing(HTTPConnection(admin, timeout=60)) as connection:
        connection.request(method, path, json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        answer = json.load(response)
    assert response.status < 300, answer
    return answer


def look_up(admin: str, name: str) -> Any:
    return ask_admin(admin, "POST", "/v1/lookup", {"search": name})


def assert_lookups_agree(admin: str, name: str, limit: int, is_allowed: Callable[[], bool], used: int = 0) -> None:
    """Send requests until two are denied, reset the client, and ban it. A lookup must predict each decision."""
    assert is_allowed()
    for sent in range(used + 1, limit + 2):
        found = look_up(admin, name)
        remaining = max(limit - sent, 0)
        assert [(shown["limit"], shown["remaining"]) for shown in found["limits"]] == [(limit, remaining)], found
        assert found["state"] == ("allowed" if remaining else "denied"), found
        assert is_allowed() == (remaining > 0)

    ask_admin(admin, "POST", "/v1/lookup/reset", {"subject": found["subject"]})
    assert is_allowed()
    assert [(shown["limit"], shown["used"]) for shown in look_up(admin, name)["limits"]] == [(limit, 1)]

    field = "ip" if found["subject"]["kind"] == "address" else "client"
    ask_admin(admin, "PUT", f"/v1/blocked/{field}={quote(name, safe='')}", {})
    assert look_up(admin, name)["state"] == "denied"
    assert not is_allowed(), name
