from typing import Any
from wsgiref.types import StartResponse, WSGIEnvironment

import pytest
from starlette.responses import Response
from starlette.testclient import TestClient

from ringlimit import AsyncClient, Client, Identity, asgi, wsgi
from ringlimit._identity import HttpRequest

PRIVATE: dict[str, Any] = {"trusted_proxies": "private"}
CLOUDFLARE: dict[str, Any] = PRIVATE | {"client_ip_header": " CF-Connecting-IP "}
CLOUDFRONT = PRIVATE | {"client_ip_header": "CloudFront-Viewer-Address"}
TWO_PROXIES = PRIVATE | {"proxy_count": "2"}
XFF = "x-forwarded-for"
CF = "cf-connecting-ip"
VIEWER = "cloudfront-viewer-address"
EDGE = {XFF: ["192.0.2.1"]}
UNUSED_NODE = "127.0.0.1:1"


@pytest.mark.parametrize(
    ("options", "peer", "headers", "ip"),
    [
        (CLOUDFLARE, "10.0.0.5", EDGE | {CF: ["198.51.100.7"]}, "198.51.100.7"),
        (CLOUDFLARE, "10.0.0.5", {CF: [" [::FFFF:198.51.100.7]:80 "]}, "198.51.100.7"),
        (CLOUDFLARE, "10.0.0.5", {CF: ["203.0.113.9", "203.0.113.8, 198.51.100.7,"]}, "198.51.100.7"),
        (CLOUDFLARE, "10.0.0.5", EDGE | {CF: ["203.0.113.9, unknown"]}, "192.0.2.1"),
        (CLOUDFLARE, "10.0.0.5", EDGE, "192.0.2.1"),
        (CLOUDFLARE, "192.0.2.9", EDGE | {CF: ["198.51.100.7"]}, "192.0.2.9"),
        (CLOUDFRONT, "10.0.0.5", {VIEWER: ["198.51.100.7:46532"]}, "198.51.100.7"),
        (CLOUDFRONT, "10.0.0.5", {VIEWER: ["2001:db8::1:443"]}, "2001:db8::1"),
        (CLOUDFRONT, "10.0.0.5", {VIEWER: ["[2001:db8::1]:443"]}, "2001:db8::1"),
        (CLOUDFRONT, "10.0.0.5", {VIEWER: ["2001:db8::1"]}, "2001:db8::1"),
        (TWO_PROXIES, "10.0.0.5", {XFF: ["203.0.113.9, 198.51.100.7:80,,", "192.0.2.1"]}, "198.51.100.7"),
        (TWO_PROXIES, "10.0.0.5", EDGE, "192.0.2.1"),
        ({"trusted_proxies": ["Private"]}, "::6", {XFF: ["192.0.2.1, 100.64.0.1, fd00::1"]}, "192.0.2.1"),
    ],
)
def test_address(
    options: dict[str, Any], peer: str, headers: dict[str, list[str]], ip: str, caplog: pytest.LogCaptureFixture
) -> None:
    _, fields = Identity(**options).read(HttpRequest("GET", "/", peer, headers), "alice")
    assert (fields["ip"], fields["claimed"], caplog.text) == (ip, True, "")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (CLOUDFLARE | {"proxy_count": 1}, "proxy_count cannot be combined with client_ip_header"),
        (CLOUDFLARE | {"trusted_proxies": "none"}, "client_ip_header .* also set trusted_proxies"),
        (PRIVATE | {"client_ip_header": "X-Forwarded-For"}, "list of proxies"),
        (PRIVATE | {"client_ip_header": "a b"}, "name of a header"),
        (PRIVATE | {"proxy_count": -1}, "proxy_count is -1"),
    ],
)
def test_invalid_options(options: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        Identity(**options)


def test_warns_if_all_addresses_are_trusted(caplog: pytest.LogCaptureFixture) -> None:
    Identity(trusted_proxies=["0.0.0.0/0"])
    assert "List only your proxies in Identity's trusted_proxies" in caplog.text


@pytest.mark.parametrize("peer", ["10.0.0.5", "192.0.2.1"], ids=["no header", "address replaced by the server"])
def test_warns_if_a_denied_address_is_not_from_the_header(peer: str, caplog: pytest.LogCaptureFixture) -> None:
    identity = Identity(**CLOUDFLARE)
    identity.note_denied_address(HttpRequest("GET", "/", "10.0.0.5", {CF: ["198.51.100.7"]}))
    assert not caplog.text
    identity.note_denied_address(HttpRequest("GET", "/", peer, EDGE))
    assert "where Identity's client_ip_header expects it" in caplog.text


def report_ip(request: Any) -> str:
    """A key function that ends the request before it needs a node."""
    raise LookupError(f"got {request['ringlimit.ip']}")


def test_asgi_skips_probes_and_gives_the_key_function_the_address() -> None:
    app = asgi.RateLimitMiddleware(
        Response("ok"),
        AsyncClient(UNUSED_NODE),
        identity=Identity(**CLOUDFLARE),
        key=report_ip,
        skip=lambda scope: scope["path"] == "/healthz",
    )
    http = TestClient(app, headers={CF: "2001:DB8::1"})
    assert http.get("/healthz").text == "ok"
    with pytest.raises(LookupError, match=r"got 2001:db8::$"):
        http.get("/")


def test_wsgi_skips_probes_and_gives_the_key_function_the_address() -> None:
    def answer(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
        return [b"ok"]

    app = wsgi.RateLimitMiddleware(
        answer,
        Client(UNUSED_NODE),
        identity=Identity(**CLOUDFLARE),
        key=report_ip,
        skip=lambda environ: environ["PATH_INFO"] == "/healthz",
    )
    start_response: Any = None
    environ = {"REQUEST_METHOD": "GET", "REMOTE_ADDR": "10.0.0.5", "HTTP_CF_CONNECTING_IP": "2001:DB8::1"}
    assert app(environ | {"PATH_INFO": "/healthz"}, start_response) == [b"ok"]
    with pytest.raises(LookupError, match=r"got 2001:db8::$"):
        app(environ | {"PATH_INFO": "/"}, start_response)
