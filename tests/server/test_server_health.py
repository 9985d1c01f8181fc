"""Boundary tests of a server's health. test_autopilot.py tests each reason for being unhealthy."""

from __future__ import annotations

import pytest

from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.server.requests import Command
from raftsim.server.server_health import Health, failure_tolerance, health
from tests.server.harness import leader_of_three


@pytest.mark.parametrize(
    ("silence_s", "healthy", "alive"),
    [(0, True, True), (1, True, True), (1.25, False, True), (5, False, False), (6, False, False)],
)
def test_silence_makes_a_follower_unhealthy_and_then_dead(silence_s: float, healthy: bool, alive: bool) -> None:
    raft = leader_of_three().node.raft
    raft.progress["b"].contact = 100.0
    config = AutopilotConfig(last_contact_threshold_ns=10**9)
    follower = health(raft, "b", config, 5.0, 100.0 + silence_s)
    assert (follower.contact_s, not follower.trouble, follower.alive) == (silence_s, healthy, alive)
    assert health(raft, "a", config, 5.0, 100.0 + silence_s).contact_s == 0


@pytest.mark.parametrize(("count", "lag"), [(1, "1 entry"), (2, "2 entries")])
def test_lag_is_reported_unless_the_leader_is_new(count: int, lag: str) -> None:
    station = leader_of_three()
    station.ask(*[Command(b"x")] * count)
    config = AutopilotConfig(max_trailing_logs=0)
    assert lag in health(station.node.raft, "b", config, 5.0, station.now()).trouble
    assert health(station.node.raft, "b", config, 5.0, station.now(), new_leader=True).trouble == ""


def test_failure_tolerance_grows_with_every_second_voter() -> None:
    voters = [
        Health(id, voter=True, alive=True, contact_s=0, last_term=1, last_index=1, trouble="") for id in "abcdefg"
    ]
    assert [failure_tolerance(voters[:size]) for size in range(8)] == [0, 0, 0, 1, 1, 2, 2, 3]
