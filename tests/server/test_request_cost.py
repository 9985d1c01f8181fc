"""Ending a request takes the same work, however many other requests are pending."""

import pytest

from raftsim.raft.config import of
from raftsim.raft.settings import Settings
from raftsim.server.requests import Command, Query
from tests.call_count import counted_calls
from tests.server.harness import Station, follower_of_b, heartbeat, leader_of_three

BLOCKING = Query(("acl-policies",), stale=True, after=1, wait_s=5.0)


def follower_of_a_leader_that_never_responds():
    return follower_of_b(request_timeout_s=5.0)


@pytest.mark.parametrize(
    ("new_station", "request_"),
    [
        (lambda: leader_of_three(settings=Settings(check_quorum=False)), BLOCKING),
        (lambda: Station("a", of("a", "b", "c")), Command(b"x")),
        (follower_of_a_leader_that_never_responds, Command(b"x")),
    ],
    ids=["blocking query", "no leader", "forwarded"],
)
def test_timeout_does_not_examine_other_requests(new_station, request_):
    def calls_for_ten_timeouts(pending):
        station = new_station()
        start = station.now()
        outcomes = []
        for number in range(pending):
            station.clock.time = start + 0.0001 * number
            station.node.request(request_, outcomes.append)
        station.turn()

        def expire(count):
            while len(outcomes) < count:
                if station.node.raft.leader == "b":
                    station.node.receive(heartbeat(station, term=1, leader="b"))
                station.wait(station.deadline - station.now())

        expire(2)
        with counted_calls() as calls:
            expire(12)
        assert len(outcomes) == 12
        return calls.total

    assert calls_for_ten_timeouts(500) < 1.2 * calls_for_ten_timeouts(50)


def test_disconnect_does_not_examine_other_requests():
    def calls_for_one_disconnect(others):
        station = leader_of_three()
        station.ask(*[BLOCKING] * others)
        gone = station.ask(BLOCKING)
        with counted_calls() as calls:
            station.node.clients_gone([gone.append])
        assert len(gone) == 1
        return calls.total

    assert calls_for_one_disconnect(500) == calls_for_one_disconnect(5)
