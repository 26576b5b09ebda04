"""Tests that a refresh does not disturb the user. browser_test.py runs these tests."""

import uuid
from collections.abc import Callable
from typing import Any

from browser_node import Node
from browser_page import confirm, find, row
from playwright.sync_api import Page, Route, expect

# Makes the page refresh at once, and waits until it has put a text into its title, if only for a moment.
REFRESH_UNTIL_TITLE = """text => new Promise((resolve, reject) => {
    const hasText = record => [...record.addedNodes].some(node => node.textContent.includes(text));
    const observer = new MutationObserver(records => records.some(hasText) && resolve());
    observer.observe(document.querySelector("title"), {childList: true});
    document.dispatchEvent(new Event("visibilitychange"));
    setTimeout(() => reject(new Error("the page has not refreshed")), 30000);
})"""


def problem(text: str) -> dict[str, str]:
    return {"severity": "critical", "text": text, "advice": "Do nothing."}


def refresh_with(page: Page, change: Callable[[Any], None]) -> None:
    """Waits until the page has handled a status, which the function may change on its way to the page."""

    def answer(route: Route) -> None:
        status = route.fetch(url=route.request.url.replace("dashboard.test", "127.0.0.1")).json()
        status["problems"] = [problem(marker)]  # real problems come and go, which moves the page
        change(status)
        route.fulfill(json=status)

    marker = str(uuid.uuid4())
    page.route("**/v1/status", answer)  # the earlier routes stay, so that no real status gets through in between
    page.evaluate(REFRESH_UNTIL_TITLE, marker)


def denied(*names: str) -> Callable[[Any], None]:
    """Returns a change that lists these clients as denied, in this order."""

    def change(status: Any) -> None:
        times = {"since": status["time"], "last": status["time"]}
        status["refused"] = [
            {"client": name, "subject": {"kind": "key", "name": name}, "rule": "daily", "count": 9 - i} | times
            for i, name in enumerate(names)
        ]

    return change


def test_a_refresh_loses_no_click(page: Page, node: Node) -> None:
    assert node.allows("fay", cost=4)
    find(page, "fay")
    refresh_with(page, denied())
    row(page, "#usage", "daily").get_by_role("button", name="Reset").hover()
    page.mouse.down()
    refresh_with(page, lambda status: status["problems"].extend([problem("This moves the page down")] * 3))
    page.mouse.up()
    confirm(page.get_by_role("dialog"), "Cancel")

    page.get_by_role("link", name="ringlimit").click()
    refresh_with(page, denied("ann", "bob", "cy"))
    page.locator("#refused").get_by_role("link", name="bob").hover()
    page.mouse.down()
    refresh_with(page, denied("dee", "cy", "ann"))
    page.mouse.up()
    expect(page.locator("#summary h1")).to_have_text("bob")
    page.unroute_all(behavior="wait")


def test_a_refresh_keeps_focus_and_selection(page: Page, _: Node) -> None:
    page.get_by_role("link", name="ringlimit").click()
    refresh_with(page, denied("ann", "bob", "cy"))
    links = page.locator("#refused").get_by_role("link")
    links.filter(has_text="bob").focus()
    links.get_by_text("cy").evaluate("name => getSelection().selectAllChildren(name)")
    for names in [("bob", "cy", "ann"), ("dee", "ann", "bob", "eve", "cy"), ("bob", "cy")]:
        refresh_with(page, denied(*names))
        expect(links).to_have_text(list(names))
        expect(links.filter(has_text="bob")).to_be_focused()
        assert page.evaluate("getSelection().toString()") == "cy"
    page.unroute_all(behavior="wait")
