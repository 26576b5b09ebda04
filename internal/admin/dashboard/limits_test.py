"""Tests what the page says about limits: their order, dry runs, and raises. browser_test.py runs these tests."""

import datetime

from browser_node import FULL, Node, send
from browser_page import confirm, find, go_home, row, screenshot, start
from browser_process import wait_until
from playwright.sync_api import Page, expect

RULES = """
tiers:
  default:
    - {name: daily, algorithm: sliding_window_log, limit: 4, window: 24h}
  tried:
    - {name: hourly, algorithm: sliding_window_log, limit: 2, window: 1h}
    - {name: stricter, algorithm: sliding_window_log, limit: 1, window: 1h, shadow: true}
"""
SEARCH = {"name": "search", "algorithm": "token_bucket", "limit": 2, "burst": 5, "window_s": 3600}
EXPORT = {"name": "export", "algorithm": "sliding_window_log", "limit": 3, "window_s": 3600}


def put_raise(node: Node, entry: str, seconds: int, **numbers: int) -> None:
    until = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=seconds)
    status, body = send("PUT", f"{node.admin}/v1/raises/{entry}", numbers | {"until": until.isoformat()}, FULL)
    assert status < 300, body


def test_a_raise_for_everyone_starts_from_the_numbers_in_the_code(page: Page, node: Node) -> None:
    put_raise(node, "client=raised&rule=search", 3600, limit=20, burst=50)
    for key, limit, whole, denials in [
        ("raised", SEARCH, 50, 3),
        ("special", SEARCH | {"limit": 30, "burst": 70}, 70, 2),
        ("usual", SEARCH, 5, 1),
    ]:
        assert node.allows(key, limit=limit, cost=whole)
        assert not any([node.allows(key, limit=limit) for _ in range(denials)])
    go_home(page)
    expect(row(page, "#refused", "search")).to_have_count(3)
    dialog = start(page.locator("#denying"), "Raise for everyone")
    expect(dialog.get_by_label("New limit (now 2)")).to_have_value("4")
    expect(dialog.get_by_label("New burst (now 5)")).to_have_value("10")
    for limit, burst in [("1", "10"), ("4", "4"), ("2", "5")]:
        dialog.get_by_label("New limit").fill(limit)
        dialog.get_by_label("New burst").fill(burst)
        expect(dialog.locator(".outcome")).to_contain_text("must be higher")
        expect(dialog.get_by_role("button", name="Raise limit")).to_be_disabled()
    screenshot(page, "not-higher")
    dialog.get_by_label("New limit").fill("4")
    dialog.get_by_label("New burst").fill("10")
    expect(dialog.locator(".reasons")).to_contain_text("at least 4")
    expect(dialog.locator(".warning")).to_have_count(0)
    confirm(dialog, "Raise limit")
    assert node.allows("newcomer", limit=SEARCH, cost=10)


def test_the_limit_of_a_store_has_no_raise_for_everyone(page: Page, _: Node) -> None:
    go_home(page)
    expect(row(page, "#rules", "visit")).to_contain_text("1 client")
    expect(row(page, "#rules", "visit")).not_to_contain_text("shadow")
    expect(row(page, "#rules", "visit").get_by_role("button")).to_have_count(0)


def expect_real_denials_first(page: Page, node: Node, prefix: str) -> None:
    for i in range(6):  # each has more denials than any real one
        assert node.allows(f"{prefix}{i}", tier="tried")
        assert all([node.allows(f"{prefix}{i}", limit=EXPORT | {"shadow": True}, cost=2) for _ in range(6)])
    both = f"{prefix}both"
    assert [node.allows(both, tier="tried") for _ in range(3)] == [True, True, False]
    go_home(page)
    page.reload()  # the list is short again
    page.locator("#refused").get_by_role("button", name="more").click()
    expect(row(page, "#refused", both).filter(has_text="hourly")).not_to_contain_text("shadow")
    expect(row(page, "#refused", "export").first).to_contain_text("shadow mode, not enforced")
    is_dry_run = ["shadow" in text for text in page.locator("#refused td.text").all_inner_texts()]
    assert is_dry_run == sorted(is_dry_run), is_dry_run
    expect(page.locator("#denying")).not_to_contain_text("export")

    expect(find(page, both)).not_to_contain_text("stricter")
    expect(page.locator("#denials td.text")).to_contain_text(["hourly", "stricter (shadow mode"])
    expect(row(page, "#usage", "hourly")).not_to_contain_text("shadow")
    expect(row(page, "#usage", "stricter")).to_contain_text("shadow mode")


def test_real_denials_come_before_those_of_dry_runs(page: Page, node: Node) -> None:
    expect_real_denials_first(page, node, "before")


def test_the_rules_that_deny_most_come_first(page: Page, node: Node) -> None:
    assert node.allows("flood", cost=4)
    assert not any([node.allows("flood") for _ in range(20)])
    go_home(page)
    expect(page.locator("#rules td.text > code").first).to_have_text("default/daily")
    expect(page.locator("#rules td.text > code").nth(1)).to_have_text("search")


def test_a_restart_revives_no_raise_and_enforces_no_dry_run(page: Page, node: Node) -> None:
    put_raise(node, "client=tess&rule=export", 2, limit=30)
    assert node.allows("tess", limit=EXPORT, cost=10)
    wait_until(lambda: "export" not in send("GET", f"{node.admin}/v1/raises", token=FULL)[1], "the raise has ended")
    node.process.restart()

    expect(find(page, "tess").locator(".badge")).to_have_text("Denied")
    expect(row(page, "#usage", "export")).to_contain_text("10 of 3")
    expect(row(page, "#usage", "export")).not_to_contain_text("30 per")
    expect(page.locator("#raises")).to_contain_text("No raises.")
    expect(find(page, "before0").locator(".badge")).to_have_text("Allowed")
    expect(row(page, "#usage", "export")).to_contain_text("shadow mode")
    expect_real_denials_first(page, node, "after")
