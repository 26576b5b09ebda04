"""Starts Chromium, and operates the dashboard as a user does."""

import contextlib
import os
import shutil
import sys
from collections.abc import Iterator

from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright


@contextlib.contextmanager
def chromium() -> Iterator[Browser]:
    """Starts a browser that can reach only this machine, which it also knows as dashboard.test."""
    expect.set_options(timeout=30_000)
    program = shutil.which("chromium") or sys.exit("chromium is not on the PATH")
    flags = [
        "--no-proxy-server",
        "--disable-quic",
        "--host-resolver-rules=MAP dashboard.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ]
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program, args=flags)


def find(page: Page, text: str) -> Locator:
    """Searches for a customer, and returns the summary."""
    box = page.get_by_role("searchbox")
    box.fill(text)
    box.press("Enter")
    expect(box).to_be_empty()
    return page.locator("#summary")


def refresh(page: Page) -> None:
    """Makes the page ask for the status now, as it does when the user returns to its tab."""
    page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")


def screenshot(page: Page, name: str) -> None:
    """Saves a picture of the page if the variable SCREENSHOTS names a directory."""
    if folder := os.environ.get("SCREENSHOTS"):
        page.screenshot(path=f"{folder}/{name}.png", full_page=True)


def go_home(page: Page) -> None:
    page.get_by_role("link", name="ringlimit").click()


def row(page: Page, section: str, text: str) -> Locator:
    return page.locator(section).locator("tr").filter(has_text=text)


def start(place: Locator, label: str) -> Locator:
    """Presses a button, and returns its dialog."""
    place.get_by_role("button", name=label).click()
    return place.page.get_by_role("dialog")


def confirm(dialog: Locator, label: str) -> None:
    dialog.get_by_role("button", name=label, exact=True).click()
    expect(dialog.page.locator("dialog")).to_have_count(0)
