"""Checks the client's address on hosting platforms, and under servers that replace the connection's address."""

import json
from pathlib import Path
from typing import Any

import pytest
from starlette.responses import Response
from starlette.testclient import TestClient
from uvicorn import Config
from werkzeug.middleware.proxy_fix import ProxyFix
from werkzeug.test import Client as WsgiClient

from ringlimit import AsyncClient, Client, Identity, asgi, wsgi
from ringlimit._identity import HttpRequest

FILE = json.loads((Path(__file__).parents[2] / "testdata/platforms.json").read_text())
VISITOR = FILE["visitor"]
FORGED = FILE["forged"]
XFF = "x-forwarded-for"
ROUTER = "10.1.0.5"
UNUSED_NODE = "127.0.0.1:1"


@pytest.mark.parametrize("forged", [[], [FORGED]], ids=["plain", "forged"])
@pytest.mark.parametrize("case", FILE["cases"], ids=lambda case: case["row"])
def test_platform(case: dict[str, Any], forged: list[str], caplog: pytest.LogCaptureFixture) -> None:
    headers = {name: [value] for name, value in case["headers"].items()}
    if forged:
        headers[XFF] = [", ".join(forged + headers.get(XFF, []))]
    # Without a connection, Mangum reports the header as the peer.
    peers = [case["peer"]] if case["peer"] else ["", headers[XFF][0]]
    for peer in peers:
        _, fields = Identity(**case["settings"]).read(HttpRequest("GET", "/", peer, headers), "alice")
        assert (fields["ip"], fields["claimed"], caplog.text) == (VISITOR, True, "")


@pytest.mark.parametrize(
    ("peer", "forwarded_for", "warns"),
    [
        (FORGED, f"{FORGED}, {VISITOR}", True),
        (FORGED, f"{FORGED}:80, {VISITOR}, 10.0.0.1", True),
        ("junk", f"junk, {VISITOR}", True),
        (VISITOR, VISITOR, False),
        (VISITOR, f"{FORGED}, {VISITOR}", False),
        (VISITOR, f"{VISITOR}, 10.0.0.1, 192.0.2.1", False),
        (VISITOR, f"{FORGED}, 203.0.113.67", False),
    ],
)
def test_warns_once_if_the_server_skips_an_entry(
    peer: str, forwarded_for: str, warns: bool, caplog: pytest.LogCaptureFixture
) -> None:
    identity = Identity(trusted_proxies=["192.0.2.0/24"])
    for _ in range(2):
        identity.read(HttpRequest("GET", "/", peer, {XFF: [forwarded_for]}))
    assert [f"skipped the later entry {VISITOR}" in message for message in caplog.messages] == [True] * warns


def report_ip(request: Any) -> str:
    """A key function that ends the request before it needs a node."""
    raise LookupError(request["ringlimit.ip"])


def under_uvicorn(peer: str, identity: Identity, **flags: Any) -> TestClient:
    app = asgi.RateLimitMiddleware(Response("ok"), AsyncClient(UNUSED_NODE), identity=identity, key=report_ip)
    config = Config(app, log_config=None, interface="asgi3", ws="none", **flags)
    config.load()
    return TestClient(config.loaded_app, client=(peer, 4711))


@pytest.mark.parametrize("forged", [FORGED, "10.0.0.9", "junk", f"{FORGED}:0"])
@pytest.mark.parametrize("proxies", [None, "private", "none"])
def test_uvicorn_on_heroku(proxies: str | None, forged: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FORWARDED_ALLOW_IPS", "*")
    with pytest.raises(LookupError, match=VISITOR):
        under_uvicorn(ROUTER, Identity(trusted_proxies=proxies)).get("/", headers={XFF: f"{forged}, {VISITOR}"})


@pytest.mark.parametrize(
    "flags",
    [
        {"proxy_headers": False},
        {"forwarded_allow_ips": []},  # what Gunicorn's worker passes on for an empty flag
        {"forwarded_allow_ips": "10.0.0.0/8"},
        {"forwarded_allow_ips": "*"},
    ],
)
def test_uvicorn_flags_do_not_change_the_address(flags: dict[str, Any]) -> None:
    with pytest.raises(LookupError, match=VISITOR):
        under_uvicorn(ROUTER, Identity(proxy_count=2), **flags).get(
            "/", headers={XFF: f"{FORGED}, {VISITOR}, 192.0.2.1"}
        )


def test_direct_client_cannot_pose_as_a_replaced_address() -> None:
    http = under_uvicorn(VISITOR, Identity())
    with pytest.raises(LookupError, match=VISITOR):
        http.get("/", headers={XFF: f"{VISITOR}, {FORGED}"})
    assert http.get("/", headers={XFF: f"{VISITOR}:4711, {FORGED}"}).status_code == 400


@pytest.mark.parametrize("forged", [f"{FORGED}:80", f"[{FORGED}]:+080", f"[{FORGED}:1]:80"])
def test_forged_entry_with_a_port_is_refused(forged: str) -> None:
    http = under_uvicorn(ROUTER, Identity(), forwarded_allow_ips="*")
    assert http.get("/", headers={XFF: f"{forged}, {VISITOR}"}).status_code == 400


def wsgi_middleware() -> wsgi.RateLimitMiddleware:
    return wsgi.RateLimitMiddleware(lambda environ, start_response: [b"ok"], Client(UNUSED_NODE), key=report_ip)


@pytest.mark.parametrize(("peer", "last"), [(ROUTER, VISITOR), ("", VISITOR), (VISITOR, FORGED)])
def test_proxy_fix_does_not_change_the_address(peer: str, last: str) -> None:
    http = WsgiClient(ProxyFix(wsgi_middleware(), x_for=2))
    with pytest.raises(LookupError, match=VISITOR):
        http.get("/", headers={XFF: f"{FORGED}, {last}"}, environ_base={"REMOTE_ADDR": peer})


def test_apig_wsgi_behind_a_load_balancer() -> None:
    environ = {"REMOTE_ADDR": FORGED, "apig_wsgi.full_event": {"requestContext": {"elb": {"targetGroupArn": "a"}}}}
    with pytest.raises(LookupError, match=VISITOR):
        WsgiClient(wsgi_middleware()).get("/", headers={XFF: f"{FORGED}, {VISITOR}"}, environ_base=environ)
