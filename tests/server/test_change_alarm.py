"""A waiting membership change isn't planned in every turn, but it doesn't miss anything that it waits for."""

from unittest.mock import Mock

import pytest

from raftsim.raft.messages import AppendReply
from raftsim.raft.roles import LEARNER
from raftsim.raft.settings import Settings
from raftsim.server import membership_requests
from raftsim.server.peer_messages import PeerInfo, Ping, Probe
from raftsim.server.requests import (
    LAGGING,
    TIMED_OUT,
    ChangeMembership,
    Command,
    Join,
    RemovePeer,
)
from tests.server.harness import ALL, acknowledge, confirm, leader_of_three, run_with

REPLACE_C = Join("d", "c")
ADD_NON_VOTER = ChangeMembership(((LEARNER, "e", "host:5"),))


def linked_leader(**options):
    station = leader_of_three(**options)
    for id in "bc":
        station.node.peer_seen(PeerInfo(id, f"{id}.global", id, 3, join_id=f"process {id}"))
    return station


def waiting(station, request):
    """Send a request, and let the leader start its round and find that the request still has to wait."""
    outcomes = station.ask(request)
    station.wait(0)
    assert (outcomes, config(station).members()) == ([], config(leader_of_three()).members())
    return outcomes


def config(station):
    return station.node.raft.config


@pytest.mark.parametrize("changes", [[RemovePeer(id="b")], [REPLACE_C] * 10], ids=["keeps its place", "overtakable"])
def test_work_does_not_grow_with_the_load(monkeypatch, changes):
    plan = Mock(wraps=membership_requests.plan_request)
    monkeypatch.setattr(membership_requests, "plan_request", plan)
    counts = []
    for requests_per_heartbeat in (2, 50):
        station = linked_leader()
        plan.reset_mock()
        outcomes = station.ask(*changes)
        for _ in range(5):
            station.wait(0.1)
            for _ in range(requests_per_heartbeat):
                served = station.ask(Command(b"x"), ALL)
                station.sync()
                acknowledge(station)
                assert len(served) == 2
        assert (outcomes, station.node.raft.config_index) == ([], 1)
        counts.append(plan.call_count)
    assert 0 < counts[0] == counts[1] <= 12 * len(changes)


# No time passes in these tests after the event, so there's no heartbeat that could wake the change.


def test_stored_entries_wake_a_change():
    station = leader_of_three()
    station.ask(Command(b"x"))
    station.sync()
    acknowledge(station, by="c")
    waiting(station, RemovePeer(id="c"))
    confirm(station)
    assert config(station).voters == ("a", "b", "c")
    acknowledge(station)  # the same round again, but now with the whole log
    assert config(station).voters == ("a", "b")


def test_reply_of_the_removed_server_wakes_a_change():
    station = linked_leader()
    waiting(station, RemovePeer(id="c"))
    confirm(station, by="b")
    assert config(station).voters == ("a", "b", "c")
    confirm(station, by="c")
    assert config(station).voters == ("a", "b")


def answer(station, first_hop, target):
    raft = station.node.raft
    station.receive(Ping(first_hop, "a", Probe("a", target, raft.term, raft.round, station.now(), answered=True)))


def test_answer_to_a_probe_wakes_a_change():
    station = linked_leader()
    waiting(station, RemovePeer(id="c"))
    confirm(station, by="b")
    answer(station, "c", "c")
    assert config(station).voters == ("a", "b")


def test_reply_to_the_round_wakes_a_change_that_has_all_other_evidence():
    station = leader_of_three()
    raft = station.node.raft
    late_reply = AppendReply(raft.term, "b", "a", ok=True, index=2, round=raft.round)
    waiting(station, RemovePeer(id="c"))
    station.receive(late_reply)
    answer(station, "b", "b")
    assert config(station).voters == ("a", "b", "c")
    confirm(station)
    assert config(station).voters == ("a", "b")


def test_reply_wakes_a_change_that_arrived_while_another_was_waiting():
    station = linked_leader()
    waiting(station, REPLACE_C)
    station.ask(ALL)
    acknowledge(station)
    outcomes = waiting(station, Join("e", "b"))
    station.ask(ALL)
    acknowledge(station)
    assert [outcome.reason for outcome in outcomes] == [LAGGING]


def test_probe_that_crosses_a_link_wakes_a_change():
    station = linked_leader()
    waiting(station, RemovePeer(id="a"))
    confirm(station, by="bc")
    assert config(station).voters == ("a", "b", "c")
    answer(station, "b", "c")
    assert config(station).voters == ("b", "c")


def test_exit_of_a_process_wakes_a_change():
    station = linked_leader()
    waiting(station, REPLACE_C)
    station.node.link_refused("c")
    station.turn()
    confirm(station)
    assert config(station).learners == ("d",)


def test_member_that_keeps_up_again_wakes_a_change():
    station = leader_of_three(settings=Settings(confirm_changes=False))
    run_with(station, "b", 1.5)
    waiting(station, RemovePeer(id="b"))
    acknowledge(station, by="c")
    assert config(station).voters == ("a", "c")


def test_first_reply_in_the_term_wakes_a_change():
    station = leader_of_three(ready=False, settings=Settings(confirm_changes=False))
    acknowledge(station, by="b")
    waiting(station, RemovePeer(id="b"))
    acknowledge(station, by="c")  # No round has started yet.
    assert config(station).voters == ("a", "c")


def test_end_of_a_change_wakes_the_next_one():
    station = leader_of_three()
    station.ask(ADD_NON_VOTER, ChangeMembership(((LEARNER, "f", "host:6"),)))
    station.sync()
    acknowledge(station)
    assert config(station).learners == ("e", "f")


def test_timeout_of_the_first_change_wakes_the_next_one():
    station = linked_leader(request_timeout_s=0.55)
    first = waiting(station, RemovePeer(id="c"))
    station.wait(0.2)
    station.ask(ADD_NON_VOTER)
    station.wait(0.36)
    assert [outcome.reason for outcome in first] == [TIMED_OUT]
    station.node.turn()
    assert config(station).learners == ("e",)


def test_change_is_planned_before_it_times_out():
    station = linked_leader(leader_wait_s=0.55)
    outcomes = waiting(station, REPLACE_C)
    station.wait(0.56)
    assert [outcome.reason for outcome in outcomes] == [LAGGING]


# Everything else


def test_heartbeat_wakes_a_change_for_any_other_evidence():
    station = linked_leader()
    waiting(station, RemovePeer(id="c"))
    confirm(station, by="b")
    station.node.peer_seen(PeerInfo("c", "c.global", "c", 3))  # This process never asks to join.
    station.wait(station.settings.heartbeat_interval_s)
    assert config(station).voters == ("a", "b")
