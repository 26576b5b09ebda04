"""Tests that the dashboard tells support staff the truth, and keeps API keys to itself. It runs behind nginx.

Usage: truth_test.py PROGRAM, where PROGRAM is a build of cmd/ringlimit.
"""

import contextlib
import datetime
import os
import pathlib
import re
import sys
import tempfile
from collections.abc import Iterator

from browser_node import FULL, TOKENS, Node, running_node, send
from browser_page import chromium, confirm, find, go_home, row, screenshot, start
from browser_process import copy_with, free_address, nginx_command, running
from browser_setups import TESTDATA
from playwright.sync_api import Browser, Locator, Page, Route, expect

KEY_WITH_PLAN = "sk_live_with_a_plan_0123"
RULES = f"""
tiers:
  default:
    - {{name: daily, algorithm: sliding_window_log, limit: 2, window: 24h}}
  tried:
    - {{name: stricter, algorithm: sliding_window_log, limit: 1, window: 1h, shadow: true}}
clients:
  {KEY_WITH_PLAN}:
    overrides: {{daily: {{limit: 2}}}}
  olivia:
    rules: [{{name: contract, algorithm: sliding_window_log, limit: 1, window: 24h}}]
"""
FILES = {"rules": RULES, "admin-token-file": TOKENS, "secret-file": "s" * 32}


@contextlib.contextmanager
def dashboard_behind_nginx(browser: Browser, node: Node, folder: pathlib.Path) -> Iterator[Page]:
    """Opens the dashboard through nginx, and signs in. No API key may reach the access log."""
    proxy = free_address()
    addresses = {"PROXY_ADDRESS": proxy, "ADMIN_ADDRESS": node.admin.removeprefix("http://")}
    copy_with(TESTDATA / "dashboard-proxy.conf", folder, addresses)
    errors: list[Exception] = []
    with (
        running(nginx_command(folder, "dashboard-proxy.conf"), folder, [proxy]),
        browser.new_context(locale="en-US") as context,
    ):
        page = context.new_page()
        page.on("pageerror", lambda error: errors.append(error))
        page.goto(f"http://{proxy}/ringlimit/")
        page.get_by_label("Admin token").fill(FULL)
        page.get_by_role("button", name="Sign in").click()
        expect(page.locator("#overview")).to_be_visible()
        yield page
    assert not errors, errors
    log = (folder / "access.log").read_text()
    assert "PUT /ringlimit/v1/blocked/" in log, log
    assert "sk_" not in log, log


def expect_no_key(page: Page) -> None:
    for text in [page.locator("body").inner_text(), page.title(), page.url]:
        assert "sk_" not in text, text


def confirm_without_key(place: Locator, label: str, confirmation: str) -> None:
    dialog = start(place, label)
    expect(dialog.get_by_role("button", name=confirmation, exact=True)).to_be_enabled()
    expect_no_key(place.page)
    screenshot(place.page, f"key-{label}")
    confirm(dialog, confirmation)


def test_a_pasted_key_is_never_shown(page: Page, node: Node) -> None:
    for key in [KEY_WITH_PLAN, "sk_live_" + "long" * 40, "sk_short"]:
        assert node.allows(key, secret=True, cost=2)
        summary = find(page, key)
        expect(summary.locator("h1")).to_have_text(re.compile("^~"))
        confirm_without_key(row(page, "#usage", "daily"), "Raise", "Raise limit")
        assert node.allows(key, secret=True)
        confirm_without_key(page.locator("#raises"), "End now", "End raise")
        assert not node.allows(key, secret=True)
        confirm_without_key(summary, "Reset all", "Reset")
        confirm_without_key(summary, "Ban", "Ban")
        assert not node.allows(key, secret=True)
        confirm_without_key(summary, "Change ban", "Change ban")
        confirm_without_key(page.locator("#bans"), "Unban", "Unban")
        assert node.allows(key, secret=True)
        expect(page.locator("#changes")).to_contain_text("unbanned")
        expect_no_key(page)


def test_a_key_stays_hidden_after_its_counters_have_expired(page: Page, node: Node) -> None:
    assert node.allows("sk_brief", secret=True)
    heading = find(page, "sk_brief").locator("h1")
    hidden_name = heading.inner_text()

    def without_counters(route: Route) -> None:
        route.fulfill(json=route.fetch().json() | {"shown_as": "sk_brief", "limits": []})

    page.route("**/v1/lookup", without_counters)
    expect(page.locator("#usage")).to_contain_text("No limit to show.")
    expect(heading).to_have_text(hidden_name)
    expect_no_key(page)
    page.unroute_all(behavior="wait")


def test_an_unused_short_key_stays_out_of_the_url(page: Page, node: Node) -> None:
    find(page, "sk_idle")
    assert "sk_" not in page.url


def test_a_longer_name_is_not_taken_for_a_searched_key(page: Page, node: Node) -> None:
    expect(find(page, "customer-1234567").locator("h1")).to_have_text(re.compile("^~"))
    assert node.allows("customer-12345678")
    expect(find(page, "customer-12345678").locator("h1")).to_have_text("customer-12345678")


def test_an_unused_key_is_never_shown(page: Page, node: Node) -> None:
    key = "sk_live_that_has_leaked"
    summary = find(page, key)
    expect(summary.locator("h1")).to_have_text(re.compile(r"^~[\w-]{16}\.aked$"))
    confirm_without_key(summary, "Ban", "Ban")
    assert not node.allows(key, secret=True)


def test_things_have_the_names_that_the_user_gave_them(page: Page, node: Node) -> None:
    name = "mallory@example.com"
    assert node.allows(name)
    confirm(start(find(page, name), "Ban"), "Ban")
    assert not node.allows(name)
    for place in ["#summary p", "#bans", "#changes"]:
        expect(page.locator(place)).to_contain_text(name)
    expect(page.locator("#denials td.text b")).to_have_text("bans")
    assert "~" not in page.locator("#customer").inner_text()
    screenshot(page, "names-customer")
    page.reload()
    expect(page.locator("#summary h1")).to_have_text(name)

    assert [node.allows("olivia") for _ in range(2)] == [True, False]
    expect(find(page, "olivia").locator("h1")).to_have_text("olivia")
    for i in range(10):
        assert not node.allows(f"caller{i}", limit={"name": "api", "limit": 0, "window_s": 3600})
    go_home(page)
    expect(page.locator("#verdict")).to_contain_text("api (in code) is denying 10 clients")
    for place in ["#all-bans", "#history"]:
        expect(page.locator(place)).to_contain_text(name)
    expect(page.locator("#rules td.text > code")).to_contain_text(["api", "bans", "contract"])
    assert not re.search(r"/blocked|/contract|\(caller\)", page.locator("#content").inner_text())
    screenshot(page, "names-overview")


def test_a_result_can_be_dismissed(page: Page, _: Node) -> None:
    message = page.locator("#message")
    confirm(start(find(page, "dora"), "Ban"), "Ban")
    expect(message.locator(".good")).to_have_text("The key was banned.")
    message.get_by_role("button", name="Dismiss").click()
    expect(message).to_be_empty()
    page.get_by_role("searchbox").fill(" ")
    page.get_by_role("button", name="Find").click()
    message.get_by_role("button", name="Dismiss").click()
    expect(message).to_be_empty()


def test_an_open_page_follows_its_customer(page: Page, node: Node) -> None:
    assert node.allows("rhea", cost=2)
    badge = find(page, "rhea").locator(".badge")
    expect(badge).to_have_text("Denied")
    url = f"{node.admin}/v1/raises/client=rhea&rule=daily"
    assert send("PUT", url, {"limit": 9, "until": "2999-01-01T00:00:00Z"}, FULL)[0] < 300
    expect(badge).to_have_text("Allowed")
    soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=3)
    assert send("PUT", url, {"limit": 9, "until": soon.isoformat()}, FULL)[0] < 300
    expect(badge).to_have_text("Denied")
    expect(page.locator("#raises")).to_contain_text("No raises.")
    node.ban("client=rhea")
    expect(page.locator("#summary")).to_contain_text('There is a ban on the key "rhea"')


def test_an_ipv6_address_has_its_changes(page: Page, node: Node) -> None:
    assert node.allows("ip:2001:db8:5:1::", cost=2)
    summary = find(page, "2001:DB8:5:1::7")
    confirm(start(summary, "Reset all"), "Reset")
    confirm(start(summary, "Ban"), "Ban")
    confirm(start(page.locator("#bans"), "Unban"), "Unban")
    for typed in ["2001:db8:5:1::8", "2001:db8:5:1::/64"]:
        find(page, typed)
        expect(page.locator("#changes .sentence")).to_contain_text([" unbanned ", " banned ", " reset "])
    screenshot(page, "ipv6")
    find(page, "2001:db8:5:2::7")
    expect(page.locator("#changes")).to_have_count(0)


def test_each_of_many_denied_clients_has_its_denials(page: Page, other: Node) -> None:
    """The page asks one node, and the other node has denied the clients."""
    for i in range(120):
        assert not other.allows(f"many{i:03}", cost=3)
    assert all([other.allows("tried", tier="tried") for _ in range(2)])
    for name in ["many000", "many119"]:
        find(page, name)
        expect(row(page, "#denials", "daily")).to_contain_text("1 time")
    find(page, "tried")
    expect(row(page, "#denials", "stricter")).to_contain_text("would be denied")
    go_home(page)
    expect(page.locator("#refused-note")).to_contain_text("top clients only")
    screenshot(page, "many")
    page.locator("#refused").get_by_role("button", name="more").click()
    expect(row(page, "#refused", "stricter")).to_contain_text("shadow mode")
    expect(page.locator("#refused")).to_contain_text("More clients were denied")
    screenshot(page, "many-expanded")


def test_a_change_that_no_other_node_has_stored(page: Page, other: Node) -> None:
    summary = find(page, "uma")
    other.process.kill()
    for place, label in [(summary, "Ban"), (page.locator("#bans"), "Unban")]:
        confirm(start(place, label), label)
        expect(page.locator("#message .warning")).to_contain_text("No other node has stored the change")
        screenshot(page, f"unconfirmed-{label}")


def test_a_paused_page_says_that_it_is_out_of_date(page: Page, node: Node) -> None:
    heading = page.locator("#verdict h1")
    find(page, "paul")
    page.get_by_role("button", name="Pause").click()
    expect(heading).to_be_visible()
    expect(heading).to_contain_text("out of date")
    go_home(page)
    node.process.kill()
    expect(heading).to_contain_text("out of date")
    expect(page.locator("#verdict .good")).to_have_count(0)
    screenshot(page, "paused")
    page.get_by_role("button", name="Resume").click()
    expect(heading).to_contain_text("No status")


def check_a_cluster(browser: Browser, program: str, folder: pathlib.Path) -> None:
    with (
        running_node(program, folder / "a", FILES) as node,
        running_node(program, folder / "b", FILES, f"--join={node.process.addresses['gossip']}") as other,
        dashboard_behind_nginx(browser, node, folder / "a") as page,
    ):
        expect(page.locator("#verdict")).to_contain_text("2 nodes serving")
        for test, acting in [
            (test_a_pasted_key_is_never_shown, node),
            (test_a_key_stays_hidden_after_its_counters_have_expired, node),
            (test_an_unused_short_key_stays_out_of_the_url, node),
            (test_a_longer_name_is_not_taken_for_a_searched_key, node),
            (test_an_unused_key_is_never_shown, node),
            (test_things_have_the_names_that_the_user_gave_them, node),
            (test_a_result_can_be_dismissed, node),
            (test_an_open_page_follows_its_customer, node),
            (test_an_ipv6_address_has_its_changes, node),
            (test_each_of_many_denied_clients_has_its_denials, other),
            (test_a_change_that_no_other_node_has_stored, other),
            (test_a_paused_page_says_that_it_is_out_of_date, node),
        ]:
            test(page, acting)
            print("ok", test.__name__, flush=True)


def check_other_ways_to_store_keys(browser: Browser, program: str, folder: pathlib.Path) -> None:
    """With these settings, the rule file's key stays readable in the node's entries."""
    for name, config in [("hashed", "names: hashed"), ("readable", "identity: {key: [ip]}")]:
        with (
            running_node(program, folder / name, FILES | {"config": config}) as node,
            dashboard_behind_nginx(browser, node, folder / name) as page,
        ):
            test_a_pasted_key_is_never_shown(page, node)
        print("ok keys with", config, flush=True)


def main() -> None:
    program = os.path.abspath(sys.argv[1])
    with tempfile.TemporaryDirectory() as folder, chromium() as browser:
        check_a_cluster(browser, program, pathlib.Path(folder))
        check_other_ways_to_store_keys(browser, program, pathlib.Path(folder))


if __name__ == "__main__":
    main()
