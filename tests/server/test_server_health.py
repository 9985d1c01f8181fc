"""When a server is healthy or dead, and how many servers can fail."""

import re
from itertools import combinations
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.config import Config, of
from raftsim.raft.messages import AppendReply
from raftsim.server import server_health
from raftsim.server.requests import (
    Command,
)
from raftsim.server.server_health import describe_trouble, failure_tolerance
from tests.server.harness import Station, leader_of_three, run_with


def trouble(station: Station, id: str, **fields: Any) -> str:
    return describe_trouble(server_health.trouble(station.node.raft, id, AutopilotConfig(**fields), station.now()))


def test_responsive_up_to_date_follower_is_healthy() -> None:
    station = leader_of_three()
    for id in ("a", "b", "c"):
        assert trouble(station, id) == ""


def test_silence_beyond_the_threshold_is_unhealthy() -> None:
    station = leader_of_three()
    station.clock.time += 0.25
    assert re.search(r"0\.250 s.*LastContactThreshold.*0\.2 s", trouble(station, "b"))
    assert trouble(station, "b", last_contact_threshold_ns=250_000_001) == ""
    assert trouble(station, "a") == ""


def test_negative_threshold_makes_even_the_leader_unhealthy() -> None:
    station = leader_of_three()
    assert "LastContactThreshold" in trouble(station, "a", last_contact_threshold_ns=-1)


def test_log_that_ends_in_an_earlier_term_is_unhealthy() -> None:
    station = leader_of_three(ready=False)
    assert trouble(station, "b") == "it hasn't responded to this leader yet"
    station.receive(AppendReply(1, "b", "a", ok=True, index=1))
    assert re.search(r"term 0.*term 1", trouble(station, "b"))


def test_log_that_lags_too_far_is_unhealthy() -> None:
    station = leader_of_three()
    station.ask(*[Command(b"x")] * 3)
    assert re.search(r"3 entries.*MaxTrailingLogs.*2", trouble(station, "b", max_trailing_logs=2))
    assert trouble(station, "b", max_trailing_logs=3) == ""


def record_of(station, id):
    return station.node.records.current(station.now())[id]


@pytest.mark.parametrize(("silence_s", "healthy"), [(0, True), (2, True), (2.25, False)])
def test_threshold_can_exceed_the_election_timeout(silence_s, healthy):
    raft = leader_of_three().node.raft
    raft.progress["b"].contact = 100.0
    config = AutopilotConfig(last_contact_threshold_ns=2 * 10**9)
    assert (server_health.trouble(raft, "b", config, 100.0 + silence_s) is None) == healthy


def test_follower_that_responds_without_storing_entries_is_unhealthy():
    station = leader_of_three()
    station.ask(Command(b"x"))
    troubles = []
    for _ in range(3):
        run_with(station, "b", 0.4)
        station.receive(AppendReply(1, "c", "a", ok=True, index=2, round=station.node.raft.round))
        troubles.append(trouble(station, "c"))
    assert troubles == ["", "", "it's 1 entry behind, and isn't keeping up with the log"]


def test_follower_that_is_always_one_entry_behind_is_healthy():
    station = leader_of_three()
    raft = station.node.raft
    for _ in range(30):
        station.ask(Command(b"x"))
        run_with(station, "b", 0.1)
        station.receive(AppendReply(1, "c", "a", ok=True, index=raft.commit - 1, round=raft.round))
        assert trouble(station, "c") == ""


def test_idle_cluster_is_healthy():
    station = leader_of_three()
    run_with(station, "bc", 5)
    assert station.node.autopilot.view()["failure_tolerance"] == 1


def test_wiped_voter_is_unhealthy_even_with_the_whole_log():
    station = leader_of_three()
    station.receive(AppendReply(1, "c", "a", ok=True, index=2, incarnation=7))
    assert "lost its data" in trouble(station, "c")
    assert station.node.autopilot.view()["failure_tolerance"] == 0


def test_dead_servers_are_distinguished_from_silent_ones():
    station = leader_of_three(dead_after_s=5, first_autopilot=AutopilotConfig(last_contact_threshold_ns=1 << 60))
    run_with(station, "b", 4.8)
    assert (record_of(station, "c").is_dead, record_of(station, "c").trouble) == (False, None)
    run_with(station, "b", 0.3)
    assert [record_of(station, id).is_dead for id in "abc"] == [False, False, True]
    assert "hasn't responded for 5." in describe_trouble(record_of(station, "c").trouble)


def test_late_replies_keep_a_server_alive():
    station = leader_of_three(dead_after_s=1.6)
    raft = station.node.raft
    for _ in range(10):
        round = raft.round
        run_with(station, "b", 1.2)
        station.receive(AppendReply(raft.term, "c", "a", ok=True, index=2, round=round))
        assert not record_of(station, "c").is_dead
    run_with(station, "b", 2)
    assert record_of(station, "c").is_dead


def test_failure_tolerance_grows_with_every_second_voter():
    ids = "abcdefg"
    assert [failure_tolerance([of(*ids[:size])], ids) for size in range(8)] == [0, 0, 0, 1, 1, 2, 2, 3]


def test_broken_links_of_one_server_cost_one_failure():
    assert failure_tolerance([of(*"abcde")], "abcde", [("b", "e"), ("c", "e"), ("d", "e")]) == 1


IDS = st.sets(st.sampled_from("abcdefg"), min_size=1)


@given(IDS, IDS, IDS, st.lists(st.sampled_from(list(combinations("abcdefg", 2))), max_size=3))
def test_tolerated_failures_leave_a_connected_majority_of_each_half(voters, outgoing, unhealthy, broken):
    healthy = set("abcdefg") - set(sorted(unhealthy)[1:3])
    tolerance = failure_tolerance([Config(tuple(voters), tuple(outgoing))], healthy, broken)
    for failed in combinations(healthy, tolerance) if tolerance else ():
        for half in (voters, outgoing):
            quorums = combinations(sorted(half & healthy.difference(failed)), len(half) // 2 + 1)
            assert any(set(combinations(quorum, 2)).isdisjoint(broken) for quorum in quorums)
