"""Tests what the page says when it gets no answer from the node. browser_test.py runs these tests."""

from browser_node import Node
from browser_page import confirm, find, refresh, start
from playwright.sync_api import Page, expect


def test_a_proxy_answers_for_the_node(page: Page, _: Node) -> None:
    summary = find(page, "pia")
    dialog = start(summary, "Ban")
    for status, advice in [(502, "The node may have stopped. Your change may not"), (200, "wants you to sign in")]:
        page.route("**/v1/blocked/**", lambda route, _, status=status: route.fulfill(status=status, body="<p>"))
        dialog.get_by_role("button", name="Ban").click()
        expect(dialog.get_by_role("alert")).to_contain_text(advice)
        dialog.get_by_role("button", name="Check again").click()
    page.unroute_all(behavior="wait")
    confirm(dialog, "Ban")
    expect(summary.locator(".badge")).to_have_text("Denied")


def test_the_node_has_stopped(page: Page, node: Node) -> None:
    unreachable = "cannot be reached. It may have stopped, or your network may be down."
    summary = find(page, "quin")
    dialog = start(summary, "Ban")
    expect(dialog.locator(".reasons")).to_be_visible()
    node.process.kill()
    dialog.get_by_role("button", name="Ban").click()
    expect(dialog.get_by_role("alert")).to_contain_text(f"{unreachable} Your change may not have been made.")
    dialog.get_by_role("button", name="Check again").click()
    expect(dialog.get_by_role("alert")).not_to_contain_text("Your change")
    expect(dialog.get_by_role("alert")).to_contain_text(unreachable)
    confirm(dialog, "Cancel")

    summary.get_by_role("button", name="Refresh").click()
    expect(page.locator("#customer").get_by_role("alert")).to_contain_text(unreachable)
    page.get_by_role("searchbox").fill("quin")
    page.get_by_role("button", name="Find").click()
    expect(page.locator("#message")).to_contain_text(unreachable)
    refresh(page)
    expect(page.locator("#verdict")).to_contain_text(f"{unreachable} Other nodes")
