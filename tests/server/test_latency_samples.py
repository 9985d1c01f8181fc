"""Tests of the recent disk and follower latencies that a server keeps."""

from typing import Any

import pytest

from raftsim.raft.messages import Append, AppendReply
from raftsim.server.latency_samples import SAMPLES
from raftsim.server.requests import Command
from tests.server.harness import Station, acknowledge, depose, follower_of_b, leader_of_three


def trips(station: Station) -> dict[str, dict[str, Any]]:
    found = station.node.view.status()["measured"]["round_trips"]
    return {times.pop("id"): times for times in found}


def syncs(station: Station) -> dict[str, Any]:
    found: dict[str, Any] = station.node.view.status()["measured"]["syncs"]
    return found


def beat(station: Station) -> None:
    """Start a heartbeat round on the leader."""
    station.wait(station.node.raft.heartbeat_deadline - station.clock.time)
    assert station.took(Append)


def test_round_trip_lasts_from_the_start_of_a_round_to_the_first_reply() -> None:
    leader = leader_of_three()
    beat(leader)
    leader.clock.time += 0.003
    acknowledge(leader, by="b")
    leader.clock.time += 0.004
    acknowledge(leader, by="b")  # the second reply to the same round does not count
    acknowledge(leader, by="c")
    found = trips(leader)
    assert {id: times["count"] for id, times in found.items()} == {"b": 1, "c": 1}
    assert found["b"]["median_ms"] == pytest.approx(3)
    assert found["c"]["max_ms"] == pytest.approx(7)


def test_late_reply_to_an_older_round_is_ignored() -> None:
    leader = leader_of_three()
    beat(leader)
    older = leader.node.raft.round
    beat(leader)
    acknowledge(leader, by="b")
    leader.clock.time += 0.05
    leader.receive(AppendReply(1, "b", "a", ok=True, index=leader.node.raft.log.last_index, round=older))
    assert trips(leader)["b"] == {"count": 1} | dict.fromkeys(
        ("min_ms", "median_ms", "p90_ms", "p99_ms", "max_ms"), 0.0
    )


def test_round_trip_statistics_are_empty_without_replies() -> None:
    never = {"count": 0} | dict.fromkeys(("min_ms", "median_ms", "p90_ms", "p99_ms", "max_ms"))
    assert trips(leader_of_three()) == {"b": never, "c": never}


def test_sync_is_timed_from_the_write_to_its_completion() -> None:
    leader = leader_of_three()
    before = syncs(leader)["count"]
    leader.ask(Command(b"x"))
    leader.clock.time += 0.25
    leader.sync()
    assert syncs(leader)["count"] == before + 1
    assert syncs(leader)["max_ms"] == pytest.approx(250)


def test_quantiles_of_many_samples() -> None:
    leader = leader_of_three()
    for milliseconds in range(101):
        beat(leader)
        leader.clock.time += milliseconds / 1000
        acknowledge(leader, by="b")
        acknowledge(leader, by="c")
    found = trips(leader)["b"]
    assert found["count"] == 101
    expected = {"min_ms": 0, "median_ms": 50, "p90_ms": 90, "p99_ms": 99, "max_ms": 100}
    assert {name: found[name] for name in expected} == pytest.approx(expected)


def test_sample_count_is_bounded() -> None:
    leader = leader_of_three()
    for _ in range(SAMPLES + 10):
        beat(leader)
        leader.clock.time += 0.001
        acknowledge(leader, by="b")
        acknowledge(leader, by="c")
        leader.ask(Command(b"x"))
        leader.sync()
    assert trips(leader)["b"]["count"] == syncs(leader)["count"] == SAMPLES


def test_round_trips_are_reset_when_leadership_changes() -> None:
    leader = leader_of_three()
    beat(leader)
    acknowledge(leader, by="b")
    depose(leader)
    assert trips(leader) == {}
    assert trips(follower_of_b()) == {}
    measures = leader.node.latencies
    measures.record_reply("b", leader.clock.time)  # b is no follower of this server any more
    assert measures.view()["round_trips"] == []


def test_latency_is_rounded_to_microseconds() -> None:
    leader = leader_of_three()
    leader.ask(Command(b"x"))
    leader.clock.time += 0.00123456
    leader.sync()
    assert syncs(leader)["max_ms"] == 1.235
