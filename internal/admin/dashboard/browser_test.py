"""Tests the dashboard in Chromium, against real nodes.

Usage: browser_test.py PROGRAM, where PROGRAM is a build of cmd/ringlimit.
"""

import contextlib
import datetime
import http.server
import json
import os
import pathlib
import re
import sys
import tempfile
import threading
from collections.abc import Iterator

import bans_test
import failure_test
import keyboard_test
import limits_test
import refresh_test
import scroll_test
from browser_node import FULL, READ, SUPPORT, TOKENS, Node, running_node, send
from browser_page import chromium, confirm, find, row, screenshot, start
from playwright.sync_api import Browser, Page, expect

# A text that would do harm if the page took it for markup, or for a part of a URL.
ODD = "<img src=x onerror=alert(1)> it's 100% a/b?c#d&ip=0.0.0.0/0"
RULES = """
exempt: [{client: monitoring}]
blocked: [{ip: 192.0.2.0/24}]
tiers:
  default:
    - {name: daily, algorithm: sliding_window_log, limit: 4, window: 24h}
    - {name: logins, route_pattern: POST /login, by: [ip],
       algorithm: sliding_window_log, limit: 1, window: 1h, block_for: 2h}
  free:
    - {name: hourly, priority: 1, algorithm: sliding_window_log, limit: 1, window: 1h}
  pro:
    - {name: trial, by: [client, route], route_pattern: GET /a,
       algorithm: sliding_window_log, limit: 7, window: 1h, shadow: true}
  team:
    - {name: pooled, by: [account], algorithm: sliding_window_log, limit: 2, window: 1h}
accounts:
  globex: {tier: team}
clients:
  member: {account: globex, secret: false}
  acme: {tier: pro, secret: false, rules: [{name: contract, algorithm: sliding_window_log, limit: 1000, window: 24h}]}
"""


@contextlib.contextmanager
def dashboard(browser: Browser, node: Node, token: str = "") -> Iterator[Page]:
    """Opens the dashboard, and signs in if there is a token. No key may be sent in a URL."""
    urls: list[str] = []
    errors: list[Exception] = []
    with browser.new_context(locale="en-US", timezone_id="Asia/Tokyo") as context:
        page = context.new_page()
        page.on("request", lambda request: urls.append(request.url.split("#")[0]))
        page.on("pageerror", lambda error: errors.append(error))
        if token:
            page.goto(node.admin.replace("127.0.0.1", "dashboard.test"))  # under this name, the node asks for a token
            page.get_by_label("Admin token").fill(token)
            page.get_by_role("button", name="Sign in").click()
        else:
            page.goto(node.admin)
        expect(page.locator("#overview")).to_be_visible()
        yield page
        assert not token or token not in page.evaluate("JSON.stringify(localStorage)")
    assert not errors, errors
    assert not [url for url in urls if re.search("onerror|member|sk_live", url)], urls


def status_with_session(page: Page, method: str, path: str, body: object = None) -> int:
    """Sends a request from the page, as its own code would."""
    script = """([method, path, body]) => import("./api.js")
        .then(api => api.ask(method, path, body ?? undefined)).then(() => 200, error => error.status)"""
    return int(page.evaluate(script, [method, path, body]))


def test_support_raises_the_limit_of_a_denied_customer(page: Page, node: Node) -> None:
    assert node.allows("member", cost=2)
    assert not node.allows("member")
    page.locator("#refused").get_by_role("link", name="globex").click()
    expect(page).to_have_url(re.compile("#account/globex$"))
    expect(page.locator("#summary .badge")).to_have_text("Denied")
    expect(page.locator("#summary")).to_contain_text("pooled")
    expect(page.locator("#plan")).to_contain_text("team")
    expect(page.locator("#denials")).to_contain_text("1 time")
    expect(row(page, "#usage", "pooled")).to_contain_text("2 of 2")

    dialog = start(row(page, "#usage", "pooled"), "Raise")
    dialog.get_by_label("New limit").fill("20")
    expect(dialog.locator(".outcome")).to_contain_text(re.compile("20.* until"))
    assert not node.allows("member"), "the preview has changed the limit"
    confirm(dialog, "Raise limit")
    assert node.allows("member")
    expect(page.locator("#summary .badge")).to_have_text("Allowed")
    expect(row(page, "#raises", "pooled")).to_contain_text("to 20")
    expect(page.locator("#changes")).to_contain_text("sam raised")
    until = json.loads(send("GET", f"{node.admin}/v1/raises")[1])["raises"][0]["until"]
    hours = (datetime.datetime.fromisoformat(until) - datetime.datetime.now(datetime.UTC)) / datetime.timedelta(hours=1)
    assert 23.9 < hours <= 25, until

    page.get_by_role("link", name="ringlimit").click()
    row(page, "#all-raises", "pooled").get_by_role("link", name="globex").click()
    page.locator("#plan").get_by_role("link", name="member").click()
    expect(page.locator("#summary h1")).to_have_text("member")
    page.reload()
    confirm(start(row(page, "#raises", "pooled"), "End now"), "End raise")
    assert not node.allows("member")


def test_support_cannot_raise_a_limit_for_everyone(page: Page, node: Node) -> None:
    assert node.allows("ann", limit={"name": "login", "limit": 1, "window_s": 3600})
    page.get_by_role("link", name="ringlimit").click()
    expect(page.locator("#rules")).to_contain_text("limit in code")
    expect(page.get_by_role("button", name="Raise for everyone")).to_have_count(0)


def test_an_operator_raises_a_limit_in_code_for_everyone(page: Page, node: Node) -> None:
    limit = {"name": "shop:ip", "algorithm": "sliding_window", "limit": 1, "window_s": 3600}
    for visitor in ("ann", "ben", "cem"):
        assert [node.allows(visitor, limit=limit) for _ in range(2)] == [True, False]
    page.get_by_role("link", name="ringlimit").click()
    expect(page.locator("#denying")).to_contain_text("shop:ip has denied 3 clients")
    expect(row(page, "#rules", "daily").get_by_role("button")).to_have_count(0)

    dialog = start(page.locator("#denying"), "Raise for everyone")
    dialog.get_by_label("New limit (now 1)").fill("3")
    expect(dialog.locator(".outcome")).to_contain_text("for everyone will be at least 3")
    expect(dialog.locator(".outcome .warning")).to_have_count(0)
    assert not node.allows("ann", limit=limit), "the preview has changed the limit"
    confirm(dialog, "Raise limit")
    assert [node.allows("ann", limit=limit) for _ in range(3)] == [True, True, False]
    expect(row(page, "#all-raises", "shop:ip")).to_contain_text("to 3 for everyone")
    expect(page.locator("#history")).to_contain_text("for everyone to 3")
    screenshot(page, "raised-for-everyone")

    dialog = start(row(page, "#rules", "shop:ip"), "Raise for everyone")
    expect(dialog.locator(".outcome")).to_contain_text("This replaces the raise to 3")
    confirm(dialog, "Raise limit")
    find(page, "ben")
    expect(row(page, "#raises", "shop:ip")).to_contain_text("to 6 for everyone")
    page.get_by_role("link", name="ringlimit").click()
    expect(row(page, "#all-raises", "shop:ip")).to_contain_text("to 6 for everyone")
    confirm(start(row(page, "#all-raises", "shop:ip"), "End now"), "End raise")
    assert not node.allows("ben", limit=limit)


def test_support_cannot_change_tiers_or_take_a_backup(page: Page, node: Node) -> None:
    for method, path, body in [
        ("PUT", "v1/limits/team", {"rules": []}),
        ("DELETE", "v1/limits/free", None),
        ("PATCH", "v1/accounts/globex", {"tier": "pro"}),
        ("PATCH", "v1/accounts/globex", {"overrides": {"pooled": {"limit": 99}}}),
        ("GET", "v1/backup", None),
    ]:
        assert send(method, f"{node.admin}/{path}", body, SUPPORT)[0] == 403, path
        assert status_with_session(page, method, path, body) in (401, 403), path
    assert send("GET", f"{node.admin}/v1/backup", token=FULL)[0] == 200


def test_usage_and_own_rules(page: Page, node: Node) -> None:
    node.allows("acme", cost=250)
    page.get_by_role("link", name="ringlimit").click()
    row(page, "#rules", "contract").get_by_role("link", name="acme").click()
    contract = row(page, "#usage", "contract")
    expect(contract).to_contain_text("own rule")
    expect(contract).to_contain_text("250 of 1,000")
    expect(contract.locator(".bar rect")).to_have_attribute("width", "25%")
    expect(row(page, "#usage", "trial")).to_contain_text("shadow mode")
    expect(page.locator("#usage")).to_contain_text("logins (counted per ip)")
    expect(find(page, " monitoring ")).to_contain_text("Exempt")
    expect(find(page, "nobody").locator(".badge")).to_have_text("Unknown")
    expect(page.locator("#customer").get_by_role("button", name="Reset")).to_have_count(0)
    page.go_back()
    expect(page.locator("#summary h1")).to_have_text("monitoring")


def test_names_and_reasons_stay_text(page: Page, node: Node) -> None:
    node.allows(ODD, cost=4)
    assert not node.allows(ODD)
    page.get_by_role("link", name="ringlimit").click()
    page.locator("#refused").get_by_role("link", name=ODD).click()
    expect(page.locator("#summary h1")).to_have_text(ODD)
    dialog = start(row(page, "#usage", "daily"), "Reset")
    expect(dialog).to_contain_text("from 4 to 0")
    assert not node.allows(ODD), "the preview has reset the quota"
    confirm(dialog, "Reset")
    expect(row(page, "#changes", "reset")).to_contain_text("by sam")
    assert re.search('a client was reset.*by="sam at', node.log.read_text())
    assert "onerror" not in node.log.read_text()

    dialog = start(page.locator("#summary"), "Ban")
    dialog.get_by_label("Reason").fill(ODD)
    expect(dialog).to_contain_text("will be denied")
    assert node.allows(ODD), "the preview has banned the key"
    confirm(dialog, "Ban")
    assert not node.allows(ODD)
    assert node.allows("somebody else", ip="198.51.100.1")
    expect(page.locator("#bans")).to_contain_text(f"banned by hand: {ODD}")
    expect(page.locator("img")).to_have_count(0)
    confirm(start(page.locator("#bans"), "Unban"), "Unban")
    assert node.allows(ODD)


def test_addresses(page: Page, node: Node) -> None:
    login = {"route": "POST /login", "ip": "198.51.100.7"}
    assert node.allows("bob", **login)
    assert not node.allows("bob", **login)
    expect(find(page, "198.51.100.7")).to_contain_text("logins")
    confirm(start(page.locator("#summary"), "Reset all"), "Reset")
    assert node.allows("bob", **login)

    node.allows("ip:2001:db8:0:1::", tier="free")
    find(page, "2001:DB8:0:1::5")
    expect(row(page, "#usage", "hourly")).to_contain_text("1 of 1")
    confirm(start(page.locator("#summary"), "Ban"), "Ban")
    assert not node.allows("bob", ip="2001:db8:0:1::6"), "an IPv6 client has a whole network"

    assert node.allows("ip:203.0.113.5", cost=4)
    expect(find(page, "203.0.113.5").locator(".badge")).to_have_text("Denied")
    confirm(start(row(page, "#usage", "daily"), "Raise"), "Raise limit")
    assert node.allows("ip:203.0.113.5")

    expect(find(page, "192.0.2.9").locator(".badge")).to_have_text("Denied")
    dialog = start(row(page, "#bans", "192.0.2.0/24"), "Unban")
    expect(dialog.get_by_role("alert")).to_contain_text("full")
    expect(dialog.get_by_role("button", name="Unban")).to_be_disabled()
    confirm(dialog, "Cancel")


def test_denials_that_a_lookup_cannot_explain(page: Page, node: Node) -> None:
    assert node.allows("dave", cost=3)
    assert not node.allows("dave", cost=3)
    expect(find(page, "dave")).to_contain_text("requests were denied in the last minute")
    assert node.allows("dave")
    page.get_by_role("button", name="Refresh").click()
    expect(page.locator("#summary .badge")).to_have_text("Denied")


def test_previews_when_requests_name_their_tier(page: Page, node: Node) -> None:
    assert node.allows("zed", tier="free")
    find(page, "zed")
    dialog = start(row(page, "#usage", "hourly"), "Raise")
    dialog.get_by_label("New limit").fill("1")
    expect(dialog.locator(".outcome")).to_contain_text("must be higher")
    expect(dialog.get_by_role("button", name="Raise limit")).to_be_disabled()
    confirm(dialog, "Cancel")

    override = {"overrides": {"hourly": {"temporary": {"limit": 5, "until": "2999-01-01T00:00:00Z"}}}}
    assert send("PATCH", f"{node.admin}/v1/clients/zed", override, FULL)[0] < 300
    assert node.allows("zed", tier="free")
    page.get_by_role("button", name="Refresh").click()
    dialog = start(row(page, "#overrides", "hourly"), "End now")
    expect(dialog.locator(".outcome")).to_contain_text("hourly")
    override["overrides"]["hourly"]["temporary"]["limit"] = 6  # a colleague's change
    assert send("PATCH", f"{node.admin}/v1/clients/zed", override, FULL)[0] < 300
    confirm(dialog, "End override")
    expect(page.get_by_role("alert")).to_contain_text("somebody else has changed this")
    dialog = start(row(page, "#overrides", "limit 6"), "End now")
    expect(dialog.locator(".outcome")).to_contain_text("hourly")
    confirm(dialog, "End override")
    assert not node.allows("zed", tier="free")


def test_a_stale_dialog_keeps_the_change_of_a_colleague(page: Page, node: Node) -> None:
    raising = ("raises/client=gus&rule=daily", {"limit": 50, "until": "2999-01-01T00:00:00Z"}, "#raises")
    banning = ("blocked/client=gus", {}, "#bans")
    cases = [
        ("#usage", "Raise", "Raise limit", raising),  # the page has seen no raise
        ("#usage", "Raise", "Raise limit", raising),  # it has seen an earlier raise
        ("#raises", "End now", "End raise", raising),
        ("#summary", "Ban", "Ban", banning),
        ("#summary", "Change ban", "Change ban", banning),
        ("#bans", "Unban", "Unban", banning),
    ]
    node.allows("gus")
    find(page, "gus")
    for ticket, (place, label, confirmation, (path, body, section)) in enumerate(cases, start=1):
        dialog = start(page.locator(place), label)
        expect(dialog.get_by_role("button", name=confirmation, exact=True)).to_be_enabled()
        assert send("PUT", f"{node.admin}/v1/{path}", body | {"reason": f"ticket {ticket}"}, FULL)[0] < 300
        confirm(dialog, confirmation)
        expect(page.get_by_role("alert")).to_contain_text("somebody else has changed this")
        expect(page.locator(section)).to_contain_text(f"ticket {ticket}")

    dialog = start(page.locator("#summary"), "Change ban")
    expect(dialog.get_by_label("Reason")).to_have_value("ticket 6")
    dialog.get_by_label("Until").fill("2999-01-02T10:00")
    confirm(dialog, "Change ban")
    expect(page.locator("#bans")).to_contain_text("Jan 2, 2999")


def test_the_list_of_bans_omits_published_lists(page: Page, node: Node) -> None:
    addresses = [f"203.0.113.{i}" for i in range(10, 250, 2)]
    assert send("PATCH", f"{node.admin}/v1/blocked", {"add": addresses, "reason": "drop"}, FULL)[0] < 300
    page.get_by_role("link", name="ringlimit").click()
    expect(page.locator("#all-bans-note")).to_have_text("without 120 from published lists")
    expect(row(page, "#all-bans", "192.0.2.0/24")).to_contain_text("from the rule file")
    expect(page.locator("#all-bans")).not_to_contain_text("203.0.")


def test_bad_input(page: Page, _: Node) -> None:
    page.get_by_role("searchbox").fill("  ")
    page.get_by_role("button", name="Find").click()
    expect(page.get_by_role("alert")).to_contain_text("is empty")
    find(page, "dave")
    dialog = start(row(page, "#usage", "daily"), "Raise")
    dialog.get_by_label("Until").fill("2020-01-01T00:00")
    expect(dialog.get_by_role("alert")).to_contain_text("until")
    expect(dialog.get_by_role("button", name="Raise limit")).to_be_disabled()
    confirm(dialog, "Cancel")


def test_times_name_their_zone(page: Page, _: Node) -> None:
    find(page, "fay")
    for place in ["#where", "#usage h2", "#usage td.number"]:
        expect(page.locator(place).first).to_contain_text("GMT+9")
    dialog = start(row(page, "#usage", "daily"), "Raise")
    dialog.get_by_label("Until (Asia/Tokyo)").fill("2999-01-02T10:00")
    expect(dialog.locator(".outcome")).to_contain_text(re.compile(r"Jan 2, 2999, 10:00\sAM GMT\+9"))
    confirm(dialog, "Cancel")


def test_phone(page: Page, _: Node) -> None:
    page.set_viewport_size({"width": 360, "height": 740})
    overflow = "document.documentElement.scrollWidth - innerWidth"
    find(page, ODD)
    assert page.evaluate(overflow) <= 0
    page.get_by_role("link", name="ringlimit").click()
    expect(page.locator("#cluster .node")).to_contain_text("zone rack-7")
    assert page.evaluate(overflow) <= 0


def test_a_read_token_changes_nothing(page: Page, node: Node) -> None:
    expect(page.locator("#overview").get_by_role("button", name="Raise")).to_have_count(0)
    expect(find(page, "globex").locator(".badge")).to_have_text("Denied")
    expect(page.locator("#customer")).to_contain_text("You can only read")
    expect(page.locator("#customer").get_by_role("button")).to_have_text(["Refresh"])
    for method, path, body in [
        (
            "PATCH",
            "v1/accounts/globex",
            {"overrides": {"pooled": {"temporary": {"limit": 20, "until": "2999-01-01T00:00:00Z"}}}},
        ),
        ("POST", "v1/lookup/reset", {"subject": {"kind": "account", "name": "globex"}}),
        ("PUT", "v1/blocked/client=dave", {}),
    ]:
        assert send(method, f"{node.admin}/{path}", body, READ)[0] == 403, path
        assert status_with_session(page, method, path, body) == 403, path
    assert not node.allows("member")


def test_a_customers_url_has_no_api_key(page: Page, node: Node) -> None:
    key = "sk_live_0123456789abcdef"
    assert node.allows(key, secret=True, cost=4)
    expect(find(page, key).locator(".badge")).to_have_text("Denied")
    expect(page).to_have_url(re.compile(r"#key/~[\w-]{16}\.cdef$"))
    page.reload()
    expect(row(page, "#usage", "daily")).to_contain_text("4 of 4")


def test_a_hashed_key_stays_hidden(page: Page, node: Node) -> None:
    key = "sk_live_1234"
    assert node.allows(key, secret=True, cost=4)
    expect(find(page, key).locator(".badge")).to_have_text("Denied")
    expect(page).to_have_url(re.compile("#key/~"))
    confirm(start(row(page, "#usage", "daily"), "Raise"), "Raise limit")
    assert node.allows(key, secret=True, cost=4)
    confirm(start(page.locator("#summary"), "Reset all"), "Reset")
    assert node.allows(key, secret=True)
    confirm(start(page.locator("#summary"), "Ban"), "Ban")
    assert not node.allows(key, secret=True)
    for text in [
        node.log.read_text(),
        send("GET", f"{node.admin}/v1/limits")[1],
        send("GET", f"{node.admin}/v1/status")[1],
    ]:
        assert key not in text, text


class BlankPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


def test_another_site_cannot_write(page: Page, node: Node) -> None:
    assert node.allows("erin", cost=4)
    script = """([method, url, body]) => Promise.allSettled([
        fetch(url, {method, body, headers: {"Content-Type": "application/json"}}),
        fetch(url, {method: "POST", body, mode: "no-cors"})])"""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), BlankPage) as site:
        threading.Thread(target=site.serve_forever, daemon=True).start()
        for host in ["127.0.0.1", "dashboard.test"]:  # another port of the same host, and another host
            page.goto(f"http://{host}:{site.server_port}/")
            for method, url, body in [
                ("POST", f"{node.admin}/v1/lookup/reset", {"subject": {"kind": "key", "name": "erin"}}),
                ("PUT", f"{node.admin}/v1/exempt/client=erin", {}),
                ("POST", f"{node.http}/v1/reset", {"key": "erin"}),
                ("POST", f"{node.http}/v1/refund", {"key": "erin"}),
            ]:
                page.evaluate(script, [method, url, json.dumps(body)])
        site.shutdown()
    assert not node.allows("erin")
    assert "cross-site requests may not" in node.log.read_text(), "no request has reached the node"


def run_tests(browser: Browser, with_tokens: Node, without_tokens: Node, with_disk: Node) -> None:
    for node, token, tests in [
        (
            with_tokens,
            SUPPORT,
            [
                test_support_raises_the_limit_of_a_denied_customer,
                test_support_cannot_change_tiers_or_take_a_backup,
                test_usage_and_own_rules,
                test_names_and_reasons_stay_text,
                test_addresses,
                test_denials_that_a_lookup_cannot_explain,
                test_previews_when_requests_name_their_tier,
                test_a_stale_dialog_keeps_the_change_of_a_colleague,
                test_the_list_of_bans_omits_published_lists,
                test_bad_input,
                refresh_test.test_a_refresh_loses_no_click,
                refresh_test.test_a_refresh_keeps_focus_and_selection,
                test_support_cannot_raise_a_limit_for_everyone,
                test_times_name_their_zone,
                test_phone,
            ],
        ),
        (with_tokens, FULL, [test_an_operator_raises_a_limit_in_code_for_everyone]),
        (with_tokens, READ, [test_a_read_token_changes_nothing, test_a_customers_url_has_no_api_key]),
        (without_tokens, "", [test_a_hashed_key_stays_hidden, test_another_site_cannot_write]),
        (
            with_disk,
            SUPPORT,
            [
                bans_test.test_every_ban_can_be_reached,
                bans_test.test_a_ban_of_an_address_in_any_spelling,
                bans_test.test_a_visitor_whom_a_store_counts_by_a_wider_network,
            ],
        ),
        (
            with_disk,
            FULL,
            [
                limits_test.test_the_limit_of_a_store_has_no_raise_for_everyone,
                limits_test.test_a_raise_for_everyone_starts_from_the_numbers_in_the_code,
                limits_test.test_real_denials_come_before_those_of_dry_runs,
                limits_test.test_the_rules_that_deny_most_come_first,
                limits_test.test_a_restart_revives_no_raise_and_enforces_no_dry_run,
                keyboard_test.test_enter_confirms_and_the_focus_stays_in_place,
                keyboard_test.test_enter_confirms_nothing_unseen,
                keyboard_test.test_back_closes_only_the_dialog,
                scroll_test.test_results_come_into_view,
                failure_test.test_a_proxy_answers_for_the_node,
                failure_test.test_the_node_has_stopped,
            ],
        ),
    ]:
        with dashboard(browser, node, token) as page:
            for test in tests:
                test(page, node)
                print("ok", test.__name__, flush=True)


def main() -> None:
    program = os.path.abspath(sys.argv[1])
    with (
        tempfile.TemporaryDirectory() as folder,
        chromium() as browser,
        running_node(
            program, pathlib.Path(folder, "a"), {"rules": RULES, "admin-token-file": TOKENS}, "--zone=Rack-7"
        ) as with_tokens,
        running_node(
            program, pathlib.Path(folder, "b"), {"rules": RULES, "secret-file": "s" * 32}, "--names=hashed"
        ) as without_tokens,
        running_node(
            program,
            pathlib.Path(folder, "c"),
            {"rules": limits_test.RULES, "admin-token-file": TOKENS},
            f"--data-dir={folder}/data",
            "--shutdown-delay=0s",
        ) as with_disk,
    ):
        run_tests(browser, with_tokens, without_tokens, with_disk)


if __name__ == "__main__":
    main()
