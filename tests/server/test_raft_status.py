"""Tests of the Raft status, and of its reasons for a blocked election, commit, or membership change."""

from dataclasses import replace
from random import Random

import pytest

from raftsim.raft.config import Change, Config, enter_joint, of, simple
from raftsim.raft.log import HardState, Restored, SnapshotMeta, bootstrapped
from raftsim.raft.messages import VoteReply
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.raft.settings import Settings
from raftsim.raft.vote_refusals import HAS_NEWER_LOG
from raftsim.server.raft_status import configuration, reasons, status
from raftsim.server.requests import Command, Join, TransferLeadership
from raftsim.server.status_types import RaftReasons
from tests.raft.harness import Cluster
from tests.server.harness import Station, acknowledge, do, follower_of_b, heartbeat, leader_of_three


def cannot_lead(cluster: Cluster, leader: str) -> dict[str, str]:
    return reasons(cluster.hosts[leader].raft, cluster.time.now)["cannot_lead"]


def test_cannot_lead_reason_for_server_that_never_responded() -> None:
    """The leader doesn't know the server's log, so the reason doesn't mention it."""
    cluster = Cluster(*"abc")
    cluster.down = {"c"}
    cluster.elect("a")
    cluster.run()
    assert cannot_lead(cluster, "a") == {"c": "it hasn't responded to this leader yet"}


def test_cannot_lead_reason_for_lagging_server() -> None:
    cluster = Cluster(*"abc")
    leader = cluster.elect("a")
    cluster.run()
    cluster.down = {"c"}
    leader.propose(b"x", b"y")
    cluster.run()
    assert cannot_lead(cluster, "a") == {"c": "its log is missing 2 committed entries"}


THREE = of("a", "b", "c")


def why(station: Station) -> RaftReasons:
    return reasons(station.node.raft, station.now())


def leader_of(config: Config) -> Station:
    """Create a ready leader, a, which has heard only from b."""
    station = Station("a", config)
    station.node.raft.follow(1, None)
    station.node.raft.lead(0.0)
    station.node.turn()
    station.sync()
    acknowledge(station)
    return station


@pytest.mark.parametrize(("count", "text"), [(1, "1 committed entry"), (5, "5 committed entries")])
def test_cannot_lead_reason_counts_missing_entries(count: int, text: str) -> None:
    station = leader_of_three()
    do(station, *[b"x"] * count)
    assert text in why(station)["cannot_lead"]["c"]


def test_follower_ahead_of_the_commit_index_can_lead() -> None:
    station = leader_of_three()
    station.ask(Command(b"x"))
    acknowledge(station)
    assert (station.node.raft.commit, why(station)["cannot_lead"]) == (2, {})


def test_follower_cannot_lead_after_an_election_timeout_of_silence() -> None:
    station = leader_of_three(settings=Settings(check_quorum=False))
    station.clock.time = 2.0
    station.node.turn()  # sends a heartbeat
    acknowledge(station)
    raft = station.node.raft
    assert "b" not in reasons(raft, 3.0)["cannot_lead"]
    assert "1.1 s" in reasons(raft, 3.1)["cannot_lead"]["b"]
    assert "7.0 s" in reasons(raft, 9.0)["cannot_lead"]["b"]
    assert status(raft, 9.0)["followers"][0]["last_contact_s"] == 7.0


def test_non_voters_and_wiped_servers_cannot_lead() -> None:
    station = leader_of(simple(THREE, [Change(LEARNER, "d", "d"), Change(LEARNER, "e", "e", returning=True)]))
    raft = station.node.raft
    raft.progress["c"].lost_disk = True
    causes = why(station)["cannot_lead"]
    assert "non-voter" in causes["d"]
    assert [id for id, cause in causes.items() if "lost its data" in cause] == ["c", "e"]
    flags = [(server["voter"], server["returning"]) for server in configuration(raft)["servers"]]
    assert flags == [(True, False)] * 3 + [(False, False), (False, True)]


def test_status_reports_time_since_leader_contact() -> None:
    station = follower_of_b()
    station.clock.time = 0.25
    station.receive(heartbeat(station, term=1, leader="b"))
    follower = status(station.node.raft, 2.0)
    assert (follower["leader_address"], follower["last_contact_s"]) == ("b", 1.75)
    assert (why(station)["uncommitted"], why(station)["change_waits"]) == (None, None)


def test_status_reports_the_latest_snapshot() -> None:
    station = leader_of_three(snapshot_threshold_entries=3)
    do(station, b"x")
    before = status(station.node.raft, 0)
    station.save()
    after = status(station.node.raft, 0)
    assert (before["snapshot_index"], before["snapshot_term"]) == (0, 0)
    assert (after["snapshot_index"], after["snapshot_term"]) == (3, 1)


def test_candidate_reports_each_voters_response() -> None:
    station = Station("a", of(*"abcde"))
    assert why(station)["last_election"] is None
    station.wait(station.deadline)
    station.receive(
        VoteReply(1, "b", "a", granted=True, pre=True),
        VoteReply(0, "c", "a", granted=False, pre=True, reason=HAS_NEWER_LOG),
    )
    election = {
        "term": 1,
        "pre_vote": True,
        "granted": ["a", "b"],
        "refused": {"c": HAS_NEWER_LOG},
        "silent": ["d", "e"],
    }
    assert why(station) == {
        "last_election": election,
        "uncommitted": None,
        "change_waits": None,
        "cannot_lead": {},
        "memory": None,
    }
    candidate = status(station.node.raft, station.now())
    assert (candidate["leader_address"], candidate["last_contact_s"]) == ("", None)


def test_leader_reports_voters_that_lack_the_first_uncommitted_entry() -> None:
    station = leader_of_three()
    do(station, b"x")
    assert why(station)["uncommitted"] is None
    station.ask(Command(b"y"), Command(b"z"))
    assert why(station)["uncommitted"] == {"first": 4, "last": 5, "missing": ["a", "b", "c"]}
    station.sync()
    assert why(station)["uncommitted"] == {"first": 4, "last": 5, "missing": ["b", "c"]}


def test_change_waits_for_first_commit_previous_change_and_transfer() -> None:
    station = leader_of_three(ready=False)
    raft = station.node.raft
    assert "term 1" in str(why(station)["change_waits"])
    acknowledge(station)
    assert (why(station)["change_waits"], configuration(raft)["committed"]) == (None, True)

    station.ask(Join("d", "host:4"))
    assert "index 3" in str(why(station)["change_waits"])
    assert not configuration(raft)["committed"]
    station.sync()
    acknowledge(station)
    assert (why(station)["change_waits"], configuration(raft)["committed"]) == (None, True)

    station.ask(TransferLeadership(id="b"))
    assert "transferred to b" in str(why(station)["change_waits"])


def test_change_waits_for_the_joint_configuration_to_end() -> None:
    station = leader_of(enter_joint(THREE, [Change(REMOVE, "c")], auto_leave=False))
    assert "joint configuration" in str(why(station)["change_waits"])


def test_new_disk_reports_missing_and_rejected_confirmations() -> None:
    raft = Raft("a", replace(bootstrapped(of(*"abcde")), incarnation=7), Settings(), Random(0), 0.0)
    raft.bootstrap.confirmed_by = {"b", "c"}
    raft.bootstrap.refused = {"c", "d"}
    assert reasons(raft, 0.0)["memory"] == {"not_met": ["e"], "lost_since_met_by": ["c", "d"]}


WIPED = {"not_met": [], "lost_since_met_by": ["a", "c"]}


@pytest.mark.parametrize(
    ("change", "hard", "expected"),
    [
        pytest.param(Change(VOTER, "b", "b", incarnation=6), HardState(1), WIPED, id="vote of an earlier disk"),
        pytest.param(Change(LEARNER, "b", "b", returning=True), HardState(1), WIPED, id="returning"),
        pytest.param(Change(VOTER, "b", "b", incarnation=7), HardState(1), None, id="vote of this disk"),
        pytest.param(Change(LEARNER, "b", "b"), HardState(1), None, id="non-voter"),
        pytest.param(Change(VOTER, "b", "b", incarnation=6), HardState(0), None, id="before the first term"),
        pytest.param(Change(LEARNER, "b", "b", returning=True), HardState(1, founder=True), None, id="founder"),
    ],
)
def test_joined_server_reports_a_wipe_only_if_an_earlier_disk_had_a_vote(
    change: Change, hard: HardState, expected: object
) -> None:
    snapshot = SnapshotMeta(5, hard.term, simple(of("a", "c"), [change]), 4)
    raft = Raft("b", Restored(hard, [], 5, hard.term, snapshot, incarnation=7), Settings(), Random(0), 0.0)
    assert reasons(raft, 0.0)["memory"] == expected
