from collections.abc import Iterator

import pytest
from blocking import Connect
from cluster import wait_until
from fake_node import UNAVAILABLE, Reply, Request, fake_node, one_by_one

from ringlimit import Error, NodeError, UnavailableError

SETTLED = 200, {"settled": True}
ENDED = 404, {"status": 404, "detail": "the hold has ended", "field": "hold"}
PAUSED = 503, UNAVAILABLE


class Holder:
    """Gives each settle the next of its replies, and repeats the last one."""

    def __init__(self) -> None:
        self.replies: list[Reply] = []
        self.settlements: list[Request] = []
        self.address = ""

    def answer(self, request: Request) -> Reply:
        if "hold" not in request:
            return 200, {"allowed": True, "hold": "h"}
        self.settlements.append(request)
        return self.replies.pop(0) if len(self.replies) > 1 else self.replies[0]


@pytest.fixture
def holder(monkeypatch: pytest.MonkeyPatch) -> Iterator[Holder]:
    monkeypatch.setattr("ringlimit._settle_retries._PAUSE_SECONDS", 0.01)
    holder = Holder()
    with fake_node(one_by_one(holder.answer)) as (holder.address, _):
        yield holder


@pytest.mark.parametrize(
    ("replies", "reported"),
    [
        ([PAUSED, PAUSED, PAUSED, SETTLED], [UnavailableError]),
        ([PAUSED, ENDED], [UnavailableError, NodeError]),
        ([ENDED], [NodeError]),
    ],
)
def test_repeats_a_settle_until_it_has_a_final_answer(
    connect: Connect, holder: Holder, replies: list[Reply], reported: list[type[Error]]
) -> None:
    holder.replies = list(replies)
    errors: list[Error] = []
    client = connect([holder.address], on_error=errors.append)
    with client.reserve("k") as hold:
        assert not hold.settle(12)
    wait_until(lambda: not client._settle_retries._running)
    assert holder.settlements == [{"hold": "h", "cost": 12}] * len(replies)
    assert [type(error) for error in errors] == reported


def test_repeats_many_settles_in_few_requests(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._settle_retries._PAUSE_SECONDS", 0.01)
    with fake_node(one_by_one(lambda _: SETTLED)) as (address, requests):
        retries = connect([address], on_error=lambda _: None)._settle_retries
        for number in range(1500):
            retries._running = number < 1499  # the thread starts at the last failure
            retries.failed({"hold": str(number)}, UnavailableError())
        wait_until(lambda: not retries._running)
    assert [len(request["settles"]) for request in requests] == [1000, 500]


def test_gives_up_in_the_end(connect: Connect, holder: Holder, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ringlimit._settle_retries._RETRY_SECONDS", 0.05)
    holder.replies = [PAUSED]
    errors: list[Error] = []
    client = connect([holder.address], on_error=errors.append)
    with client.reserve("k"):
        pass
    wait_until(lambda: not client._settle_retries._running)
    assert len(holder.settlements) > 1
    assert len(errors) == 2
