from ringlimit._types import parse_usage


def test_usage_above_the_limit_and_an_unknown_plan() -> None:
    row = {"rule": "monthly", "limit": 2, "used": 2, "remaining": 0}
    usage = parse_usage({"limits": [{**row, "over": 5}, row], "plan_unknown": True})
    assert [limit.over for limit in usage.limits] == [5, 0]
    assert usage.plan_unknown
    assert not parse_usage({"limits": []}).plan_unknown
