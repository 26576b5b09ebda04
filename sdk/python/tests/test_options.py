"""Options that arrive as strings."""

from datetime import timedelta
from typing import Any

import pytest
from apps import flask_app
from blocking import Connect
from cluster import free_address

from ringlimit import Client, Identity
from ringlimit._identity import HttpRequest


@pytest.mark.parametrize("allowed", [True, False])
def test_fail_open_means_what_it_says(connect: Connect, allowed: bool) -> None:
    values = ["true", "True", " YES\n", "on", "1", 1] if allowed else ["false", "False", "no", "off", "0", 0, "", None]
    for value in values:
        assert connect([free_address()], fail_open=value).check("alice").allowed is allowed, value


@pytest.mark.parametrize("deadline", [0.25, "0.25", " .25 ", "0.25s", "250ms", timedelta(milliseconds=250)])
def test_deadline(deadline: Any) -> None:
    assert Client("node", deadline=deadline)._timeout == 0.25


def test_addresses_token_and_tls() -> None:
    (node,) = Client(" node:1, ", token="secret\n", tls="true")._nodes.order
    assert node.tls
    assert b"Bearer secret\r\n\r\n" in node.probe
    assert not Client("node", tls="false")._nodes.order[0].tls


@pytest.mark.parametrize(
    ("name", "value"),
    [
        *[("fail_open", value) for value in ("maybe", "None", 2, ["true"], b"false")],
        *[("deadline", value) for value in ("", "soon", "0", "-1", "1,5", "nan", "inf", True, None)],
        *[("addresses", value) for value in (None, "", [("node", 7700)])],
        ("tls", "/etc/ca.pem"),
        ("token", b"secret"),
        ("on_error", "app.report"),
    ],
)
def test_an_unclear_option_is_refused_by_name(name: str, value: object) -> None:
    options: dict[str, Any] = {"addresses": "node", name: value}
    with pytest.raises((ValueError, TypeError), match=name) as caught:
        Client(**options)
    assert "secret" not in str(caught.value)


def test_identity() -> None:
    identity = Identity(
        key="header:X-User, ip", trusted_proxies="unix, 10.0.0.0/8", address_limit="false", ipv6_prefix="48"
    )
    headers = {"x-user": ["alice"], "x-forwarded-for": ["2001:db8:1:2::3, 10.0.0.1"]}
    key, fields = identity.read(HttpRequest("GET", "/", "", headers))
    assert (key, fields["ip"], fields["claimed"]) == ("alice", "2001:db8:1::", False)


def test_middleware(client: Client, key: str) -> None:
    with flask_app(client, hold_ttl="2m").test_client().get("/tokens", headers={"X-API-Key": key}) as response:
        assert response.status_code == 200
    for name in ("hold_ttl", "key", "fields", "identity"):
        with pytest.raises((ValueError, TypeError), match=name):
            flask_app(client, **{name: "user"})
