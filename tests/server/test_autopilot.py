"""How the leader carries out planned changes. test_autopilot_cluster.py tests whole clusters."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from raftsim.machine.autopilot_config import AutopilotConfig, WithAutopilot, set_command
from raftsim.raft.config import of
from raftsim.raft.roles import LEARNER, REMOVE
from raftsim.server.autopilot import CHECK_INTERVAL_S, Autopilot
from raftsim.server.membership_planner import DEAD
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import (
    INVALID,
    OK,
    REFUSED,
    TIMED_OUT,
    UNKNOWN,
    ChangeMembership,
    Command,
    Outcome,
    ReadStatus,
    RemovePeer,
)
from raftsim.server.status_types import AutopilotStatus
from raftsim.trace.events import AUTOPILOT_CHANGE
from tests.server.harness import Recorder, Station, World, acknowledge, leader_of_three, run_with, win_election

STABLE_S = AutopilotConfig().server_stabilization_time_ns / 1e9


# requested changes


def leader_with_non_voters(**node_settings: Any) -> Station:
    """Create a leader of three voters, with autopilot enabled and the non-voters d and e."""
    station = leader_of_three(autopilot=True, **node_settings)
    for id in ("d", "e"):
        station.ask(ChangeMembership(((LEARNER, id, id),)))
        station.sync()
        acknowledge(station, by="b")
    return station


def learners(station: Station) -> str:
    return "".join(station.node.raft.config.learners)


def run_next_check(station: Station, *heard: str) -> None:
    """Run autopilot's next check and its changes, while b, c, and the `heard` servers reply."""
    for _ in range(round(CHECK_INTERVAL_S / 0.1) + 1):
        station.wait(0.1)
        station.sync()
        for id in ("b", "c", *heard):
            acknowledge(station, by=id)


def test_requests_one_change_at_a_time_and_only_as_leader() -> None:
    station = leader_with_non_voters(dead_after_s=4.0)
    left = []
    while learners(station):
        run_next_check(station)
        left.append(learners(station))
    assert left[-2:] == ["e", ""]
    made = [(wish.op, wish.id, wish.reason) for kind, wish in station.told if kind == AUTOPILOT_CHANGE]
    assert [(op, id) for op, id, _ in made] == [(REMOVE, "d"), (REMOVE, "e")]
    assert all(re.fullmatch(r"it hasn't responded for \d+\.\d s", reason) for *_, reason in made)
    assert station.node.autopilot.view() is not None
    station.node.raft.follow(9, None)
    station.turn()
    assert station.node.autopilot.view() is None


def test_change_that_the_core_refuses_is_reported_and_the_next_is_tried() -> None:
    station = leader_with_non_voters(dead_after_s=STABLE_S)
    station.node.raft.progress["d"].catch_up.goal = 1 << 40  # a round that never ends
    while learners(station) != "d":
        run_next_check(station, "d")
    run_next_check(station, "d")
    assert learners(station) == "d"
    view = station.node.autopilot.view()
    assert view is not None
    (wish,) = view["wishes"]
    assert "entries behind" in wish["held_back"]


def status_of(autopilot: Autopilot) -> AutopilotStatus:
    status = autopilot.view()
    assert status is not None
    return status


class ManualAutopilot:
    """An autopilot whose ticks and request outcomes the test controls. The non-voters are d and e."""

    def __init__(self, **settings: Any) -> None:
        self.station = leader_with_non_voters(**settings)
        self.station.node.peer_seen(PeerInfo("d", "d.example.global", "d", 3))
        self.raft = self.station.node.raft
        self.requested: list[str] = []
        self.callbacks: list[Callable[[Outcome], None]] = []
        self.autopilot = Autopilot(
            self.raft,
            WithAutopilot(Recorder()),
            self.station,
            self.station.node.records,
            NodeSettings(autopilot=True, **settings),
            self._submit,
            lambda *_: None,
        )

    def tick(self, now: float, responders: str = "bc") -> None:
        for time in range(int(self.station.now()) + 1, int(now) + 1):
            self.station.node.reachability.tick(time)
        self.station.clock.time = now
        for id in responders:
            self.raft.progress[id].contact = now
            self.raft.progress[id].incarnation = 0
            self.raft.progress[id].match = self.raft.log.last_index
        self.autopilot.tick(now)

    def planned(self) -> list[str]:
        return [f"{change['does']} {change['id']}" for change in status_of(self.autopilot)["wishes"]]

    def _submit(self, request: Any, done: Callable[[Outcome], None], _is_justified: Any) -> None:
        self.requested += [id for _, id, _ in request.changes]
        self.callbacks.append(done)


@pytest.mark.parametrize(("elapsed_s", "checks"), [(1.75, False), (2, True)])
def test_check_runs_every_two_seconds(elapsed_s: float, checks: bool) -> None:
    leader = ManualAutopilot(dead_after_s=61)
    leader.tick(100)
    assert leader.planned() == ["remove d", "remove e"]
    leader.tick(100 + elapsed_s, responders="bcd")
    assert leader.planned() == ["promote d" if checks else "remove d", "remove e"]


def test_time_that_the_leader_was_suspended_does_not_count_as_silence():
    leader = ManualAutopilot()
    leader.station.clock.time = 100
    leader.tick(100)
    assert leader.planned() == ["promote d", "promote e"]
    leader.tick(159)
    assert leader.requested == []
    leader.tick(161)
    assert leader.requested == ["d"]


def test_next_change_waits_for_the_previous_outcome() -> None:
    leader = ManualAutopilot()
    leader.tick(100)
    leader.tick(102, responders="bcd")
    assert leader.requested == ["d"]
    leader.callbacks[0](Outcome(OK))
    leader.tick(104, responders="bcd")
    assert leader.requested == ["d", "e"]


def test_no_change_starts_during_an_operators_change() -> None:
    leader = ManualAutopilot()
    leader.station.ask(ChangeMembership(((LEARNER, "f", "f"),)))
    leader.tick(100)
    assert "remove d" in leader.planned()
    assert leader.requested == []


def test_new_term_discards_the_plan_and_ignores_its_late_outcome() -> None:
    leader = ManualAutopilot()
    leader.tick(100)
    leader.raft.term += 1
    assert leader.planned() == []
    leader.tick(101)
    assert leader.requested == ["d", "d"]
    leader.callbacks[0](Outcome(OK))
    leader.tick(103)
    assert leader.requested == ["d", "d"]


@pytest.mark.parametrize(
    ("outcome", "reason"),
    [
        (Outcome(REFUSED, reason=INVALID, detail="the cause"), "the cause"),
        (Outcome(UNKNOWN, reason=TIMED_OUT), TIMED_OUT),
        (
            Outcome(UNKNOWN, reason=TIMED_OUT, detail={"rolled_back": {"missing_voters": ["b"], "committed": True}}),
            "rolled back",
        ),
    ],
)
def test_failed_change_is_reported(outcome: Outcome, reason: str) -> None:
    leader = ManualAutopilot()
    leader.tick(100)
    leader.callbacks[0](outcome)
    assert reason in status_of(leader.autopilot)["wishes"][0]["held_back"]


@pytest.mark.parametrize(
    ("permanent", "promotions"), [((), ["promote d", "promote e"]), (("other",), ["promote d"]), (("d.example",), [])]
)
def test_permanent_non_voter_is_removed_but_never_promoted(permanent: tuple[str, ...], promotions: list[str]) -> None:
    """The name of e is unknown, so it could be any permanent non-voter."""
    leader = ManualAutopilot(permanent_non_voters=permanent)
    leader.tick(100)
    assert leader.planned() == ["remove d", "remove e"]
    leader.tick(102, responders="bcde")
    assert leader.planned() == promotions


def test_promotion_reason_reports_the_time_since_the_server_became_healthy() -> None:
    leader = ManualAutopilot()
    for now in (5, 8, 17):
        leader.tick(now, responders="bcd")
    assert leader.requested == ["d"]
    assert "for 12.0 s" in leader.autopilot._in_progress.reason


# status


def test_leader_reports_no_health_until_it_is_ready() -> None:
    status = status_of(leader_of_three(ready=False).node.autopilot)
    assert (status["healthy"], status["servers"]) == (False, [])


@pytest.mark.parametrize(("responders", "tolerance", "voters"), [("bc", 1, "abc"), ("c", 0, "acb")])
def test_new_leader_counts_only_the_voters_that_have_replied(responders, tolerance, voters):
    station = leader_of_three(ready=False)
    acknowledge(station, by="c")
    assert status_of(station.node.autopilot)["failure_tolerance"] == 0
    outcomes = station.ask(ReadStatus(leader=True))
    assert outcomes == []
    run_with(station, responders, 0.3)
    status = outcomes[0].value["autopilot"]
    assert (status["failure_tolerance"], status["voters"]) == (tolerance, list(voters))
    assert status["healthy"] == bool(tolerance)


def test_leader_is_listed_first_regardless_of_its_id() -> None:
    world = World("a", "b", "c")
    world["b"].wait(world["b"].deadline)
    world.settle()
    status = status_of(world["b"].node.autopilot)
    assert status["voters"] == ["b", "a", "c"]
    assert [(entry["name"], entry["leader"]) for entry in status["servers"]] == [
        (None, False),
        ("b.global", True),
        (None, False),
    ]


def test_campaigning_server_has_no_status() -> None:
    station = World("a", "b", "c")["a"]
    station.wait(station.deadline)
    assert station.node.autopilot.view() is None


@pytest.mark.parametrize(
    ("seen_id", "name", "promoted"), [("d", "ordinary", True), ("d", "permanent", False), ("old", "ordinary", False)]
)
def test_promotion_uses_the_name_of_the_members_id(seen_id: str, name: str, *, promoted: bool) -> None:
    station = leader_of_three(autopilot=True, permanent_non_voters=("permanent",))
    station.ask(ChangeMembership(((LEARNER, "d", "host:4"),)))
    station.node.peer_seen(PeerInfo(seen_id, f"{name}.global", "host:4", 3))
    for _ in range(8):
        run_next_check(station, "d")
    assert ("d" in station.node.raft.config.voters) == promoted


# changes that become outdated while they wait


def leader_about_to_remove_c():
    station = leader_of_three(autopilot=True, dead_after_s=5)
    while not station.node.router.jobs.open:
        assert station.now() < 20
        acknowledge(station, by="b")
        station.wait(0.05)
    assert [job.request for job in station.node.router.jobs.open.values()] == [
        ChangeMembership(((REMOVE, "c", ""),), DEAD)
    ]
    return station


@pytest.mark.parametrize(("responder", "voters"), [("b", "ab"), ("c", "abc")])
def test_waiting_removal_is_dropped_if_the_server_responds(responder, voters):
    station = leader_about_to_remove_c()
    run_with(station, responder, 1)
    run_with(station, "bc", 1)
    assert station.node.raft.config.voters == tuple(voters)


def leader_about_to_find_e_dead():
    settings = NodeSettings(autopilot=True, dead_after_s=5, first_autopilot=AutopilotConfig(min_quorum=4))
    station = Station("a", of(*"abcde"), node_settings=settings)
    win_election(station)
    run_with(station, "bcd", 5.5)
    run_with(station, "bcd", station.node.autopilot._next_check - station.now() - 0.06)
    return station


def test_removal_that_waits_for_another_respects_min_quorum():
    station = leader_about_to_find_e_dead()
    station.ask(RemovePeer(id="d"))
    run_with(station, "", 0.15)
    assert len(station.node.router.jobs.open) == 2
    run_with(station, "bcd", 5)
    assert station.node.raft.config.voters == tuple("abce")


def test_waiting_removal_is_dropped_if_cleanup_is_disabled():
    station = leader_about_to_find_e_dead()
    station.ask(Command(set_command(AutopilotConfig(cleanup_dead_servers=False), None)))
    run_with(station, "", 0.15)
    assert len(station.node.router.jobs.open) == 2
    run_with(station, "bcd", 5)
    assert station.node.raft.config.voters == tuple("abcde")
