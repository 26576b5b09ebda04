"""The six ways of using ringlimit in which story_test.py tells its story. Each allows a customer three requests."""

import contextlib
import dataclasses
import pathlib
import urllib.error
import urllib.request
from collections.abc import Iterator

from browser_node import DIRECT, NodeProcess, running_node, send
from browser_process import copy_with, free_address, nginx_command, port_of, running, wait_until

REPOSITORY = pathlib.Path(__file__).resolve().parents[3]
TESTDATA = pathlib.Path(__file__).resolve().parent / "testdata"

QUOTA = 3
SUPPORT_TOKEN = "the-token-that-helps"
ALL_BUTTONS = frozenset({"Raise", "Reset", "Reset all", "Ban"})


@dataclasses.dataclass(frozen=True)
class Programs:
    ringlimit: str
    shop: str  # a build of testdata/shop
    python: str  # an interpreter that has Flask-Limiter


@dataclasses.dataclass(frozen=True)
class Customer:
    user: str  # as the application knows the customer
    search: str  # what support types into the search box
    limit: str  # the name of the limit that the customer uses up
    buttons: frozenset[str] = ALL_BUTTONS  # those that would have an effect
    tier: str = ""


@dataclasses.dataclass(frozen=True)
class Setup:
    application: str  # a URL that takes the user from the header X-User
    dashboard: str
    customers: list[Customer]
    token: str = ""
    password: str = ""  # of the user staff, if a proxy asks for it
    counts_denials: bool = False

    def allows(self, user: str) -> bool:
        """Makes a real request."""
        try:
            with DIRECT.open(urllib.request.Request(self.application, headers={"X-User": user}), timeout=60):
                return True
        except urllib.error.HTTPError as error:
            assert error.code in (403, 429), error
            return False


PLANS = """
tiers:
  default: [{name: monthly, algorithm: fixed_window, limit: 1, window: month}]
  pro: [{name: monthly, algorithm: fixed_window, limit: 3, window: month}]
clients:
  alice: {tier: pro}
"""


@contextlib.contextmanager
def plans_in_rules(programs: Programs, folder: pathlib.Path) -> Iterator[Setup]:
    files = {"rules": PLANS, "config": 'identity: {key: ["header:X-User"], address_limit: "off"}'}
    with running_node(programs.ringlimit, folder / "node", files) as node:
        yield Setup(f"{node.http}/v1/authorize", node.admin, [Customer("alice", "alice", "monthly", tier="pro")])


GATEWAY_TOKEN = "the-token-of-the-gateway"
PRODUCTION_FILES = {
    "rules": """
tiers:
  default:
    - {name: rate, algorithm: token_bucket, limit: 100, window: 1s, durability: async}
    - {name: monthly, counter: monthly, algorithm: fixed_window, limit: 1, window: month}
  paid:
    - {name: rate, algorithm: token_bucket, limit: 100, window: 1s, durability: async}
    - {name: monthly, counter: monthly, algorithm: fixed_window, limit: 3, window: month}
  team:
    - {name: monthly, counter: monthly, algorithm: fixed_window, limit: 100000, window: month}
    - {name: pooled, by: [account], algorithm: fixed_window, limit: 3, window: month}
""",
    "config": """
expect: 3
names: hashed
admin_require_token: true
deadline: 5s
identity:
  key: ["header:X-Auth-User"]
  tier: X-Tier
  attributes: {account: "header:X-Account"}
  trusted_proxies: [127.0.0.1]
  address_limit: "off"
""",
    "secret-file": "s" * 32,
    "token-file": f"{GATEWAY_TOKEN} check\n",
    "admin-token-file": f"{SUPPORT_TOKEN} support sam\n",
}


@contextlib.contextmanager
def production_cluster(program: str, folder: pathlib.Path) -> Iterator[list[NodeProcess]]:
    gossip = {name: free_address() for name in ("node1", "node2", "node3")}
    with contextlib.ExitStack() as stack:
        nodes = []
        for name, address in gossip.items():
            flags = [f"--join={','.join(gossip.values())}", f"--data-dir={folder / name}"]
            addresses = {"gossip": address, "http": free_address(), "admin": free_address()}
            node = NodeProcess(program, folder, name, flags, files=PRODUCTION_FILES, addresses=addresses)
            stack.callback(node.kill)
            node.start()
            nodes.append(node)
        for node in nodes:
            node.wait_until_serving()
        yield nodes


@contextlib.contextmanager
def production_guide(programs: Programs, folder: pathlib.Path) -> Iterator[Setup]:
    gateway, application, authentication, dashboard = (free_address() for _ in range(4))
    examples = REPOSITORY / "examples/gateways/nginx"
    with production_cluster(programs.ringlimit, folder) as nodes:
        edits = {f"127.0.0.1:77{i}0": node.address for i, node in enumerate(nodes)} | {
            "listen 80;": f"listen {gateway};",
            "127.0.0.1:8080": application,
            '"TOKEN"': f'"{GATEWAY_TOKEN}"',
            "# include /etc/nginx/": "include ",
            "$when_gone open": "$when_gone closed",
            "250ms": "60s",
            "500ms": "60s",
        }
        copy_with(examples / "ringlimit.conf", folder, edits)
        copy_with(examples / "authenticate.conf", folder, {"127.0.0.1:9000": authentication})
        addresses = {
            "APP_ADDRESS": application,
            "AUTHENTICATION_ADDRESS": authentication,
            "DASHBOARD_ADDRESS": dashboard,
            "ADMIN_ADDRESS": nodes[0].addresses["admin"],
        }
        copy_with(TESTDATA / "nginx.conf", folder, addresses)
        (folder / "staff").write_text("staff:{PLAIN}sesame\n")
        with running(nginx_command(folder, "nginx.conf"), folder, [gateway, dashboard]):
            customers = [
                Customer("sk_live_paying//1", "sk_live_paying//1", "monthly", tier="paid"),
                Customer("sk_live_member", "globex", "pooled", tier="team"),
            ]
            yield Setup(f"http://{gateway}/", f"http://{dashboard}/ringlimit/", customers, SUPPORT_TOKEN, "sesame")
            assert "sk_live" not in (folder / "access.log").read_text()


@contextlib.contextmanager
def go_limiter(programs: Programs, folder: pathlib.Path) -> Iterator[Setup]:
    shop, admin = free_address(), free_address()
    with running([programs.shop, shop, admin], folder, [shop, admin], RINGLIMIT_DEADLINE="5s"):
        yield Setup(f"http://{shop}/", f"http://{admin}/", [Customer("carl", "carl", "sms")])


@contextlib.contextmanager
def node_store(programs: Programs, folder: pathlib.Path) -> Iterator[Setup]:
    shop = free_address()
    script = str(TESTDATA / "express.mjs")
    with (
        running_node(programs.ringlimit, folder / "node", {"rules": "tiers: {default: []}"}) as node,
        running(["node", script, port_of(shop), node.http.removeprefix("http://")], folder, [shop]),
    ):
        customer = Customer("dana", "dana", "login", ALL_BUTTONS - {"Raise"})
        yield Setup(f"http://{shop}/login", node.admin, [customer], counts_denials=True)


@contextlib.contextmanager
def python_store(programs: Programs, folder: pathlib.Path) -> Iterator[Setup]:
    shop = free_address()
    command = [programs.python, "-B", str(TESTDATA / "flask_shop.py"), port_of(shop)]
    sdk = str(REPOSITORY / "sdk/python/src")
    files = {"config": "names: hashed", "secret-file": "s" * 32}
    with (
        running_node(programs.ringlimit, folder / "node", files) as node,
        running([*command, node.http.removeprefix("http://")], folder, [shop], PYTHONPATH=sdk),
    ):
        customer = Customer("127.0.0.1", "127.0.0.1", "3 per day", ALL_BUTTONS - {"Raise"})
        yield Setup(f"http://{shop}/", node.admin, [customer], counts_denials=True)


@contextlib.contextmanager
def envoy(programs: Programs, folder: pathlib.Path) -> Iterator[Setup]:
    gateway, http, grpc, admin = (free_address() for _ in range(4))
    variables = (
        dict.fromkeys(["HOST", "GRPC_HOST", "DEBUG_HOST"], "127.0.0.1")
        | dict.fromkeys(["RINGLIMIT_PEER", "RINGLIMIT_GOSSIP"], "127.0.0.1:0")
        | dict.fromkeys(["RINGLIMIT_DEADLINE", "RINGLIMIT_ENVOY_DEADLINE"], "5s")
        | {"PORT": port_of(http), "GRPC_PORT": port_of(grpc), "DEBUG_PORT": "0", "RINGLIMIT_ADMIN": admin}
        | {"RUNTIME_ROOT": str(TESTDATA / "envoy"), "USE_STATSD": "false"}
    )
    ports = {"APP_PORT": port_of(gateway), "HTTP_PORT": port_of(http), "GRPC_PORT": port_of(grpc)}
    copy_with(TESTDATA / "envoy/envoy.yaml", folder, ports)
    with (
        running([programs.ringlimit, "ratelimit"], folder, [http, grpc, admin], **variables),
        running(["envoy", "-c", "envoy.yaml", "--concurrency", "1", "--disable-hot-restart"], folder, [gateway]),
    ):
        wait_until(lambda: send("GET", f"http://{http}/healthcheck")[0] == 200, "the node is healthy")
        yield Setup(f"http://{gateway}/", f"http://{admin}/", [Customer("erin", "erin", "user")])


SETUPS = [plans_in_rules, production_guide, go_limiter, node_store, python_store, envoy]
