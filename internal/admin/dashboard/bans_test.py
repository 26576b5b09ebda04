"""Tests bans of IP addresses, and the list of all bans. browser_test.py runs these tests."""

import pathlib
import tempfile
import urllib.error
import urllib.request

from browser_node import DIRECT, Node
from browser_page import confirm, find, go_home, row, start
from browser_process import free_address, port_of, running
from browser_setups import QUOTA, TESTDATA
from playwright.sync_api import Page, expect


def test_a_ban_of_an_address_in_any_spelling(page: Page, node: Node) -> None:
    for typed, same, neighbor in [
        ("2001:DB8:7:1::5", "2001:db8:7:1::6", "2001:db8:7:2::5"),
        ("::ffff:198.51.100.7", "198.51.100.7", "::1"),
        ("64:ff9b::203.0.113.7", "203.0.113.7", "64:ff9b::203.0.113.8"),
    ]:
        summary = find(page, typed)
        confirm(start(summary, "Ban"), "Ban")
        assert not node.allows(f"visitor {typed}", ip=same)
        assert node.allows(f"visitor {typed}", ip=neighbor)
        expect(summary.get_by_role("button", name="Change ban")).to_be_visible()

    dialog = start(find(page, "2001:db8:7:1::6"), "Change ban")
    dialog.get_by_label("Reason").fill("changed")
    confirm(dialog, "Change ban")
    expect(page.locator("#bans td.text")).to_have_text(["network 2001:db8:7:1::/64 banned by hand: changed"])


def is_served(shop: str, address: str) -> bool:
    request = urllib.request.Request(f"http://{shop}/visit", headers={"X-Forwarded-For": address})
    try:
        with DIRECT.open(request, timeout=60):
            return True
    except urllib.error.HTTPError as error:
        assert error.code in (403, 429), error
        return False


def test_a_visitor_whom_a_store_counts_by_a_wider_network(page: Page, node: Node) -> None:
    visitor, same, neighbor = "2001:db8:8:101::5", "2001:db8:8:1ff::9", "2001:db8:8:201::5"
    shop = free_address()
    command = ["node", str(TESTDATA / "express.mjs"), port_of(shop), node.http.removeprefix("http://")]
    with tempfile.TemporaryDirectory() as folder, running(command, pathlib.Path(folder), [shop]):
        assert [is_served(shop, visitor) for _ in range(QUOTA + 1)] == [True] * QUOTA + [False]
        go_home(page)
        row(page, "#refused", "2001:db8:8:100::").get_by_role("link").click()
        summary = page.locator("#summary")
        confirm(start(summary, "Reset all"), "Reset")
        assert is_served(shop, same)

        dialog = start(summary, "Ban")
        expect(dialog.locator(".outcome")).to_contain_text("2001:db8:8:100::/56")
        confirm(dialog, "Ban")
        assert not is_served(shop, same)
        assert is_served(shop, neighbor)
        expect(summary.get_by_role("button", name="Change ban")).to_be_visible()
        expect(find(page, visitor).get_by_role("button", name="Change ban")).to_be_visible()
        confirm(start(page.locator("#bans"), "Unban"), "Unban")
        assert is_served(shop, same)


def test_every_ban_can_be_reached(page: Page, node: Node) -> None:
    for i in range(100):
        node.ban(f"account=spam{i}")
    node.ban("ip=2001:db8:9:1::/64")  # addresses come last
    bans = page.locator("#all-bans")
    go_home(page)
    expect(page.locator("#all-bans-note")).to_have_text("1 to 100 of 101")
    bans.get_by_role("button", name="Show 94 more").click()
    expect(bans.get_by_role("link")).to_have_count(100)
    expect(bans.get_by_role("button", name="Unban")).to_have_count(100)
    bans.get_by_role("button", name="Next page").click()
    expect(page.locator("#all-bans-note")).to_have_text("101 to 101 of 101")
    expect(bans.get_by_role("link")).to_be_in_viewport()
    bans.get_by_role("link", name="2001:db8:9:1::/64").click()
    expect(page.locator("#summary").get_by_role("button", name="Change ban")).to_be_visible()

    go_home(page)
    confirm(start(bans, "Unban"), "Unban")
    assert node.allows("rex", ip="2001:db8:9:1::5")
    expect(bans.get_by_role("link")).to_have_count(100)
    bans.get_by_role("button", name="Show fewer").click()
