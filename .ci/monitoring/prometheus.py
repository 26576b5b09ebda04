"""A real Prometheus with the shipped alerts, and the queries of the Grafana dashboard."""

import json
import math
import re
import time
import urllib.parse
from pathlib import Path
from typing import Any

from programs import REPOSITORY, Program, get

MONITORING = REPOSITORY / "deploy/helm/ringlimit/monitoring"

# The ranges in the alerts are divided by this number. An alert counts as soon as it is pending, so "for" can stay.
SPEEDUP = 10
WINDOW_SECONDS = 120 // SPEEDUP


def shorten_ranges(rules: str) -> str:
    def shorten(duration: re.Match[str]) -> str:
        seconds = int(duration[1]) * {"s": 1, "m": 60, "h": 3600}[duration[2]]
        return f"{seconds // SPEEDUP}s"

    rules = re.sub(r"(?<=time\(\) - )\d+", lambda age: str(int(age[0]) // SPEEDUP), rules)
    return re.sub(r"\[[\dsmh:]+\]|offset \w+", lambda found: re.sub(r"(\d+)([smh])", shorten, found[0]), rules)


class Prometheus:
    def __init__(self, port: int, jobs: dict[str, list[Program]]) -> None:
        Path("alerts.yaml").write_text(shorten_ranges((MONITORING / "alerts.yaml").read_text()))
        config = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["alerts.yaml"],
            "scrape_configs": [
                {"job_name": job, "static_configs": [{"targets": [program.address for program in programs]}]}
                for job, programs in jobs.items()
            ],
        }
        Path(f"{port}.yaml").write_text(json.dumps(config))
        self._address = f"127.0.0.1:{port}"
        flags = [f"--config.file={port}.yaml", f"--storage.tsdb.path={port}", f"--web.listen-address={self._address}"]
        program = Program(self._address, ["prometheus", *flags], probe=(self._address, "/-/ready"))
        program.start()
        program.wait_until_ready()

    def _api(self, path: str, **parameters: str) -> Any:
        status, body = get(self._address, f"/api/v1/{path}?{urllib.parse.urlencode(parameters)}")
        assert status == 200, f"{path} {parameters} has status {status}: {body!r}"
        return json.loads(body)["data"]

    def values(self, query: str) -> list[float]:
        values = [float(series["value"][1]) for series in self._api("query", query=query)["result"]]
        return [value for value in values if not math.isnan(value)]

    def alerts(self, since: float | None = None, state: str = ".*") -> set[str]:
        """Return "alert job" for each alert whose expression is true, or has been true since a monotonic time."""
        query = f'ALERTS{{alertstate=~"{state}"}}'
        if since is not None:
            query = f"last_over_time({query}[{math.ceil(time.monotonic() - since)}s])"
        found = [series["metric"] for series in self._api("query", query=query)["result"]]
        return {f"{labels['alertname'].removeprefix('Ringlimit')} {labels.get('job', '')}" for labels in found}

    def failing_rules(self) -> list[str]:
        rules = [rule for group in self._api("rules")["groups"] for rule in group["rules"]]
        return [f"{rule['name']}: {rule.get('lastError')}" for rule in rules if rule["health"] != "ok"]

    def menu(self, variable: str) -> set[str]:
        """Return the choices of a variable of the dashboard."""
        [query] = [item["query"] for item in dashboard()["templating"]["list"] if item["name"] == variable]
        selector = query.removeprefix("label_values(").removesuffix(", job)")
        return set(self._api("label/job/values", **{"match[]": selector}))

    def panels(self, job: str) -> dict[str, list[float]]:
        """Return the values in each panel, with the job chosen in both menus."""

        def values(query: str) -> list[float]:
            return self.values(re.sub(r"\$job|\$service", job, query).replace("$__rate_interval", f"{WINDOW_SECONDS}s"))

        return {
            panel["title"]: [value for target in panel["targets"] for value in values(target["expr"])]
            for panel in dashboard()["panels"]
        }


def dashboard() -> Any:
    return json.loads((MONITORING / "grafana.json").read_text())
