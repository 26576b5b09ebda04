"""Tests the dashboard's client lookup in Chromium, against a real node.

Usage: browser_test.py PROGRAM, where PROGRAM is a build of cmd/ringlimit.
"""

import contextlib
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request

from playwright.sync_api import Page, expect, sync_playwright

TOKEN = "the-token-of-the-browser-test"
# A key that would do harm if the page took it for markup, or a shell for code.
ODD_KEY = "-<img src=x onerror=alert(1)> it's $(echo no) \\ key"
RULES = """
exempt: [{client: monitoring}]
blocked: [{ip: 192.0.2.0/24}]
tiers:
  default:
    - {name: daily, algorithm: sliding_window_log, limit: 4, window: 24h}
    - {name: logins, route_pattern: POST /login, by: [ip], algorithm: sliding_window_log, limit: 1, window: 1h, block_for: 2h}
    - {name: seats, by: [client, attribute org], algorithm: sliding_window_log, limit: 1, window: 1h}
  free:
    - {name: hourly, algorithm: sliding_window_log, limit: 1, window: 1h}
  pro:
    - {name: trial, by: [client, route], route_pattern: GET /a, algorithm: sliding_window_log, limit: 7, window: 1h, shadow: true}
  team:
    - {name: pooled, by: [account], algorithm: sliding_window_log, limit: 9, window: 1h}
accounts:
  globex: {tier: team}
clients:
  member: {account: globex}
  acme: {tier: pro, rules: [{name: contract, algorithm: sliding_window_log, limit: 1000, window: 24h}]}
"""


def free_addresses(names):
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in names]
        return {name: f"127.0.0.1:{s.getsockname()[1]}" for name, s in zip(names, sockets)}


class Node:
    def __init__(self, program, folder):
        self.addresses = free_addresses(["http", "grpc", "peer", "gossip", "admin"])
        self.program = program
        self.token_file = folder / "token"
        self.log = folder / "node.log"
        self.token_file.write_text(TOKEN)
        (folder / "rules.yaml").write_text(RULES)
        flags = [f"--{name}={address}" for name, address in self.addresses.items()]
        flags += [f"--rules={folder}/rules.yaml", f"--admin-token-file={self.token_file}", "--deadline=5s", "--zone=Rack-7"]
        with self.log.open("w") as log:
            self.process = subprocess.Popen([program, "serve", *flags], stdout=log, stderr=log)

    def wait_until_serving(self):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for _ in range(600):
            with contextlib.suppress(OSError), direct.open(f"http://{self.addresses['http']}/readyz?serving"):
                return
            time.sleep(0.1)
        raise TimeoutError(self.log.read_text())

    def check(self, key, *flags):
        subprocess.run([self.program, "check", f"--server={self.addresses['http']}", *flags, "--", key], capture_output=True)

    def paste(self, line):
        """Runs a command from the page in a shell, in which ringlimit talks to this node."""
        function = """ringlimit() {
            if [ "$1" = reset ]; then "$PROGRAM" "$1" --server "$HTTP" "${@:2}"
            else "$PROGRAM" "$1" --admin "$ADMIN" --admin-token-file "$TOKEN_FILE" "${@:2}"; fi
        }"""
        env = {"PROGRAM": self.program, "HTTP": self.addresses["http"], "ADMIN": self.addresses["admin"], "TOKEN_FILE": self.token_file}
        subprocess.run(["bash", "-c", f"{function}\n{line}"], env=os.environ | env, check=True)


def look_up(page, key, ip="", account=""):
    page.get_by_label("Account", exact=True).fill(account)
    page.get_by_label("Key", exact=True).fill(key)
    page.get_by_label("IP address").fill(ip)
    page.get_by_role("button", name="Look up").click()
    return page.locator("#lookup-result")


def test_account(page, node):
    node.check("member", "--cost=2")
    result = look_up(page, "member")
    expect(result).to_contain_text("Its account globex is in the tier team")
    expect(result.locator(".command code")).to_have_text(["ringlimit reset member", "ringlimit reset --account globex"])
    result = look_up(page, "", account="globex")
    expect(result).to_contain_text("The account globex is in the tier team")
    expect(result.get_by_role("row").filter(has_text="pooled")).to_contain_text("2 of 9")
    expect(result.locator(".command code")).to_have_text("ringlimit reset --account globex")


def test_usage_and_own_rules(page, node):
    node.check("acme", "--cost=250")
    result = look_up(page, "acme")
    expect(result).to_contain_text("acme is in the tier pro")
    expect(result).to_contain_text("Allowed")
    row = result.get_by_role("row").filter(has_text="contract")
    expect(row).to_contain_text("own rule of acme")
    expect(row).to_contain_text("250 of 1,000")
    filled, whole = row.locator(".bar rect").bounding_box(), row.locator(".bar").bounding_box()
    assert abs(filled["width"] / whole["width"] - 0.25) < 0.02, (filled, whole)
    expect(result.get_by_role("row").filter(has_text="trial")).to_contain_text("shadow mode")
    expect(result).to_contain_text("logins (needs ip)")
    expect(result.locator(".command code")).to_have_text("ringlimit reset acme")
    expect(page.locator("#rules").get_by_role("row").filter(has_text="contract")).to_contain_text("acme")


def test_denial_and_reset(page, node):
    node.check(ODD_KEY, "--cost=4")
    node.check(ODD_KEY)
    expect(page.locator("#refused")).to_contain_text(ODD_KEY)
    result = look_up(page, ODD_KEY)
    expect(result).to_contain_text(f"{ODD_KEY} is in the tier default")
    expect(result).to_contain_text("daily is used up until")
    expect(result).to_contain_text("daily denied it 1 time")
    expect(page.locator("img")).to_have_count(0)
    node.paste(result.locator(".command code").inner_text())
    expect(look_up(page, ODD_KEY)).to_contain_text("0 of 4")


def test_blocks(page, node):
    for _ in range(2):
        node.check("bob", "--route=POST /login", "--ip=198.51.100.7")
    result = look_up(page, "bob", "198.51.100.7")
    expect(result).to_contain_text("it exceeded logins, which blocks it until")
    node.paste(result.locator(".command code").inner_text())
    expect(look_up(page, "bob", "198.51.100.7").get_by_role("row").filter(has_text="logins")).to_contain_text("0 of 1")
    expect(result).not_to_contain_text("Blocked")

    expect(look_up(page, "bob", "192.0.2.9")).to_contain_text("the address 192.0.2.0/24 is on the list blocked")
    node.paste(result.locator(".command code").filter(has_text="unblock").inner_text())
    expect(look_up(page, "bob", "192.0.2.9")).to_contain_text("Allowed")
    expect(look_up(page, "monitoring")).to_contain_text("Exempt")


def test_address_in_another_tier(page: Page, node: Node) -> None:
    node.check("ip:2001:db8:0:1::", "--tier=free")
    result = look_up(page, "2001:DB8:0:1::5")
    expect(result).to_contain_text("Denied: hourly (for requests that name the tier free) is used up")
    node.paste(result.locator(".command code").inner_text())
    expect(look_up(page, "2001:DB8:0:1::5")).to_contain_text("Allowed")


def test_listed_client_is_never_allowed(page: Page, node: Node) -> None:
    # A lookup of the key alone sees neither cause.
    for key, flag in [("carol", "--attribute=org=x"), ("dave", "--cost=3")]:
        result = look_up(page, key)
        expect(result).to_contain_text("Allowed")
        node.check(key, flag)
        node.check(key, flag)
        expect(page.locator("#refused")).to_contain_text(key)
        assert "Allowed" not in result.inner_text()
        expect(look_up(page, key)).to_contain_text("Recently denied")
    expect(look_up(page, "caro")).to_contain_text("Allowed")


def test_broken_address(page: Page, node: Node) -> None:
    key = "203.0.113.256"
    result = look_up(page, key)
    expect(result.get_by_role("alert")).to_contain_text("not a valid IP address")
    page.get_by_label("Literal").check()
    expect(look_up(page, key)).to_contain_text("0 of 4")
    page.get_by_label("Literal").uncheck()
    node.check(key, "--literal")  # a key with usage needs no mark
    expect(look_up(page, key)).to_contain_text("1 of 4")
    node.paste(result.locator(".command code").inner_text())


def test_bad_input(page, _):
    result = look_up(page, "bob", "nonsense")
    expect(result.get_by_role("alert")).to_contain_text("ip:")
    expect(result.get_by_role("row")).to_have_count(0)


def test_zone(page, node):
    expect(page.locator("#cluster .node")).to_contain_text("zone rack-7")


def run_tests(browser, node):
    page = browser.new_page()
    urls, errors = [], []
    page.on("request", lambda request: urls.append(request.url))
    page.on("pageerror", errors.append)
    # Under a name other than localhost, the node asks for a token. So the lookups use a session.
    page.goto("http://" + node.addresses["admin"].replace("127.0.0.1", "dashboard.test"))
    page.get_by_label("Admin token").fill(TOKEN)
    page.get_by_role("button", name="Sign in").click()
    for test in [
        test_usage_and_own_rules,
        test_account,
        test_denial_and_reset,
        test_blocks,
        test_address_in_another_tier,
        test_listed_client_is_never_allowed,
        test_broken_address,
        test_bad_input,
        test_zone,
    ]:
        test(page, node)
        print("ok", test.__name__)
    assert not errors, errors
    for text in [*urls, page.url, node.log.read_text()]:
        assert "onerror" not in text and "bob" not in text, f"a key is in {text}"


def main():
    expect.set_options(timeout=30_000)
    chromium = shutil.which("chromium") or sys.exit("chromium is not on the PATH")
    flags = ["--no-proxy-server", "--disable-quic", "--host-resolver-rules=MAP dashboard.test 127.0.0.1, MAP * ~NOTFOUND"]
    with tempfile.TemporaryDirectory() as folder, sync_playwright() as playwright:
        node = Node(os.path.abspath(sys.argv[1]), pathlib.Path(folder))
        try:
            node.wait_until_serving()
            run_tests(playwright.chromium.launch(executable_path=chromium, args=flags), node)
        finally:
            node.process.kill()
            node.process.wait()


if __name__ == "__main__":
    main()
