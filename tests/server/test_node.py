"""The turn of a node: one drain for all inputs, messages that wait for a write, links that follow the membership."""

from collections.abc import Iterable

import pytest

from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import COMMAND, CONFIG, NOOP, RESTORE_STEP, Entry
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.raft.roles import LEADER, LEARNER
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import INVALID, OK, REFUSED, Command, ContactServers, Outcome, RemovePeer
from raftsim.server.roster import MAX_SEEN
from raftsim.trace.events import APPLY, COMMIT, OUTCOME, REQUEST, ROLE, SEND, SYNCED, WRITE
from raftsim.trace.events import CONFIG as CONFIGURATION
from tests.server.harness import (
    ALL,
    Station,
    acknowledge,
    begin_change,
    depose,
    follower_of_b,
    heartbeat,
    leader_of_three,
)


def test_replies_are_sent_in_order_after_sync() -> None:
    """Otherwise, power loss could erase an entry that the server has acknowledged."""
    station = follower_of_b()
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, 0)], 0, 1))
    station.receive(Append(1, "b", "a", 2, 1, [Entry(1, 0)], 0, 2))
    station.receive(heartbeat(station, term=1, leader="b"))
    assert (len(station.unsynced), station.sent) == (2, [])
    station.sync(writes=1)
    assert [reply.index for reply in station.took(AppendReply)] == [2]
    station.sync(writes=1)
    assert [reply.index for reply in station.took(AppendReply)] == [3, 3]
    station.receive(heartbeat(station, term=1, leader="b"))
    assert [reply.index for reply in station.took(AppendReply)] == [3]  # nothing to wait for


def test_sync_covers_all_earlier_writes() -> None:
    station = follower_of_b()
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, 0)], 0, 1))
    station.receive(Append(1, "b", "a", 2, 1, [Entry(1, 0)], 0, 2))
    station.sync()
    assert [reply.index for reply in station.took(AppendReply)] == [2, 3]


def test_vote_reply_waits_for_sync() -> None:
    station = Station("a", of("a", "b", "c"))
    station.receive(Vote(3, "b", "a", 5, 2))
    assert station.sent == []
    station.sync()
    assert [reply.granted for reply in station.took(VoteReply)] == [True]


def test_requests_in_one_turn_are_batched_and_sent_before_sync() -> None:
    """Three requests share one write and one append per follower. The appends don't wait for the leader's disk."""
    station = leader_of_three()
    station.ask(Command(b"1"), Command(b"2"), Command(b"3"))
    assert [len(write.entries) for write in station.unsynced] == [3]
    appends = station.took(Append)
    assert [(append.dst, len(append.entries)) for append in appends] == [("b", 3), ("c", 3)]


def test_timer_is_set_for_the_earliest_deadline() -> None:
    station = follower_of_b()
    assert station.deadline == station.node.raft.deadline
    station = Station("a", of("a"), settings=station.settings)
    station.linked.clear()
    station.ask(ALL)
    assert station.deadline == min(station.node.raft.deadline, 5.0)


def test_single_server_elects_itself_and_applies_after_sync() -> None:
    station = Station("a", of("a"))
    station.wait(1.0)
    station.sync()
    assert station.node.raft.role == LEADER
    station.sync()
    outcomes = station.ask(Command(b"x"))
    assert (outcomes, station.machine.commands) == ([], [])
    station.sync()
    assert [outcome.value for outcome in outcomes] == [(3, b"x")]
    assert station.machine.commands == [b"x"]


def test_long_log_is_applied_in_batches() -> None:
    station = leader_of_three(apply_batch_entries=2)
    outcomes = station.ask(*[Command(b"%d" % number) for number in range(5)], ALL)
    station.sync()
    raft, parts = station.node.raft, []
    station.node.receive(AppendReply(1, "b", "a", ok=True, index=7, round=raft.round))
    while station.turn_wanted:
        station.turn_wanted = False
        station.node.turn()
        parts.append(len(station.machine.commands))
    assert (raft.commit, parts) == (7, [2, 4, 5])
    assert [outcome.kind for outcome in outcomes] == ["ok"] * 6
    assert (station.node.applied_index, station.machine.commands[-1]) == (7, b"4")


# links


def test_links_follow_latest_configuration() -> None:
    station = follower_of_b()
    assert station.peers == {"b": "b", "c": "c"}
    four = simple(of("a", "b", "c"), [Change(LEARNER, "d", "host:4")])
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, CONFIG, four)], 0, 1))
    assert station.peers == {"b": "b", "c": "c", "d": "host:4"}


def test_removed_server_keeps_link_until_notified() -> None:
    """Otherwise, the server would never learn of its removal, and would keep starting elections."""
    station = leader_of_three()
    begin_change(station, RemovePeer(id="c"))
    assert station.node.raft.config.voters == ("a", "b")
    assert station.peers == {"b": "b", "c": "c"}
    station.sync()
    station.used.clear()
    acknowledge(station)
    assert station.peers == {"b": "b"}
    last = [append for append in station.took(Append) if append.dst == "c"][-1]
    assert last.commit == station.node.raft.commit == 3
    assert station.used.index("Append") < station.used.index("set_peers")


def test_deposed_leader_drops_link_to_removed_server() -> None:
    station = leader_of_three()
    begin_change(station, RemovePeer(id="c"))
    depose(station)
    assert station.peers == {"b": "b"}


# events and status


def test_observer_gets_all_events_in_order() -> None:
    station = leader_of_three()
    station.told.clear()
    station.ask(Command(b"x"))
    station.sync()
    acknowledge(station)
    assert [kind for kind, _ in station.told if kind != SEND] == [REQUEST, WRITE, SYNCED, COMMIT, APPLY, OUTCOME]
    assert [message.dst for kind, message in station.told if kind == SEND] == ["b", "c"]


def test_observer_receives_startup_events() -> None:
    station = Station("a", of("a", "b"))
    assert [kind for kind, _ in station.told] == [CONFIGURATION]
    station.wait(1.0)
    assert ROLE in [kind for kind, _ in station.told]


def test_status_reports_server_state() -> None:
    station = leader_of_three()
    station.ask(Command(b"x"))
    status = station.node.view.status()
    assert {key: status[key] for key in ("id", "name", "address", "role", "term", "leader_address", "ready")} == {
        "id": "a",
        "name": "a.global",
        "address": "a",
        "role": "leader",
        "term": 1,
        "leader_address": "a",
        "ready": True,
    }
    numbers = ("commit_index", "applied_index", "last_log_index", "last_log_term", "pending_requests")
    assert [status[key] for key in numbers] == [2, 2, 3, 1, 1]
    assert status["last_contact_s"] == 0.0
    assert [(f["id"], f["match_index"], f["state"]) for f in status["followers"]] == [
        ("b", 2, "replicate"),
        ("c", 2, "replicate"),
    ]
    assert Station("z", of("a", "z")).node.view.status()["last_contact_s"] is None


def test_seen_peer_table_is_bounded() -> None:
    station = follower_of_b()
    for number in range(MAX_SEEN + 10):
        station.node.peer_seen(PeerInfo(f"x{number}", "x", f"host:{number}", 3))
    assert len(station.node.failure_detector.roster.known) == MAX_SEEN
    station.node.peer_seen(PeerInfo("x0", "renamed", "host:0", 3))
    assert station.node.failure_detector.roster.info("x0").name == "renamed"


def test_node_without_an_agent_cannot_contact_servers() -> None:
    (outcome,) = follower_of_b().ask(ContactServers(("host:4",)))
    assert (outcome.kind, outcome.reason) == (REFUSED, INVALID)


def test_reply_that_changes_nothing_schedules_no_turn() -> None:
    station = leader_of_three()
    station.node.receive(AppendReply(1, "b", "a", ok=True, index=2, round=station.node.raft.round))
    assert not station.turn_wanted


def test_request_deadline_sets_the_timer_if_it_is_earliest() -> None:
    station = follower_of_b(request_timeout_s=0.125)
    station.wait(0.25)
    station.ask(Command(b"x"))
    assert station.deadline == 0.375


# bulk replay


def record_replays(station: Station) -> list[tuple[int, list[bytes]]]:
    """Give the node a bulk replay function, and return the list of its calls."""
    calls: list[tuple[int, list[bytes]]] = []

    def replay(first: int, commands: Iterable[bytes]) -> int:
        batch = list(commands)
        calls.append((first, batch))
        return len(batch)

    station.node.layers.replay = replay
    return calls


@pytest.mark.parametrize(("backlog", "expected"), [(16_384, []), (16_385, [(2, [b"x", b"x"])])])
def test_bulk_replay_starts_above_the_documented_backlog(backlog: int, expected: object) -> None:
    station = follower_of_b(apply_batch_entries=2)
    station.receive(heartbeat(station, term=1, leader="b", commit=1))
    calls = record_replays(station)
    entries = [Entry(1, COMMAND, b"x")] * (2 + backlog)
    station.node.receive(Append(1, "b", "a", 1, 0, entries, 1 + len(entries), 0))
    station.node.turn()
    assert (calls, station.node.applied_index) == (expected, 3)


@pytest.mark.parametrize("kind", [NOOP, RESTORE_STEP])
def test_bulk_replay_skips_batches_with_other_entries(kind: int) -> None:
    station = follower_of_b(apply_batch_entries=2)
    station.node.far_behind = 0
    station.node.continuity.offset = 101
    calls = record_replays(station)
    entries = [Entry(1, kind if index == 3 else COMMAND, b"%d" % index) for index in range(2, 8)]
    station.receive(Append(1, "b", "a", 1, 0, entries, 7, 0))
    assert calls == [(106, [b"5", b"6"])]
    assert station.machine.commands == [b"2", b"4", b"7"]


@pytest.mark.parametrize(("requested", "replayed"), [(5, [3, 7]), (6, [3, 7]), (7, [3, 5])])
def test_bulk_replay_skips_the_batch_that_a_client_waits_for(requested: int, replayed: list[int]) -> None:
    station = leader_of_three(apply_batch_entries=2)
    station.node.far_behind = 0
    calls = record_replays(station)
    outcomes: list[Outcome] = []
    for index in range(3, 10):
        if index == requested:
            station.node.request(Command(b"mine"), outcomes.append)
        else:
            station.node.raft.propose(b"other", COMMAND)
    station.turn()
    station.sync()
    acknowledge(station)
    assert outcomes == [Outcome(OK, (requested, b"mine"))]
    assert [first for first, _ in calls] == replayed


def test_stopping_reports_a_commit_from_after_the_last_turn() -> None:
    station = Station("a", of("a"))
    station.wait(2)
    while station.disk.unsynced:
        station.sync()
    station.ask(Command(b"x"))
    station.told.clear()
    station.node.synced(station.disk.unsynced[-1].seq)
    station.node.stop()
    assert [subject.index for kind, subject in station.told if kind == COMMIT] == [station.node.raft.log.last_index]
