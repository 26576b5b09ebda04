"""Tests the dialogs with the keyboard and the browser's Back button. browser_test.py runs these tests."""

from browser_node import Node
from browser_page import find, row
from playwright.sync_api import Locator, Page, expect


def open_with_enter(place: Locator, label: str) -> Locator:
    """Opens a dialog, and waits for its preview."""
    place.get_by_role("button", name=label).press("Enter")
    dialog = place.page.get_by_role("dialog")
    expect(dialog.locator(".reasons")).to_be_visible()
    return dialog


def test_enter_confirms_and_the_focus_stays_in_place(page: Page, node: Node) -> None:
    assert node.allows("kim", cost=4)
    summary = find(page, "kim")
    daily = row(page, "#usage", "daily")
    open_with_enter(daily, "Reset")
    page.keyboard.press("Enter")
    expect(page.locator("#message")).to_have_text("The quota was reset.")
    expect(daily.get_by_role("button")).to_have_text(["Raise…"])
    expect(daily.get_by_role("button")).to_be_focused()

    open_with_enter(summary, "Ban")
    page.keyboard.type("ticket 9\n")  # without waiting for the new preview
    expect(page.locator("#bans")).to_contain_text("ticket 9")
    expect(summary.get_by_role("button", name="Change ban")).to_be_focused()
    assert not node.allows("kim")


def test_enter_confirms_nothing_unseen(page: Page, node: Node) -> None:
    assert node.allows("lou", cost=4)
    find(page, "lou")
    daily = row(page, "#usage", "daily")
    dialog = page.get_by_role("dialog")
    daily.get_by_role("button", name="Reset").focus()
    page.keyboard.down("Enter")
    expect(dialog.locator(".reasons")).to_be_visible()
    page.keyboard.down("Enter")  # the key repeats
    page.keyboard.up("Enter")
    expect(dialog.get_by_role("button", name="Reset")).to_be_enabled()
    page.keyboard.press("Escape")
    expect(page.locator("dialog")).to_have_count(0)
    assert not node.allows("lou")

    open_with_enter(daily, "Raise")
    node.ban("client=lou")
    page.keyboard.type("0\n")
    expect(dialog.locator(".warning")).to_contain_text("banned")
    expect(dialog.get_by_role("button", name="Raise limit")).to_be_enabled()
    page.keyboard.press("Enter")
    expect(page.locator("#raises")).to_contain_text("daily")


def test_back_closes_only_the_dialog(page: Page, _: Node) -> None:
    earlier = page.url
    summary = find(page, "ned")
    url = page.url
    for leave in [page.go_back, lambda: page.keyboard.press("Escape"), page.get_by_text("Cancel").click]:
        open_with_enter(summary, "Ban")
        leave()
        expect(page.locator("dialog")).to_have_count(0)
        expect(summary.get_by_role("button", name="Ban")).to_be_focused()
        expect(page).to_have_url(url)
    page.go_back()
    expect(page).to_have_url(earlier)
