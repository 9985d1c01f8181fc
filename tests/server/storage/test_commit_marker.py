"""Tests of the marker that carries the commit index from a clean shutdown to the next start."""

import errno
from contextlib import suppress
from random import Random

import pytest

from raftsim.raft.config import of
from raftsim.raft.log import EntryId, SnapshotMeta
from raftsim.server.storage import frames
from raftsim.server.storage.commit_marker import FILE
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import publish, read_file
from raftsim.server.storage.snapshot_file import name_of
from raftsim.server.storage.wal import Wal
from raftsim.sim.simulated_files import PowerCut
from tests.server.storage.helpers import SMALL, STATE, CrashDisk, chunks, fill, frames_in, open_wal, put, reopened


def three_entries() -> tuple[CrashDisk, Wal]:
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    wal.append([put(1, "a", "b", "c")])
    return disk, wal


def commit_at_start(disk: CrashDisk) -> int | None:
    return reopened(disk, SMALL)[0].commit


def test_stored_format() -> None:
    disk, wal = three_entries()
    wal.store_commit((1, 2))
    _, end = frames_in(disk.wal, 1)[-1]
    frame = frames.encode_frame(bytes.fromhex("0100000000000000 0200000000000000"), 1, end + -end % frames.ALIGNMENT)
    assert read_file(disk.wal, "commit-index.tmp") == frame  # The suffix makes earlier releases remove it.


def test_marker_lasts_for_exactly_one_start_despite_power_loss() -> None:
    disk, wal = three_entries()
    wal.store_commit((1, 2))
    for expected in (2, None):
        disk.lose_unsynced()
        assert commit_at_start(disk) == expected


def test_interrupted_write_leaves_the_whole_marker_or_none() -> None:
    found = set()
    for power in range(50):
        disk, wal = three_entries()
        disk.power = power
        with suppress(PowerCut):
            wal.store_commit((1, 2))
        disk.crash(Random(power))
        found.add(commit_at_start(disk))
    assert found == {None, 2}


@pytest.mark.parametrize("commit", [(1, 4), (2, 3)])
def test_entry_must_be_in_the_log(commit: EntryId) -> None:
    disk, wal = three_entries()
    wal.store_commit(commit)
    assert commit_at_start(disk) is None


def test_marker_of_a_shorter_log_is_ignored() -> None:
    disk, wal = three_entries()
    wal.store_commit((1, 2))
    old_marker = read_file(disk.wal, FILE)
    fill(disk, [[put(4, "d")]], SMALL)
    publish(disk.wal, FILE, old_marker)
    assert commit_at_start(disk) is None


def test_snapshot_received_during_the_shutdown_raises_the_commit_index() -> None:
    disk, wal = three_entries()
    wal.append(chunks(SnapshotMeta(9, 2, of("a"), 1), STATE))
    wal.store_commit((1, 2))
    assert commit_at_start(disk) == 9


def test_commit_index_survives_a_fallback_to_the_older_snapshot() -> None:
    disk, wal = three_entries()
    older, newer = (SnapshotMeta(index, 1, of("a"), 1) for index in (1, 3))
    for meta in (older, newer):
        wal.snapshots.save(meta, [STATE])
    wal.store_commit((1, 3))
    publish(disk.snapshots, name_of(1, 3), read_file(disk.snapshots, name_of(1, 3))[:-20])
    restored, _ = reopened(disk, SMALL)
    assert (restored.snapshot, restored.commit) == (older, 3)


def test_nothing_is_stored_after_a_failed_write() -> None:
    disk, wal = three_entries()
    disk.failing["sync"] = errno.EIO
    with pytest.raises(StorageError):
        wal.append([put(4, "d")])
    disk.repair()
    with pytest.raises(StorageError):
        wal.store_commit((1, 4))
    assert FILE not in disk.wal.names()
