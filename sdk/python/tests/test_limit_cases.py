"""Limits in code, against a real node. Go, Node.js, HTTP and gRPC run the same table of cases."""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from blocking import Connect

from ringlimit import Client, Decision, DeniedError, InputError, Limit, Quota
from ringlimit._types import Json
from ringlimit.testing import LocalNode

CASES = json.loads((Path(__file__).parents[2] / "testdata/limits.json").read_text())["cases"]


@pytest.fixture(scope="module")
def node() -> Iterator[LocalNode]:
    with LocalNode() as node:
        yield node


def hold(client: Client, key: str, fields: Any, step: Json, open_holds: ExitStack) -> Decision:
    try:
        with ExitStack() as block:
            taken = block.enter_context(client.reserve(key, **fields))
            if "settle" not in step:
                open_holds.enter_context(block.pop_all())
            elif step["settle"] != "as_held":
                taken.settle(step["settle"])
            return taken.decision
    except DeniedError as denial:
        return denial.decision


def check_quota(quota: Quota, step: Json) -> None:
    assert {"used": quota.used, "limit": quota.limit, "remaining": quota.remaining} == step["quota"]
    parts = {"day": quota.reset_at.day, "weekday": quota.reset_at.isoweekday() % 7, "month": quota.reset_at.month}
    assert step.get("resets", {}).items() <= parts.items()


def run_step(client: Client, key: str, limit: Json, step: Json, open_holds: ExitStack) -> None:
    fields: Json = {"limit": {**limit, **step.get("with", {})}}
    if step["op"] == "quota":
        check_quota(client.quota(key, **fields), step)
        return
    if "cost" in step:
        fields["cost"] = step["cost"]
    if step["op"] == "reset":
        client.reset(key, **fields)
        return
    for _ in range(step.get("times", 1)):
        if step["op"] == "hold":
            decision = hold(client, key, fields, step, open_holds)
        else:
            decision = {"check": client.check, "peek": client.peek}[step["op"]](key, **fields)
        assert decision.error is None
        assert decision.allowed == step["allowed"], step
        if "delayed" in step:
            assert (decision.delay > 0) == step["delayed"], step
    if "remaining" in step:
        assert decision.remaining == step["remaining"], step


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_cases_of_all_languages(connect: Connect, node: LocalNode, key: str, case: Json) -> None:
    assert case["limit"].keys() <= Limit.__annotations__.keys()
    client = connect([node.address])
    with ExitStack() as open_holds:
        for step in case["steps"]:
            run_step(client, key, {"name": case["name"], **case["limit"]}, step, open_holds)


def test_billing_day_from_a_database(connect: Connect, node: LocalNode, key: str) -> None:
    client = connect([node.address])

    def reset_day(day: Any) -> int:
        return client.quota(key, limit=Limit(name="day", limit=1, window="month", billing_day=day)).reset_at.day

    assert [reset_day(None), reset_day("17"), reset_day(17.0)] == [1, 17, 17]
    for day in (0, 32, 1.5, float("nan"), "soon", True):
        with pytest.raises(InputError, match="billing_day"):
            reset_day(day)
