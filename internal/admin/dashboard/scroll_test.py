"""Tests that results come into view in a window that is scrolled down. browser_test.py runs these tests."""

from browser_node import Node
from browser_page import confirm, find, start
from playwright.sync_api import Page, expect


def search_from_the_bottom(page: Page, text: str) -> None:
    page.get_by_role("searchbox").fill(text)
    page.evaluate("scrollTo(0, document.body.scrollHeight); document.getElementById('search').requestSubmit()")


def test_results_come_into_view(page: Page, node: Node) -> None:
    size = page.viewport_size
    page.set_viewport_size({"width": 700, "height": 360})
    node.ban("client=olga")
    find(page, "nobody")
    search_from_the_bottom(page, " ")
    expect(page.get_by_role("alert")).to_be_in_viewport(ratio=1)
    search_from_the_bottom(page, "olga")
    expect(page.get_by_role("heading", name="olga")).to_be_in_viewport(ratio=1)

    confirm(start(page.locator("#bans"), "Unban"), "Unban")
    expect(page.get_by_text("The ban was lifted.")).to_be_in_viewport(ratio=1)
    expect(page.locator("#bans")).to_be_in_viewport()
    page.set_viewport_size(size)
