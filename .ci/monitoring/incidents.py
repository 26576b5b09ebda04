"""Checks the alerts and the Grafana panels during rollouts and incidents.

The argument is a directory that has the programs ringlimit and service, and gets the logs. The step
.ci/nightly-steps/monitoring runs this script in new network and PID namespaces.
"""

import os
import subprocess
import sys
import time
import traceback
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from programs import Traffic, get, jobs, wait_until
from prometheus import WINDOW_SECONDS, Prometheus

GO_PANELS = {"Services: checks for the servers", "Services: decided by on_failure"}
SDK_PANELS = {"Services: failing instances in Node.js and Python"}
# No setup here has regions, leases or estimates.
UNUSED_PANELS = {
    "Counters that borrow from other regions",
    "Links to other regions",
    "Round trip to other regions",
    "Regions without the latest list",
    "Allowed from leases, by rule",
    "Actual cost compared with the estimate, by rule",
}
# These expressions describe a node that is stopped or joining. Their alerts wait for longer than a restart takes.
RESTARTING = {"Down", "TooFewNodes", "NotServing", "NoReplicas", "RuleFileWaiting"}


@contextmanager
def dropping(ports: str) -> Iterator[None]:
    """Drop the packets to some ports in this network namespace."""
    table = f"table ip outage {{ chain out {{ type filter hook output priority 0; tcp dport {{ {ports} }} drop; }}; }}"
    subprocess.run(["nft", table], check=True)
    try:
        yield
    finally:
        subprocess.run(["nft", "delete table ip outage"], check=True)


class Incidents:
    def __init__(self) -> None:
        self.jobs = jobs()
        for programs in self.jobs.values():
            for program in programs:
                program.start()
            for program in programs:
                program.wait_until_ready()
        self.traffic = {job: [Traffic(instance) for instance in self.jobs[job]] for job in ["search", "shop", "web"]}
        self.prometheus = Prometheus(9090, self.jobs)
        self.without_servers = Prometheus(9091, {"search": self.jobs["search"]})

    def expect(self, *alerts: str) -> None:
        """Wait until exactly these alerts have a true expression."""
        wait_until(
            lambda: self.prometheus.alerts() == set(alerts),
            lambda: f"the alerts are {self.prometheus.alerts()}, want {alerts}",
        )
        assert not self.prometheus.failing_rules(), self.prometheus.failing_rules()

    def empty_panels(self) -> list[str]:
        of_nodes = self.prometheus.panels("ringlimit").keys() - GO_PANELS - SDK_PANELS - UNUSED_PANELS
        # An embedded node has no admission queue.
        setups = {"ringlimit": of_nodes, "search": of_nodes - {"Overload"}, "shop": GO_PANELS, "web": SDK_PANELS}
        shown = {job: self.prometheus.panels(job) for job in setups}
        return [f"{title} for {job}" for job, titles in setups.items() for title in titles if not shown[job][title]]

    def every_panel_has_data(self) -> None:
        wait_until(lambda: not self.empty_panels(), lambda: f"these panels are empty: {self.empty_panels()}")
        assert self.prometheus.menu("job") == {"ringlimit", "search"}
        assert self.prometheus.menu("service") == {"shop", "web"}
        self.expect()

    def a_service_may_have_its_own_job_name(self) -> None:
        assert self.without_servers.values("ringlimit_members") == [3, 3, 3]
        assert not self.without_servers.failing_rules(), self.without_servers.failing_rules()
        assert not self.without_servers.alerts(), self.without_servers.alerts()

    def rollouts_raise_no_alert(self) -> None:
        start = time.monotonic()
        for programs in self.jobs.values():
            for program in programs:
                program.restart()
                program.wait_until_ready()
                time.sleep(2)
        self.expect()
        restarting = {f"{alert} {job}" for alert in RESTARTING for job in ["ringlimit", "search"]}
        assert self.prometheus.alerts(start) <= restarting, self.prometheus.alerts(start) - restarting
        print("pending during the rollouts:", sorted(self.prometheus.alerts(start)))
        assert not self.prometheus.alerts(start, "firing"), self.prometheus.alerts(start, "firing")

    def one_timeout_raises_no_alert(self) -> None:
        start = time.monotonic()
        unanswered = 'sum(ringlimit_remote_checks_total{result="unanswered"})'
        [before] = self.prometheus.values(unanswered)
        traffic = self.traffic["shop"][0]
        with ExitStack() as paused:
            for instance in self.traffic["shop"]:
                paused.enter_context(instance.lock)
            traffic.send(1000)
            with dropping("7701"):
                traffic.send(1)
            time.sleep(3)  # TCP has to notice that the packets arrive again
            traffic.send(999)
        time.sleep(WINDOW_SECONDS / 2)
        assert self.prometheus.values(unanswered) == [before + 1], (before, self.prometheus.values(unanswered))
        assert not self.prometheus.alerts(start), self.prometheus.alerts(start)

    def services_cannot_reach_healthy_servers(self) -> None:
        with dropping("7700, 7701"):
            self.expect("ServersUnreachable shop", "ClientErrors web")
            assert any(self.prometheus.panels("shop")["Services: decided by on_failure"])
            assert all(any(self.prometheus.panels("web")[title]) for title in SDK_PANELS)
        self.expect()

    def services_have_a_wrong_token(self) -> None:
        wrong = "the-wrong-token-of-this-test"
        services = self.jobs["shop"] + self.jobs["web"]
        for instance in self.jobs["shop"]:
            instance.restart(RINGLIMIT_SERVERS_TOKEN=wrong)
        self.expect("CallersRejected ringlimit", "ServersUnreachable shop")
        assert any(self.prometheus.values('ringlimit_remote_checks_total{result="rejected"}'))
        self.jobs["web"][0].restart(RINGLIMIT_TOKEN=wrong)
        self.expect("CallersRejected ringlimit", "ServersUnreachable shop", "ClientErrors web")
        for instance in services:
            instance.restart()
        self.expect()

    def a_gateway_calls_the_wrong_port(self) -> None:
        for _ in range(100):
            get("127.0.1.1:7701", "/v1/authorize")
        self.expect("CallersMisconfigured ringlimit")

    def all_nodes_are_down(self) -> None:
        for program in self.jobs["ringlimit"] + self.jobs["search"]:
            program.process.kill()
        down = [f"{alert} {job}" for alert in ["AllDown", "Down"] for job in ["ringlimit", "search"]]
        self.expect(*down, "ServersUnreachable shop", "ClientErrors web")
        assert "AllDown search" in self.without_servers.alerts()


def run_checks() -> bool:
    """Report whether all checks have passed."""
    incidents = Incidents()
    passed = True
    for check in [
        incidents.every_panel_has_data,
        incidents.a_service_may_have_its_own_job_name,
        incidents.rollouts_raise_no_alert,
        incidents.one_timeout_raises_no_alert,
        incidents.services_cannot_reach_healthy_servers,
        incidents.services_have_a_wrong_token,
        incidents.a_gateway_calls_the_wrong_port,
        incidents.all_nodes_are_down,
    ]:
        start = time.monotonic()
        try:
            check()
            print(f"ok: {check.__name__.replace('_', ' ')} ({time.monotonic() - start:.0f} s)")
        except AssertionError:
            traceback.print_exc()
            passed = False
    return passed


if __name__ == "__main__":
    os.chdir(sys.argv[1])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    sys.exit(0 if run_checks() else 1)
