"""Unit tests for autopilot's rules. test_autopilot_cluster.py tests them on whole clusters."""

from __future__ import annotations

import re
from collections.abc import Callable
from itertools import combinations_with_replacement
from typing import Any

import pytest

from raftsim.machine.autopilot_config import AutopilotConfig, WithAutopilot, set_command
from raftsim.raft.config import Config, Server, of
from raftsim.raft.messages import AppendReply
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.autopilot import CHECK_INTERVAL_S, Autopilot, plan_changes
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
    Join,
    Outcome,
    RemovePeer,
)
from raftsim.server.server_health import Health, failure_tolerance, health
from raftsim.server.status_types import AutopilotStatus
from raftsim.trace.events import AUTOPILOT_CHANGE
from tests.server.harness import Recorder, Station, World, acknowledge, leader_of_three, run_with, win_election

STABLE_S = AutopilotConfig().server_stabilization_time_ns / 1e9


def trouble(station: Station, id: str, **fields: Any) -> str:
    return health(station.node.raft, id, AutopilotConfig(**fields), 60.0, station.now()).trouble


# health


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
    assert re.search(r"term 0.*term 1", trouble(station, "b"))


def test_log_that_lags_too_far_is_unhealthy() -> None:
    station = leader_of_three()
    station.ask(*[Command(b"x")] * 3)
    assert re.search(r"3 entries.*MaxTrailingLogs.*2", trouble(station, "b", max_trailing_logs=2))
    assert trouble(station, "b", max_trailing_logs=3) == ""


def test_dead_servers_are_distinguished_from_silent_ones() -> None:
    station = leader_of_three()
    station.clock.time += 60
    raft, now = station.node.raft, station.now()
    dead = health(raft, "b", AutopilotConfig(last_contact_threshold_ns=1 << 60), 60.0, now)
    assert not dead.alive
    assert "60.0 s" in dead.trouble
    assert health(raft, "b", AutopilotConfig(last_contact_threshold_ns=1 << 60), 60.1, now).alive
    assert health(raft, "a", AutopilotConfig(), 0.0, now).alive


def test_late_replies_keep_a_server_alive():
    station = leader_of_three()
    raft = station.node.raft
    dead_after_s = 1.6 * station.settings.election_timeout_max_s
    for _ in range(10):
        round = raft.round
        run_with(station, "b", 1.2 * station.settings.election_timeout_max_s)
        station.receive(AppendReply(raft.term, "c", "a", ok=True, index=2, round=round))
        assert health(raft, "c", AutopilotConfig(), dead_after_s, station.now()).alive
    assert not health(raft, "c", AutopilotConfig(), dead_after_s, station.now() + 2).alive
    acknowledge(station, by="c")
    assert not health(raft, "c", AutopilotConfig(), dead_after_s, station.now() + dead_after_s + 0.01).alive


# intended changes


def server(id: str, *, voter: bool = True, dead: bool = False, sick: bool = False, since: float = 0.0) -> Health:
    why = "it is dead" if dead else "it is sick" if sick else ""
    return Health(id, voter, not dead, 0.0, 1, 1, why, since)


def planned(*servers: Health, now: float = STABLE_S, returning: tuple[str, ...] = (), **fields: Any) -> list[str]:
    """Return the planned changes as strings such as "remove d", with the reason if a change has to wait."""
    members = Config(
        voters=tuple(server.id for server in servers if server.voter),
        learners=tuple(server.id for server in servers if not server.voter),
        servers=tuple(Server(server.id, server.id) for server in servers),
        returning=returning,
    )
    found = plan_changes(members, AutopilotConfig(**fields), {server.id: server for server in servers}, now)
    verbs = {VOTER: "promote", REMOVE: "remove"}
    return [f"{verbs[wish.op]} {wish.id}" + (f": {wish.held_back}" if wish.held_back else "") for wish in found]


A, B, C, D, E = (server(id) for id in "abcde")


def dead(*ids: str) -> list[Health]:
    return [server(id, dead=True) for id in ids]


RISKS = [  # voters; a pattern for the reason that the dead voters must stay, or ""
    ([A, B, *dead("c")], ""),
    ([A, B, C, *dead("d")], ""),
    ([A, B, C, *dead("d", "e")], ""),
    ([A, *dead("b")], "1/2 voters are dead.*at most 0"),
    ([A, *dead("b", "c")], "2/3 voters are dead.*at most 1"),
    ([A, B, *dead("c", "d")], "2/4 voters are dead.*at most 1"),
    ([A, B, *dead("c", "d", "e")], "3/5 voters are dead.*at most 2"),
    ([A, server("b", sick=True), *dead("c")], "only 1/2.*healthy"),
    (
        [A, B, server("c", sick=True), *dead("d", "e")],
        "only 2/4.*healthy",
    ),
    ([A, B, C, server("d", sick=True), *dead("e")], ""),
]


@pytest.mark.parametrize(("voters", "why"), RISKS)
def test_removals_never_exceed_the_fault_tolerance(voters: list[Health], why: str) -> None:
    gone = [voter.id for voter in voters if not voter.alive]
    for id, change in zip(gone, planned(*voters), strict=True):
        assert re.fullmatch(f"remove {id}: {why}.*" if why else f"remove {id}", change)


@pytest.mark.parametrize("size", range(1, 8))
def test_removals_leave_a_majority_of_healthy_voters(size: int) -> None:
    """Remove servers until autopilot plans no more removals, for every combination of server states."""
    most_removed = 0
    for states in combinations_with_replacement(["dead", "sick", "healthy"], size):
        voters = [server(str(n), dead=state == "dead", sick=state == "sick") for n, state in enumerate(states)]
        while steps := [text.removeprefix("remove ") for text in planned(*voters) if ":" not in text]:
            voters = [voter for voter in voters if voter.id != steps[0]]
            assert sum(1 for voter in voters if not voter.trouble) * 2 > len(voters), states
        most_removed = max(most_removed, size - len(voters))
    assert most_removed == (size - 1) // 2


def test_min_quorum_and_cleanup_dead_servers_prevent_removal() -> None:
    five = [A, B, C, *dead("d", "e")]
    assert planned(*five, min_quorum=4) == ["remove d", "remove e"]
    assert planned(*five[:4], min_quorum=4) == ["remove d: MinQuorum is 4, but only 3 would remain"]
    assert planned(A, B, *dead("c"), cleanup_dead_servers=False) == ["remove c: CleanupDeadServers is false"]


def test_non_voters_are_removed_first_and_do_not_affect_the_quorum() -> None:
    learner, gone = server("n", voter=False), server("x", voter=False, dead=True)
    assert planned(A, *dead("b"), learner, gone) == [
        "promote n",
        "remove x",
        "remove b: 1/2 voters are dead, but at most 0 can be removed",
    ]
    assert planned(A, gone, min_quorum=2) == ["remove x: MinQuorum is 2, but only 1 would remain"]


def test_servers_are_promoted_only_after_the_stabilization_time() -> None:
    late = "it has been healthy for 4.0 s, but ServerStabilizationTime is 10 s"
    assert planned(A, server("n", voter=False, since=6.0)) == [f"promote n: {late}"]
    assert planned(A, server("n", voter=False, since=6.0), server_stabilization_time_ns=4 * 10**9) == ["promote n"]
    assert planned(A, server("n", voter=False, sick=True)) == ["promote n: it is sick"]


def test_autopilot_does_not_promote_wiped_voter() -> None:
    assert planned(A, server("n", voter=False), returning=("n",)) == []


def test_failure_tolerance() -> None:
    learner = server("n", voter=False)
    assert [
        failure_tolerance([A, B, C, learner]),
        failure_tolerance([A, B, *dead("c")]),
        failure_tolerance([A, *dead("b", "c")]),
    ] == [1, 0, 0]
    assert failure_tolerance([A, B, C, D, E]) == 2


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
        self.station = leader_with_non_voters()
        self.raft = self.station.node.raft
        self.requested: list[str] = []
        self.callbacks: list[Callable[[Outcome], None]] = []
        self.autopilot = Autopilot(
            self.raft,
            WithAutopilot(Recorder()),
            self.station,
            {"d": PeerInfo("d", "d.example.global", "d", 3)},
            self.station.node.failure_detector.is_returning,
            NodeSettings(autopilot=True, **settings),
            self._submit,
            lambda *_: None,
        )

    def tick(self, now: float, responders: str = "bc") -> None:
        self.station.clock.time = now
        for id in responders:
            self.raft.progress[id].contact = now
            self.raft.progress[id].match = self.raft.log.last_index
        self.autopilot.tick(now)

    def planned(self) -> list[str]:
        return [f"{change['does']} {change['id']}" for change in status_of(self.autopilot)["wishes"]]

    def _submit(self, request: Any, done: Callable[[Outcome], None], _is_justified: Any) -> None:
        self.requested += [id for _, id, _ in request.changes]
        self.callbacks.append(done)


@pytest.mark.parametrize(("elapsed_s", "checks"), [(1.75, False), (2, True), (32.5, True), (32.75, False)])
def test_check_runs_every_two_seconds_unless_the_leader_was_suspended(elapsed_s: float, checks: bool) -> None:
    """A check that is late by more than half of `dead_after_s` indicates a suspension."""
    leader = ManualAutopilot(dead_after_s=61)
    leader.tick(100)
    assert leader.planned() == ["remove d", "remove e"]
    leader.tick(100 + elapsed_s, responders="bcd")
    assert leader.planned() == ["promote d" if checks else "remove d", "remove e"]


def test_removal_waits_briefly_for_a_server_that_announces_its_return() -> None:
    station = leader_with_non_voters(dead_after_s=5)
    members = []
    for _ in range(12):
        station.ask(Join("d", "d"))
        run_next_check(station, "e")
        members.append("d" in station.node.raft.config.members())
    assert all(members[:9])
    assert not all(members)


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
    members = leader_with_non_voters().node.raft.config
    (change,) = plan_changes(members, AutopilotConfig(), {"d": server("d", voter=False, since=5)}, 17)
    assert (change.held_back, "for 12.0 s" in change.reason) == ("", True)


# status


def test_leader_reports_no_health_until_it_is_ready() -> None:
    status = status_of(leader_of_three(ready=False).node.autopilot)
    assert (status["healthy"], status["servers"]) == (False, [])


def test_new_leader_checks_logs_only_after_the_last_contact_threshold() -> None:
    station = leader_of_three(ready=False)
    acknowledge(station, by="c")
    for healthy, voters in [(True, ["a", "b", "c"]), (False, ["a", "c", "b"])]:
        station.wait(0.15)
        acknowledge(station, by="c")
        station.receive(AppendReply(1, "b", "a", ok=True, index=1, round=station.node.raft.round))
        status = status_of(station.node.autopilot)
        assert (status["healthy"], status["voters"]) == (healthy, voters)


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
def test_promotion_uses_the_name_seen_with_the_same_address_and_id(seen_id: str, name: str, *, promoted: bool) -> None:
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
    assert [job.request for job in station.node.router.jobs.open.values()] == [ChangeMembership(((REMOVE, "c", ""),))]
    return station


def test_waiting_removal_is_dropped_if_the_server_announces_its_return():
    station = leader_about_to_remove_c()
    outcomes = station.ask(Join("c", "c"))
    run_with(station, "b", 1)
    assert [outcome.kind for outcome in outcomes] == [OK]
    assert station.node.raft.config.voters == ("a", "b", "c")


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
