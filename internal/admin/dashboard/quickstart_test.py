"""Finds Alice on the dashboard of the quick start, and resets, bans and unbans her. deploy/dockertest runs it."""

from browser_page import chromium, confirm, start
from playwright.sync_api import expect

with chromium() as browser:
    page = browser.new_page()
    page.goto("http://127.0.0.1:7704/")
    page.locator("#refused").get_by_role("link", name="alice").click()
    summary = page.locator("#summary")
    expect(summary.locator("h1")).to_have_text("alice")

    confirm(start(summary, "Reset all"), "Reset")
    expect(page.locator("#changes")).to_contain_text("reset")
    expect(summary.locator(".badge")).to_have_text("Allowed")

    confirm(start(summary, "Ban"), "Ban")
    expect(page.locator("#bans")).to_contain_text("banned by hand")
    confirm(start(page.locator("#bans"), "Unban"), "Unban")
    expect(summary.locator(".badge")).to_have_text("Allowed")
