"""Snapshots that a server receives or sends (paper section 7)."""

from dataclasses import replace
from typing import Any

import pytest

from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import CONFIG, Entry, SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, Install, InstallReply
from raftsim.raft.roles import LEARNER
from raftsim.raft.settings import Settings
from raftsim.server.requests import Command, SetCompaction
from raftsim.trace.events import APPLY, RESTORE, WRITE
from tests.server.harness import Station, do, follower_of_b, heartbeat, leader_of_three, state_of

THREE = of("a", "b", "c")
FOUR = simple(THREE, [Change(LEARNER, "d", "host:4")])
META = SnapshotMeta(5, 1, FOUR, 3)


# received


def test_startup_restores_snapshot_before_applying_entries() -> None:
    station = leader_of_three(snapshot_threshold_entries=4, trailing_entries=0)
    do(station, b"1", b"2")
    station.save()
    do(station, b"3")
    station.start()
    assert (station.machine.commands, station.node.applied_index, station.node.raft.commit) == ([b"1", b"2"], 4, 4)
    assert [kind for kind, _ in station.told] == [RESTORE]
    assert station.peers == {"b": "b", "c": "c"}
    station.receive(heartbeat(station, term=2, leader="b", commit=5))
    assert tuple(station.machine.commands) == (b"1", b"2", b"3")


def test_startup_without_snapshot_restores_nothing() -> None:
    assert "load_snapshot" not in Station("a", THREE).used


def install(station: Station, state: bytes, meta: SnapshotMeta = META) -> None:
    station.receive(Install(1, "b", "a", meta, 0, state, last=True, round=3))
    assert station.took(InstallReply) == []
    station.sync()


def test_received_snapshot_replaces_state() -> None:
    """Merging it with the old state would bring back deleted data."""
    station = follower_of_b()
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, 1, b"old")], 2, 1))
    station.sync()
    assert state_of(station) == (b"old",)
    station.took(object)
    station.told.clear()
    install(station, b"one|two")
    assert [(reply.index, reply.done) for reply in station.took(InstallReply)] == [(5, True)]
    assert (state_of(station), station.node.applied_index) == ((b"one", b"two"), 5)
    assert station.peers == {"b": "b", "c": "c", "d": "host:4"}
    station.receive(Append(1, "b", "a", 5, 1, [Entry(1, 1, b"three")], 6, 4))
    station.sync()
    assert state_of(station) == (b"one", b"two", b"three")
    kinds = [kind for kind, _ in station.told if kind in (WRITE, RESTORE, APPLY)]
    assert kinds == [WRITE, RESTORE, WRITE, APPLY]
    assert station.node.view.status()["snapshot_index"] == 5


def test_entries_after_a_snapshot_in_the_same_turn_are_applied_to_its_state() -> None:
    station = follower_of_b()
    station.node.receive(Install(1, "b", "a", META, 0, b"one|two", last=True, round=3))
    station.node.turn()
    station.node.synced(station.disk.keep_write())
    station.receive(Append(1, "b", "a", 5, 1, [Entry(1, 1, b"three")], 6, 4))
    assert state_of(station) == (b"one", b"two", b"three")


def test_entries_replaced_by_a_snapshot_are_never_applied() -> None:
    """A long log is applied in parts. A snapshot can remove the remaining entries between two parts."""
    station = follower_of_b(apply_batch_entries=1)
    entries = [Entry(1, 1, data) for data in (b"x", b"y", b"z")]
    for message in (
        Append(1, "b", "a", 1, 0, entries, 4, 1),
        Install(1, "b", "a", META, 0, b"one|two", last=True, round=3),
    ):
        station.node.receive(message)
        station.node.turn()
    assert station.node.applied_index == 2
    station.sync()
    assert (station.machine.commands, station.node.applied_index) == ([b"one", b"two"], 5)
    station.receive(Append(1, "b", "a", 5, 1, [Entry(1, 1, b"three")], 6, 4))
    assert state_of(station) == (b"one", b"two", b"three")


def test_received_snapshot_resets_threshold() -> None:
    station = follower_of_b(snapshot_threshold_entries=3)
    install(station, b"one")
    station.receive(Append(1, "b", "a", 5, 1, [Entry(1, 0), Entry(1, 0)], 7, 4))
    station.sync()
    assert station.saving == []
    station.receive(Append(1, "b", "a", 7, 1, [Entry(1, 0)], 8, 4))
    station.sync()
    assert station.save().index == 8


def test_late_local_snapshot_does_not_replace_newer_received_snapshot() -> None:
    station = follower_of_b(snapshot_threshold_entries=3, trailing_entries=0)
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, 1, b"x"), Entry(1, 1, b"y")], 3, 1))
    station.sync()
    assert len(station.saving) == 1
    install(station, b"one|two")
    station.save()
    assert (station.node.raft.log.base_index, station.node.raft.snapshot) == (5, META)
    station.start()
    assert (tuple(station.machine.commands), station.node.applied_index) == ((b"one", b"two"), 5)


# sent


def sending(**node_settings: Any) -> Station:
    """The leader has compacted entries that b needs, and is about to read the first chunk of the snapshot."""
    station = leader_of_three(settings=Settings(check_quorum=False), trailing_entries=0, **node_settings)
    do(station, b"one", b"two", b"three")
    station.save()
    assert station.node.raft.progress["c"].match < station.node.raft.log.base_index
    station.receive(AppendReply(1, "c", "a", ok=False, index=station.node.raft.progress["c"].next - 1))
    station.took(object)
    return station


def receiving() -> Station:
    """As `sending`, and b has received the first chunk."""
    station = sending(snapshot_threshold_entries=5, snapshot_chunk_bytes=6)
    station.read()
    station.receive(InstallReply(1, "c", "a", 5, 6, done=False))
    return station


def test_unresponsive_follower_does_not_block_compaction() -> None:
    station = sending(snapshot_threshold_entries=5)
    do(station, *[b"x"] * 6)
    assert len(station.saving) == 1


def test_chunk_that_waited_out_an_outage_does_not_start_an_outdated_transfer() -> None:
    station = sending(snapshot_threshold_entries=5, snapshot_chunk_bytes=6)
    station.read()
    station.wait(3)
    do(station, *[b"x"] * 5)
    latest = station.save()
    station.receive(InstallReply(1, "c", "a", 5, 6, done=False))
    assert [(wanted.index, wanted.offset) for wanted, _ in station.reading] == [(latest.index, 0)]


def test_snapshot_is_read_in_chunks_of_the_configured_size() -> None:
    station = sending(snapshot_threshold_entries=5, snapshot_chunk_bytes=6)
    assert [(wanted.follower, wanted.index, wanted.offset) for wanted, _ in station.reading] == [("c", 5, 0)]
    station.read()
    (first,) = station.took(Install)
    assert (first.data, first.last, first.meta) == (b"one|tw", False, station.node.raft.snapshot)
    compaction = station.node.compaction
    compaction.settings = replace(compaction.settings, snapshot_chunk_bytes=100)
    station.receive(InstallReply(1, "c", "a", 5, 6, done=False))
    station.read()
    (second,) = station.took(Install)
    assert (second.offset, second.data, second.last) == (6, b"o|three", True)
    station.receive(InstallReply(1, "c", "a", 5, 13, done=True))
    do(station, b"four")
    assert [(append.prev_index, append.dst) for append in station.took(Append) if append.entries] == [
        (5, "b"),
        (5, "c"),
    ]


def test_snapshot_transfer_defers_new_snapshots() -> None:
    """A new snapshot would delete the snapshot that a slow follower is receiving, and restart the transfer."""
    station = receiving()
    do(station, *[b"x"] * 30)
    assert station.saving == []
    station.receive(InstallReply(1, "c", "a", 5, 13, done=True))
    assert station.save().index == 35


@pytest.mark.parametrize(("threshold", "value", "size"), [("entries", 5, 1), ("bytes", 3000, 1000)])
def test_stalled_transfer_does_not_block_compaction_indefinitely(threshold: str, value: int, size: int) -> None:
    station = receiving()
    compaction = station.node.compaction
    limits: dict[str, Any] = {"snapshot_threshold_entries": 1 << 20, "snapshot_threshold_bytes": 1 << 40}
    compaction.settings = replace(compaction.settings, **{**limits, f"snapshot_threshold_{threshold}": value})
    do(station, *[b"x" * size] * 20)
    assert station.saving == []
    do(station, *[b"x" * size] * 25)
    assert len(station.saving) == 1


@pytest.mark.parametrize(
    "policy", [SetCompaction(snapshot_threshold_entries=2), SetCompaction(snapshot_threshold_bytes=2)]
)
def test_transfer_defers_a_snapshot_until_eight_times_the_threshold(policy: SetCompaction) -> None:
    station = receiving()
    station.ask(policy)
    do(station, *[b"x"] * 20)
    assert station.save().index == 5 + 16


@pytest.mark.parametrize(("silence_s", "snapshots"), [(29.9, 0), (30.1, 1)])
def test_transfer_defers_snapshots_until_the_follower_times_out(silence_s: float, snapshots: int) -> None:
    station = sending(snapshot_threshold_entries=5, snapshot_chunk_bytes=1)
    station.read()
    station.receive(InstallReply(1, "c", "a", 5, 1, done=False))
    station.wait(silence_s)
    do(station, *[b"x"] * 5)
    assert len(station.saving) == snapshots


def test_chunk_read_after_leadership_loss_is_not_sent() -> None:
    station = sending(snapshot_threshold_entries=5)
    station.receive(heartbeat(station, term=2, leader="b"))
    station.sync()
    station.took(object)
    station.read()
    assert station.sent == []


def test_command_covered_by_received_snapshot_is_unknown() -> None:
    """The entry may be in the snapshot or not: the server cannot tell."""
    station = leader_of_three()
    outcomes = station.ask(Command(b"mine"))
    station.receive(Install(2, "b", "a", SnapshotMeta(9, 2, THREE, 1), 0, b"theirs", last=True, round=3))
    station.sync()
    assert [outcome.kind for outcome in outcomes] == ["unknown"]
    assert state_of(station) == (b"theirs",)
    station.receive(Append(2, "b", "a", 9, 2, [Entry(2, CONFIG, THREE)], 10, 4))
    assert len(outcomes) == 1
