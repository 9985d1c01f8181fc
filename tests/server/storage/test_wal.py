"""Tests of appending: segments, split batches, and disk errors."""

import errno
from pathlib import Path
from random import Random

import pytest

from raftsim.raft.config import Server, initial
from raftsim.raft.log import CONFIG, NOOP, Entry, HardState, Restored
from raftsim.raft.output import Write
from raftsim.server.storage import durable_end
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.wal import WalSettings
from tests.server.storage.helpers import (
    SMALL,
    STATE,
    CrashDisk,
    fill,
    frames_in,
    model,
    open_dir,
    open_wal,
    put,
    reopened,
    segments_in,
    vote,
)
from tests.server.storage.lives import meta_of


def test_write_round_trip(tmp_path: Path) -> None:
    config = initial([Server("b", "127.0.0.1:2"), Server("a", "127.0.0.1:1")])
    writes = [
        Write(1, HardState(3, None), 1, [Entry(0, CONFIG, config), Entry(3, NOOP), *put(3, "", "x", term=3).entries]),
        Write(2, None),
        vote(4, "a"),
    ]
    fill(OsDirectory(tmp_path), [writes])
    assert reopened(OsDirectory(tmp_path)) == (model(writes), [])


def test_new_log_is_empty(tmp_path: Path) -> None:
    assert reopened(OsDirectory(tmp_path / "new" / "log")) == (Restored(), [])
    assert reopened(OsDirectory(tmp_path / "new" / "log")) == (Restored(), [])


def test_batch_is_synced_once() -> None:
    disk = CrashDisk()
    wal = open_wal(disk)
    before = disk.syncs
    wal.append([vote(1, "a"), put(1, "x"), put(2, "y")])
    assert disk.syncs == before + 1
    wal.append([])
    assert disk.syncs == before + 1


def test_large_batch_is_synced_in_parts() -> None:
    disk = CrashDisk()
    batch = [put(1, "x" * 100), put(2, "y" * 1000), put(3, "z"), put(4, "w")]
    fill(disk, [batch], WalSettings(frame_bytes=300))
    _, *found = frames_in(disk.wal, 1)
    assert [(end - start) // 500 for start, end in found] == [0, 2, 0]
    assert reopened(disk)[0] == model(batch)


def test_full_segment_rolls_over(tmp_path: Path) -> None:
    writes = [put(index, "d" * 40) for index in range(1, 30)]
    fill(OsDirectory(tmp_path), [[write] for write in writes], SMALL)
    sizes = [file.stat().st_size for file in segments_in(tmp_path)]
    assert len(sizes) > 5
    assert set(sizes) == {SMALL.segment_bytes}
    assert reopened(OsDirectory(tmp_path), SMALL) == (model(writes), [])


def test_oversized_write_gets_larger_segment(tmp_path: Path) -> None:
    writes = [put(1, "a"), put(2, "b" * 5000), put(3, "c")]
    fill(OsDirectory(tmp_path), [[write] for write in writes], SMALL)
    assert [file.stat().st_size > 5000 for file in segments_in(tmp_path)] == [False, True, False]
    assert reopened(OsDirectory(tmp_path), SMALL) == (model(writes), [])


def test_write_truncates_log_across_segments(tmp_path: Path) -> None:
    grown = [put(index, "d" * 40) for index in range(1, 15)]
    cut = put(3, "other", term=2, hard=HardState(2, "b"))
    after = [put(4, "more" * 20, term=2), put(5, "and" * 20, term=2)]
    fill(OsDirectory(tmp_path), [[write] for write in [*grown, cut, *after]], SMALL)
    restored, _ = reopened(OsDirectory(tmp_path), SMALL)
    assert len(segments_in(tmp_path)) > 3
    assert restored == model([*grown, cut, *after])
    assert len(restored.entries) == 5


@pytest.mark.parametrize(
    "write",
    [put(3, "hole"), put(0, "no index"), put(2, "old", term=0)],
)
def test_out_of_sequence_write_never_reaches_disk(write: Write) -> None:
    disk = CrashDisk()
    wal = open_wal(disk)
    wal.append([put(1, "a")])
    with pytest.raises(AssertionError):
        wal.append([write])
    assert reopened(disk)[0] == model([put(1, "a")])


@pytest.mark.parametrize("name", ["segment_bytes", "frame_bytes"])
@pytest.mark.parametrize("value", [0, -1])
def test_settings_must_be_positive(name: str, value: int) -> None:
    with pytest.raises(ValueError, match=f"{name} must be positive, got {value}"):
        WalSettings(**{name: value})


@pytest.mark.parametrize("operation", ["write", "sync"])
def test_log_rejects_writes_after_disk_error(operation: str) -> None:
    disk = CrashDisk()
    wal = open_wal(disk)
    wal.append([put(1, "a")])
    disk.failing[operation] = errno.EIO
    with pytest.raises(StorageError, match="Input/output error"):
        wal.append([put(2, "b")])
    disk.failing.clear()
    syncs = disk.syncs
    for _ in range(2):
        with pytest.raises(StorageError, match=r"Input/output error.*no more writes"):
            wal.append([put(2, "b")])
    assert disk.syncs == syncs, "a failed sync is never tried again"
    assert reopened(disk)[0] in (model([put(1, "a")]), model([put(1, "a"), put(2, "b")]))


def test_startup_persists_data_cached_after_failed_sync() -> None:
    """The kernel has marked the cached data as clean, so another sync alone would do nothing."""
    disk = CrashDisk()
    wal = open_wal(disk)
    disk.failing["sync"] = errno.EIO
    with pytest.raises(StorageError):
        wal.append([put(1, "a")])
    disk.failing.clear()
    assert reopened(disk)[0] == model([put(1, "a")])
    disk.crash(Random(0))
    assert reopened(disk)[0] == model([put(1, "a")])


def test_log_recovers_from_full_disk_once_space_is_freed() -> None:
    disk = CrashDisk(capacity=600)
    wal = open_wal(disk, SMALL)
    written = list[Write]()

    def write_on() -> None:
        for index in range(1, 100):
            wal.append([put(index, "d" * 40)])
            written.append(put(index, "d" * 40))

    with pytest.raises(StorageError, match="No space left on device"):
        write_on()
    wal.close()
    assert [name[:10] for name in disk.wal.names()] == ["0000000001", "0000000002", "0000000003", "durable-en"]
    assert disk.wal.names()[2].endswith(".tmp")
    assert reopened(disk, SMALL)[0] == model(written)
    disk.capacity *= 2
    fill(disk, [[put(len(written) + 1, "room")]], SMALL)
    assert len(reopened(disk, SMALL)[0].entries) == len(written) + 1


def test_startup_disk_error_includes_path() -> None:
    disk = CrashDisk()
    disk.failing["sync"] = errno.EROFS
    with pytest.raises(StorageError, match="snapshots: Read-only file system"):
        open_wal(disk)
    assert disk.open_files == 0


def test_no_file_stays_open_after_close() -> None:
    disk = CrashDisk()
    fill(disk, [[put(index, "d" * 100)] for index in range(1, 10)], SMALL)
    reopened(disk, SMALL)
    assert disk.open_files == 0


# Tests of logs without the entries that snapshots cover.


def grown(disk: CrashDisk) -> list[Write]:
    """A log of many segments with 40 entries."""
    writes = [put(index, "d" * 40) for index in range(1, 41)]
    wal = open_wal(disk, SMALL)
    wal.append([vote(1, "a")])
    for write in writes:
        wal.append([write])
    wal.close()
    return writes


def test_b49_compaction_stops_at_older_snapshot() -> None:
    disk = CrashDisk()
    writes = grown(disk)
    wal = open_wal(disk, SMALL)
    segments = len(disk.wal.names())
    wal.compact(40)
    wal.snapshots.save(meta_of(20, 1), [STATE])
    wal.compact(40)
    assert len(disk.wal.names()) == segments, "no second snapshot, nothing to fall back on"
    wal.snapshots.save(meta_of(30, 1), [STATE])
    wal.compact(10)
    wal.close()
    wal = open_wal(disk, SMALL)
    assert 7 <= wal.restored.base_index <= 10
    wal.compact(40)
    wal.close()
    restored = open_wal(disk, SMALL).restored
    assert 17 <= restored.base_index <= 20
    assert restored == Restored(
        HardState(1, "a"), model(writes).entries[restored.base_index :], restored.base_index, 1, meta_of(30, 1)
    )
    assert len(disk.wal.names()) < segments / 2 + 2


def test_log_accepts_writes_after_full_compaction() -> None:
    disk = CrashDisk()
    grown(disk)
    wal = open_wal(disk, SMALL)
    for index in (39, 40):
        wal.snapshots.save(meta_of(index, 1), [STATE])
    wal.compact(40)
    assert len(disk.wal.names()) <= 2
    wal.append([put(41, "x" * 200), vote(2, "b")])
    wal.compact(40)
    wal.close()
    restored = open_wal(disk, SMALL).restored
    assert restored.hard == HardState(2, "b")
    assert restored.entries[-1:] == put(41, "x" * 200).entries
    assert restored.base_index + len(restored.entries) == 41


def test_vote_survives_compaction_of_its_segment(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([vote(7, "n2"), put(1, "a" * 4000, "b", term=7)])
    data.append([put(3, "c" * 4000, term=7)])
    for index in (2, 3):
        data.save_snapshot(meta_of(index, 7), [STATE])
    data.compact(3)
    assert [file.name for file in segments_in(tmp_path / "raft" / "wal")] == ["0000000002.wal"]
    data.close()
    data = open_dir(tmp_path)
    data.close()
    assert data.restored == Restored(HardState(7, "n2"), put(3, "c" * 4000, term=7).entries, 2, 7, meta_of(3, 7))


def test_replacement_entries_survive_compaction_of_earlier_segment() -> None:
    """The log was truncated into a segment that is removed later. The replacing entries must survive."""
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    wal.append([put(1, *"abcde", hard=HardState(1))])
    wal.append([put(6, "x" * 150)])  # goes to the second segment, which starts after index 5
    assert disk.wal.names() == ["0000000001.wal", "0000000002.wal", durable_end.FILE]
    wal.append([put(4, "D", "E", "F", term=2, hard=HardState(2))])
    for index in (5, 6):
        wal.snapshots.save(meta_of(index, 2), [STATE])
    wal.compact(6)
    wal.close()
    assert disk.wal.names() == ["0000000002.wal", durable_end.FILE]
    expected = Restored(HardState(2), put(5, "E", "F", term=2).entries, 4, 2, meta_of(6, 2))
    assert open_wal(disk, SMALL).restored == expected


@pytest.mark.parametrize(
    ("snapshots", "index", "kept"),
    [
        ((), 3, [1, 2, 3, 4]),
        ((2,), 3, [1, 2, 3, 4]),
        ((2, 3), 0, [1, 2, 3, 4]),
        ((2, 3), 1, [3, 4]),
        ((2, 3), 2, [4]),
        ((3, 4), 4, [4]),
    ],
)
def test_compaction_durably_removes_exactly_the_covered_segments(
    snapshots: tuple[int, ...], index: int, kept: list[int]
) -> None:
    """Segment 1 is empty, and segments 2 to 4 hold one entry each."""
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    wal.append([put(first, "x" * 300) for first in (1, 2, 3)])
    for snapshot_index in snapshots:
        wal.snapshots.save(meta_of(snapshot_index, 1), [STATE])
    wal.compact(index)
    disk.lose_unsynced()
    assert [int(name[:10]) for name in disk.wal.names() if name.endswith(".wal")] == kept
