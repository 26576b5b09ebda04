import random
from typing import Any

import pytest

from ringlimit import Identity, InputError
from ringlimit._identity import HttpRequest

PROXY = {"trusted_proxies": ["10.0.0.0/8"]}
XFF = "x-forwarded-for"


def request(peer: str, headers: dict[str, str], method: str = "GET") -> HttpRequest:
    return HttpRequest(method, "/", peer, {name: [value] for name, value in headers.items()})


@pytest.mark.parametrize(
    ("options", "peer", "headers", "key", "claimed"),
    [
        ({}, "192.0.2.1", {}, "ip:192.0.2.1", False),
        ({}, "::ffff:192.0.2.1", {}, "ip:192.0.2.1", False),
        ({}, "2001:db8:0:1::5%eth0", {}, "ip:2001:db8:0:1::", False),
        ({"ipv6_prefix": 48}, "2001:db8:0:1::5", {}, "ip:2001:db8::", False),
        ({}, "64:ff9b::192.0.2.1", {}, "ip:192.0.2.1", False),
        ({"trusted_proxies": ["::ffff:10.0.0.0/104"]}, "10.0.0.1", {XFF: "192.0.2.9"}, "ip:192.0.2.9", False),
        ({}, "192.0.2.1", {"x-api-key": "\xc2\xa0k\xe2\x80\x83"}, "k", True),
        ({}, "", {}, "", False),
        ({}, "192.0.2.1", {XFF: "198.51.100.7"}, "ip:192.0.2.1", False),
        (PROXY, "192.0.2.1", {XFF: "198.51.100.7"}, "ip:192.0.2.1", False),
        (PROXY, "10.0.0.1", {XFF: "192.0.2.9, 198.51.100.7:80,, 10.0.0.2"}, "ip:198.51.100.7", False),
        (PROXY, "10.0.0.1", {XFF: "[2001:db8::1]:80"}, "ip:2001:db8::", False),
        (PROXY, "10.0.0.1", {XFF: "192.0.2.9, unknown"}, "ip:10.0.0.1", False),
        ({"trusted_proxies": ["unix"]}, "", {XFF: "192.0.2.9"}, "ip:192.0.2.9", False),
        ({"trusted_proxies": ["unix"]}, "localhost", {XFF: "192.0.2.9"}, "ip:192.0.2.9", False),
        ({"trusted_proxies": ["unix"]}, "0.0.0.0", {XFF: "192.0.2.9"}, "ip:192.0.2.9", False),
        ({"trusted_proxies": ["unix"]}, "unknown", {XFF: "192.0.2.9"}, "", False),
        ({}, "192.0.2.1", {"x-api-key": "k"}, "k", True),
        ({}, "192.0.2.1", {"x-api-key": " "}, "ip:192.0.2.1", False),
        ({}, "192.0.2.1", {"x-api-key": "\xc3\xa0"}, "à", True),
        ({}, "192.0.2.1", {"x-api-key": "k", "via": "proxy"}, "k", True),
        ({}, "10.0.0.1", {"x-api-key": "k", "via": "proxy"}, "k", True),
        ({"trusted_proxies": "none"}, "10.0.0.1", {"x-api-key": "k", XFF: "192.0.2.9"}, "k", True),
        (PROXY, "192.0.2.1", {"x-api-key": "k", "via": "proxy"}, "k", True),
        ({"address_limit": False}, "192.0.2.1", {"x-api-key": "k"}, "k", False),
        ({"key": ["header:Authorization"]}, "192.0.2.1", {"authorization": "bEARER  a"}, "Bearer a", True),
        ({"key": ["header:X-Real-IP"], **PROXY}, "10.0.0.1", {"x-real-ip": "2001:DB8::1"}, "2001:db8::", False),
        ({"key": ["header:X-Real-IP"], **PROXY}, "192.0.2.1", {"x-real-ip": "192.0.2.9"}, "192.0.2.9", True),
    ],
)
def test_key(options: dict[str, Any], peer: str, headers: dict[str, str], key: str, claimed: bool) -> None:
    found, fields = Identity(**options).read(request(peer, headers))
    assert (found, fields.get("claimed", False)) == (key, claimed)


@pytest.mark.parametrize("values", [["a", "b"], ["ip:192.0.2.9"]])
def test_unusable_key(values: list[str]) -> None:
    with pytest.raises(InputError):
        Identity().read(HttpRequest("GET", "/", "192.0.2.1", {"x-api-key": values}))


@pytest.mark.parametrize(
    ("source", "secret", "readable"),
    [
        ("X-API-Key", True, None),
        ("authorization", True, None),
        ("Cookie", True, None),
        ("X-Auth-TOKEN", True, None),
        ("Client-Secret", True, None),
        ("X-Auth-User", True, True),
        ("X-Auth-User:plain", False, None),
        ("X-API-Key:plain", False, None),
    ],
)
def test_marks_of_a_header_key(source: str, secret: bool, readable: bool | None) -> None:
    headers = {source.removesuffix(":plain").lower(): "a"}
    key, fields = Identity(key=[f"header:{source}"]).read(request("192.0.2.1", headers))
    assert (key, fields["secret"], fields.get("readable")) == ("a", secret, readable)


def test_key_that_the_application_marks_as_secret_is_not_readable() -> None:
    identity = Identity(key=["header:X-Session"])
    _, fields = identity.read(request("192.0.2.1", {"x-session": "a"}), own_fields={"secret": True})
    assert (fields["secret"], fields.get("readable")) == (True, None)


@pytest.mark.parametrize(
    ("options", "peer", "headers", "ip", "unverified"),
    [
        ({}, "10.0.0.1", {XFF: "192.0.2.1, 198.51.100.7"}, "198.51.100.7", True),
        ({"trusted_proxies": ""}, "10.0.0.1", {XFF: "198.51.100.7"}, "198.51.100.7", True),
        ({}, "10.0.0.1", {XFF: "junk, 10.0.0.2"}, "10.0.0.2", True),
        ({}, "10.0.0.1", {}, "10.0.0.1", False),
        ({}, "203.0.113.9", {XFF: "198.51.100.7"}, "203.0.113.9", False),
        ({}, "203.0.113.9", {XFF: "203.0.113.9, 198.51.100.7"}, "203.0.113.9", True),
        ({"client_ip_header": "X-Real-IP"}, "10.0.0.1", {"x-real-ip": "198.51.100.7"}, "198.51.100.7", True),
        ({"key": "header:X-Real-IP"}, "10.0.0.1", {"x-real-ip": "198.51.100.7"}, "198.51.100.7", True),
        ({"trusted_proxies": "private"}, "10.0.0.1", {XFF: "198.51.100.7"}, "198.51.100.7", False),
        ({"trusted_proxies": "none"}, "10.0.0.1", {XFF: "198.51.100.7"}, "10.0.0.1", False),
        ({"trusted_proxies": []}, "10.0.0.1", {XFF: "198.51.100.7"}, "10.0.0.1", False),
    ],
)
def test_default_trusts_private_proxies_but_earns_no_exemption(
    options: dict[str, Any], peer: str, headers: dict[str, str], ip: str, unverified: bool
) -> None:
    _, fields = Identity(**options).read(request(peer, headers))
    assert (fields["ip"], fields.get("unverified_ip", False)) == (ip, unverified)


def test_anonymous_visitor_cannot_name_a_user() -> None:
    assert Identity().read(request("192.0.2.1", {"x-api-key": "alice"}), own_key="")[0] == "ip:192.0.2.1"


def test_application_supplies_the_address() -> None:
    proxied = request("192.0.2.1", {"via": "proxy"})
    key, fields = Identity().read(proxied, own_fields={"ip": "2001:DB8::1"})
    assert (key, fields["ip"]) == ("ip:2001:db8::", "2001:db8::1")
    assert Identity().read(proxied, "alice", {"ip": "198.51.100.7"})[1]["claimed"]
    assert not Identity().read(proxied, "alice", {"ip": "198.51.100.7", "claimed": False})[1]["claimed"]


@pytest.mark.parametrize(("prefix", "ip"), [(64, "2001:db8:0:1::5"), (48, "2001:db8::")])
@pytest.mark.parametrize("header", [XFF, "x-real-ip"])
def test_whole_address_is_sent_unless_the_prefix_is_short(prefix: int, ip: str, header: str) -> None:
    identity = Identity(key=["header:X-Real-IP", "ip"], trusted_proxies=["10.0.0.1"], ipv6_prefix=prefix)
    assert identity.read(request("10.0.0.1", {header: "2001:db8:0:1::5"}))[1]["ip"] == ip


def test_empty_headers_do_not_make_a_preflight() -> None:
    assert Identity().needs_key(request("192.0.2.1", {"origin": "", "access-control-request-method": ""}, "OPTIONS"))


def test_preflight_needs_no_key() -> None:
    headers = {"origin": "https://app.test", "access-control-request-method": "GET", "via": "proxy"}
    preflight = request("", headers, "OPTIONS")
    assert Identity().read(preflight)[0] == ""
    assert not Identity().needs_key(preflight)


@pytest.mark.parametrize(
    "options",
    [
        {"key": ["cookie:a"]},
        {"key": ["header:Host"]},
        {"address_limit": "sometimes"},
        {"key": "X-API-Key"},
        {"missing": "x"},
        {"ipv6_prefix": 0},
        {"trusted_proxies": ["10.0.0.1/8"]},
        {"trusted_proxies": ["none", "private"]},
    ],
)
def test_refuses_invalid_options(options: dict[str, Any]) -> None:
    with pytest.raises(ValueError):
        Identity(**options)


def test_random_headers_never_hide_the_address_that_the_proxy_reported() -> None:
    fragments = ["10.0.0.2", "::", "ffff", "ip:", ":80", "[", "]", "%", ",", " ", "\xff", "\xc2\xa0", "k" * 300]
    choices = random.Random(3)
    identity = Identity(trusted_proxies=["10.0.0.0/8"])
    for _ in range(5000):
        forged, sent_key = ("".join(choices.choices(fragments, k=choices.randrange(6))) for _ in range(2))
        assert identity.read(request("10.0.0.1", {XFF: forged}))[0].startswith("ip:")
        try:
            key, fields = identity.read(request("10.0.0.1", {XFF: f"{forged}, 192.0.2.9", "x-api-key": sent_key}))
        except InputError:
            assert "ip:" in sent_key
            continue
        assert fields["ip"] == "192.0.2.9"
        assert 0 < len(key.encode()) <= 512
        assert key == "ip:192.0.2.9" or fields["claimed"]


@pytest.mark.parametrize(
    ("options", "peer", "forwarded_for", "proxy"),
    [
        ({}, "10.0.0.1", "203.0.113.9", None),
        ({}, "10.0.0.1", "junk", "10.0.0.1"),
        ({"trusted_proxies": "none"}, "10.0.0.1", "203.0.113.9", "10.0.0.1"),
        (PROXY, "127.0.0.6", "203.0.113.9", "127.0.0.6"),
        (PROXY, "::6", "203.0.113.9", "::6"),
        (PROXY, "192.168.0.1", "203.0.113.9", "192.168.0.1"),
        (PROXY, "10.0.0.1", "203.0.113.9, 100.64.0.1", "100.64.0.1"),
        (PROXY, "10.0.0.1", "203.0.113.9", None),
        (PROXY, "10.0.0.1", "junk, 127.0.0.6, 192.168.0.1, 203.0.113.9", None),
        (PROXY, "10.0.0.1", "192.168.0.1", None),
        (PROXY, "192.0.2.1", "203.0.113.9", None),
        ({}, "203.0.113.9", "192.168.0.1, 203.0.113.9", None),  # as Uvicorn reports it
    ],
)
def test_warns_once_if_clients_share_a_proxys_address(
    options: dict[str, Any], peer: str, forwarded_for: str, proxy: str | None, caplog: pytest.LogCaptureFixture
) -> None:
    identity = Identity(**options)
    for _ in range(2):
        identity.read(request(peer, {XFF: forwarded_for}))
    assert [f"Add {proxy} to" in message for message in caplog.messages] == ([True] if proxy else [])


def test_warns_of_a_public_proxy_once_it_is_denied(caplog: pytest.LogCaptureFixture) -> None:
    identity = Identity(trusted_proxies=["10.0.0.0/8"])
    identity.note_denied_address(request("10.0.0.1", {XFF: "198.51.100.7, 203.0.113.9"}))
    assert not caplog.messages
    identity.note_denied_address(request("192.0.2.1", {XFF: "203.0.113.9"}))
    assert "denied 192.0.2.1" in caplog.text


def test_warns_of_a_trusted_sidecar_that_names_no_client_once_it_is_denied(caplog: pytest.LogCaptureFixture) -> None:
    identity = Identity(trusted_proxies=["127.0.0.6"])
    identity.read(request("127.0.0.6", {}))  # may be a health probe
    identity.note_denied_address(request("127.0.0.6", {XFF: "203.0.113.9"}))
    assert not caplog.messages
    identity.note_denied_address(request("127.0.0.6", {}))
    assert "clients share one limit" in caplog.text
