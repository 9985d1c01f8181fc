"""Snapshots that a server takes of its state machine (paper section 7)."""

from dataclasses import replace

import pytest

from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import COMMAND, CONFIG, Entry, SnapshotMeta
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.roles import LEARNER
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Command, Outcome, RemovePeer, SetCompaction
from tests.server.harness import Station, acknowledge, begin_change, do, follower_of_b, leader_of_three, state_of

THREE = of("a", "b", "c")
FOUR = simple(THREE, [Change(LEARNER, "d", "host:4")])


# time


def test_entry_threshold_triggers_snapshot() -> None:
    station = leader_of_three(snapshot_threshold_entries=4)
    do(station, b"1")
    assert station.saving == []
    do(station, b"2")  # the fourth entry, after the configuration and the opening entry of the term
    assert [meta for meta, _ in station.saving] == [SnapshotMeta(4, 1, THREE, 1)]
    assert station.save().index == 4
    do(station, b"3", b"4", b"5")
    assert station.saving == []
    do(station, b"6")
    assert station.save().index == 8


def test_byte_threshold_triggers_snapshot() -> None:
    station = leader_of_three(snapshot_threshold_bytes=3000)
    do(station, b"x" * 900)  # a configuration counts about a thousand
    assert station.saving == []
    do(station, b"x" * 1500)
    assert station.save().index == 4
    do(station, b"x" * 2900)
    assert station.saving == []
    do(station, b"x" * 200)
    assert station.save().index == 6


def test_snapshots_do_not_overlap_or_block_writes() -> None:
    station = leader_of_three(snapshot_threshold_entries=4)
    do(station, b"1", b"2")
    do(station, *[b"x"] * 10)
    assert len(station.saving) == 1
    assert len(state_of(station)) == 12
    assert station.save().index == 4
    do(station, b"y")
    assert station.save().index == 15
    (first, second) = (state for _, state in station.disk.snapshots)
    assert (first, len(second.split(b"|"))) == (b"1|2", 13)


def test_compaction_settings_can_change_at_runtime() -> None:
    station = leader_of_three()
    do(station, b"1", b"2", b"3")
    assert station.saving == []
    node = station.node
    node.compaction.settings = replace(node.compaction.settings, snapshot_threshold_entries=6, trailing_entries=1)
    do(station, b"4")
    station.save()
    assert node.raft.log.base_index == 5
    node.compaction.settings = replace(node.compaction.settings, snapshot_threshold_bytes=10)
    do(station, b"x" * 10)
    station.save()
    assert node.raft.log.base_index == 6


def test_threshold_counts_from_snapshot_after_restart() -> None:
    station = leader_of_three(snapshot_threshold_entries=4, trailing_entries=9)
    do(station, b"1", b"2")
    station.save()
    station.start()
    station.receive(Append(2, "b", "a", 4, 1, [Entry(2, 0), Entry(2, 0), Entry(2, 0)], 7, 1))
    station.sync()
    assert (station.node.applied_index, station.saving) == (7, [])
    station.receive(Append(2, "b", "a", 7, 2, [Entry(2, 0)], 8, 1))
    assert station.save().index == 8


def lagging(entries: list[Entry]) -> Station:
    """A follower that applies one entry in each turn, and gets `entries` in its first one, all committed."""
    station = follower_of_b(snapshot_threshold_entries=3, apply_batch_entries=1)
    station.node.receive(Append(1, "b", "a", 1, 0, entries, 1 + len(entries), 1))
    return station


def test_constantly_lagging_server_takes_snapshots() -> None:
    """If it waited to apply every committed entry, its log would grow indefinitely under steady load."""
    station = lagging([Entry(1, COMMAND, b"x")] * 9)
    raft = station.node.raft
    for _ in range(20):
        station.node.turn()
        station.node.receive(
            Append(1, "b", "a", raft.log.last_index, 1, [Entry(1, COMMAND, b"x")] * 3, raft.commit + 3, 1)
        )
        assert station.node.applied_index < raft.commit
    assert station.save() == SnapshotMeta(3, 1, THREE, 1)


def test_snapshot_waits_until_committed_configuration_is_applied() -> None:
    """The server no longer knows the previous configuration."""
    station = lagging([Entry(1, COMMAND, b"x")] * 5 + [Entry(1, CONFIG, FOUR)] + [Entry(1, COMMAND, b"x")] * 5)
    while station.saving == []:
        station.node.turn()
    assert station.save() == SnapshotMeta(7, 1, FOUR, 7)


@pytest.mark.parametrize(
    ("name", "minimum"),
    [
        ("snapshot_threshold_entries", 1),
        ("snapshot_threshold_bytes", 1),
        ("trailing_entries", 0),
        ("trailing_bytes", 0),
    ],
)
def test_policy_limits_are_inclusive(name: str, minimum: int) -> None:
    requests = [SetCompaction(**{name: value}) for value in (minimum - 1, minimum, 2**53, 2**53 + 1)]
    assert [outcome.kind for outcome in follower_of_b().ask(*requests)] == [REFUSED, OK, OK, REFUSED]


def test_abandoned_snapshot_is_retried_at_the_next_threshold() -> None:
    station = leader_of_three(snapshot_threshold_bytes=10, trailing_entries=0)
    station.saving.pop()
    station.node.snapshot_saved(None)
    do(station, b"x" * 9)
    assert (station.saving, station.node.raft.log.base_index) == ([], 0)
    do(station, b"x")
    assert station.save().index == 4


@pytest.mark.parametrize("restarted", [False, True])
def test_byte_count_starts_at_zero(restarted: bool) -> None:
    station = leader_of_three(snapshot_threshold_entries=2 if restarted else 100)
    station.work()
    station.start()
    assert station.node.compaction.applied_bytes == 0


@pytest.mark.parametrize(("restored_at", "base"), [(1, 3), (4, 4), (6, 6), (7, 3)])
def test_trailing_entries_never_precede_an_operator_restore(restored_at: int, base: int) -> None:
    station = leader_of_three(snapshot_threshold_entries=6, trailing_entries=3)
    do(station, *[b"x"] * 5)
    station.node.restore_buffer.replaced = restored_at
    assert (station.save().index, station.node.raft.log.base_index) == (6, base)


# contents


def test_log_is_compacted_only_after_snapshot_is_durable() -> None:
    station = leader_of_three(snapshot_threshold_entries=6, trailing_entries=2)
    do(station, b"1", b"2", b"3", b"4")
    assert (station.node.raft.log.base_index, station.disk.base_index) == (0, 0)
    station.save()
    assert (station.node.raft.log.base_index, station.disk.base_index, station.disk.base_term) == (4, 4, 1)
    assert station.node.view.status()["snapshot_index"] == 6


@pytest.mark.parametrize(("trailing_bytes", "base"), [(0, 6), (9, 6), (10, 5), (29, 4), (30, 3), (1 << 20, 1)])
def test_trailing_entries_respect_byte_limit(trailing_bytes: int, base: int) -> None:
    station = leader_of_three(snapshot_threshold_entries=6, trailing_entries=5, trailing_bytes=trailing_bytes)
    do(station, *[b"x" * 10] * 4)
    station.save()
    assert (station.node.raft.log.base_index, station.disk.base_index) == (base, base)


def test_snapshot_contains_configuration_at_its_index() -> None:
    """The latest configuration has a higher index and may be undone."""
    station = leader_of_three(snapshot_threshold_entries=4)
    do(station, b"1")
    station.ask(Command(b"2"))
    acknowledge(station)
    begin_change(station, RemovePeer(id="c"))
    station.sync()
    raft = station.node.raft
    assert (raft.config_index, raft.config.voters) == (5, ("a", "b"))
    station.receive(AppendReply(1, "b", "a", ok=True, index=4, round=raft.round))
    assert station.save() == SnapshotMeta(4, 1, THREE, 1)
    acknowledge(station)
    assert raft.config_index == raft.commit == 5
    do(station, b"3", b"4", b"5")
    assert station.save() == SnapshotMeta(8, 1, raft.config, 5)


def test_follower_takes_snapshots() -> None:
    station = follower_of_b(snapshot_threshold_entries=3)
    station.receive(Append(1, "b", "a", 1, 0, [Entry(1, 1, b"x"), Entry(1, 1, b"y")], 3, 1))
    station.sync()
    assert station.save() == SnapshotMeta(3, 1, THREE, 1)
    assert station.disk.snapshots[-1][1] == b"x|y"


def test_requested_snapshot_covers_every_applied_entry() -> None:
    station = leader_of_three(snapshot_threshold_entries=4)
    do(station, b"1", b"2")
    do(station, b"3")  # The snapshot in progress doesn't have this entry.
    outcomes: list[Outcome] = []
    station.node.request_snapshot(outcomes.append)
    assert (station.save().index, outcomes) == (4, [])
    assert (station.save().index, outcomes) == (5, [Outcome(OK, 5)])
    station.node.request_snapshot(outcomes.append)
    assert (station.saving, outcomes) == ([], [Outcome(OK, 5)] * 2)
    do(station, b"4")
    station.node.request_snapshot(outcomes.append)
    station.node.stop()
    assert outcomes[-1].kind == UNKNOWN
