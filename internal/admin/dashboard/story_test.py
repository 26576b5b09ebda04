"""Tells the same story in six setups, in Chromium: support finds a denied customer, sees the true reason, and uses
each button that is offered. The next real request must agree with the page each time.

Usage: story_test.py RINGLIMIT SHOP PYTHON [SETUP...], with builds of cmd/ringlimit and testdata/shop, and a Python that
has Flask-Limiter. If the variable SCREENSHOTS names a directory, the test saves pictures of the page there.
"""

import contextlib
import os
import pathlib
import re
import sys
import tempfile
import time
from collections.abc import Iterator

from browser_page import chromium, confirm, find, row, screenshot, start
from browser_setups import QUOTA, SETUPS, Customer, Programs, Setup
from playwright.sync_api import Browser, Locator, Page, Route, expect


class Story:
    def __init__(self, name: str, setup: Setup, customer: Customer, page: Page) -> None:
        self.name = name
        self.setup = setup
        self.customer = customer
        self.page = page
        self.summary = page.locator("#summary")
        self.badge = page.locator("#summary .badge")
        self.limit = row(page, "#usage", customer.limit).first  # an unknown plan has a row for each tier

    def tell(self) -> None:
        self.use_quota(QUOTA)
        assert not self.allows()
        if self.customer.search != self.customer.user:  # the nodes count under another name
            find(self.page, self.customer.user)
            expect(self.badge).to_have_text(re.compile("Denied|Unknown"))
        find(self.page, self.customer.search)
        self.expect_used_up()
        self.refresh()
        counted = QUOTA + 2 if self.setup.counts_denials else QUOTA
        expect(self.limit).to_contain_text(f"{counted} of {QUOTA}")
        self.expect_buttons()
        self.expect_no_wrong_tier()
        expect(self.page.locator("#verdict")).not_to_contain_text("There are no limits")
        self.screenshot("denied")
        if "Raise" in self.customer.buttons:
            self.raise_limit()
        self.reset(self.limit, "Reset")
        self.use_quota(QUOTA - 1)
        self.refresh()
        self.expect_used_up()
        self.reset(self.summary, "Reset all")
        if "Ban" in self.customer.buttons:
            self.ban()

    def raise_limit(self) -> None:
        dialog = start(self.limit, "Raise")
        dialog.get_by_label("New limit").fill("20")
        dialog.get_by_label("Reason").fill("ticket 7")
        expect(dialog.locator(".outcome")).to_contain_text("20")
        self.screenshot("raising")
        confirm(dialog, "Raise limit")
        expect(self.limit).to_contain_text(f"{QUOTA} of 20")
        self.expect_allowed()
        expect(self.page.locator("#changes")).to_contain_text("raised")
        self.expect_no_wrong_tier()
        self.screenshot("raised")
        confirm(start(row(self.page, "#raises", "ticket 7"), "End now"), "End raise")
        self.expect_used_up()
        self.screenshot("ended")
        self.expect_no_wrong_tier()

    def reset(self, place: Locator, label: str) -> None:
        confirm(start(place, label), "Reset")
        expect(self.badge).to_have_text(re.compile("Allowed|Unknown"))  # a reset may leave no trace of the customer
        assert self.allows()
        self.refresh()
        expect(self.limit).to_contain_text(f"1 of {QUOTA}")
        expect(self.badge).to_have_text("Allowed")

    def ban(self) -> None:
        reason = f"scraping {self.customer.limit}"  # the overview may still list the ban of an earlier story
        dialog = start(self.summary, "Ban")
        dialog.get_by_label("Reason").fill(reason)
        confirm(dialog, "Ban")
        self.expect_denied("ban|block")
        self.page.get_by_role("link", name="ringlimit").click()
        expect(row(self.page, "#all-bans", reason)).to_be_visible()
        self.screenshot("overview")
        row(self.page, "#all-bans", reason).get_by_role("link").click()
        confirm(start(row(self.page, "#bans", reason), "Unban"), "Unban")
        self.expect_allowed()

    def allows(self) -> bool:
        return self.setup.allows(self.customer.user)

    def use_quota(self, remaining: int) -> None:
        assert [self.allows() for _ in range(remaining)] == [True] * remaining

    def refresh(self) -> None:
        self.summary.get_by_role("button", name="Refresh").click()

    def expect_allowed(self) -> None:
        expect(self.badge).to_have_text("Allowed")
        assert self.allows()

    def expect_denied(self, reason: str) -> None:
        expect(self.badge).to_have_text("Denied")
        expect(self.summary.locator("p").first).to_contain_text(re.compile(reason))
        assert not self.allows()

    def expect_used_up(self) -> None:
        self.expect_denied(f"{self.customer.limit}.* used up")

    def expect_no_wrong_tier(self) -> None:
        if self.customer.tier:
            expect(self.page.locator("#plan dd").first).to_have_text(re.compile(f"^({self.customer.tier}$|unknown)"))

    def expect_buttons(self) -> None:
        labels = self.summary.or_(self.limit).get_by_role("button").all_inner_texts()
        assert {label.removesuffix("…") for label in labels} == {"Refresh", *self.customer.buttons}, labels

    def screenshot(self, moment: str) -> None:
        screenshot(self.page, f"{self.name}-{self.customer.limit}-{moment}")


def repeat_incomplete_lookup(route: Route) -> None:
    """On a busy machine, a node can answer too late. A user would then press Refresh; the story does not."""
    response = route.fetch()
    for _ in range(5):
        if response.ok and response.json().get("incomplete"):
            response = route.fetch()
    route.fulfill(response=response)


@contextlib.contextmanager
def dashboard(browser: Browser, setup: Setup) -> Iterator[Page]:
    """Opens the dashboard, and signs in if the setup has tokens."""
    errors: list[Exception] = []
    credentials = {"username": "staff", "password": setup.password} if setup.password else None
    with browser.new_context(http_credentials=credentials, locale="en-US", timezone_id="Europe/Berlin") as context:
        page = context.new_page()
        page.on("pageerror", lambda error: errors.append(error))
        page.route("**/v1/lookup", repeat_incomplete_lookup)
        page.goto(setup.dashboard)
        if setup.token:
            page.get_by_label("Admin token").fill(setup.token)
            page.get_by_role("button", name="Sign in").click()
        expect(page.locator("#overview")).to_be_visible()
        yield page
        page.unroute_all(behavior="wait")
    assert not errors, errors


def wait_for_a_window_that_lasts() -> None:
    """Waits for the next day if this one is about to end in UTC, because a monthly quota may start again with it."""
    day = 24 * 60 * 60
    seconds_left = day - time.time() % day
    if seconds_left < 5 * 60:
        time.sleep(seconds_left + 1)


def main() -> None:
    programs = Programs(ringlimit=os.path.abspath(sys.argv[1]), shop=os.path.abspath(sys.argv[2]), python=sys.argv[3])
    setups = {start_setup.__name__: start_setup for start_setup in SETUPS}
    with chromium() as browser:
        for name in sys.argv[4:] or setups:
            wait_for_a_window_that_lasts()
            with (
                tempfile.TemporaryDirectory() as folder,
                setups[name](programs, pathlib.Path(folder)) as setup,
                dashboard(browser, setup) as page,
            ):
                for customer in setup.customers:
                    Story(name, setup, customer, page).tell()
            print("ok", name, flush=True)


if __name__ == "__main__":
    main()
