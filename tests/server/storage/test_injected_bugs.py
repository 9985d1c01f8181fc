"""Injects well-known write-ahead log bugs one at a time, and checks that each test fails only with its bug."""

import errno
from collections.abc import Callable
from contextlib import suppress
from random import Random
from unittest.mock import patch

import pytest

from raftsim.raft.log import HardState, Restored
from raftsim.raft.output import Chunk, Write
from raftsim.server.storage import durable_end, frames, log_recovery
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.segment import Image, Segment
from raftsim.server.storage.snapshots import Snapshots
from tests.server.storage.helpers import SMALL, CrashDisk, fill, frames_in, model, open_wal, put, reopened, vote
from tests.server.storage.lives import meta_of

WRITES = [vote(1, "a"), *(put(index, "d" * 40) for index in range(1, 11))]


def check_power_loss_after_acknowledged_writes() -> None:
    """B38: a write is acknowledged before the sync."""
    for seed in range(20):
        disk = CrashDisk()
        fill(disk, [[write] for write in WRITES], SMALL)
        disk.crash(Random(seed))
        assert reopened(disk, SMALL)[0] == model(WRITES)


def append_without_sync(segment: Segment, payload: bytes) -> None:
    frame = frames.encode_frame(payload, segment.number, segment._offset)
    segment._file.pwrite(frame, segment._offset)
    segment._offset += len(frame)


def check_transient_sync_failure() -> None:
    """B40: the error of a sync is ignored, or the sync is repeated and succeeds without writing."""
    disk = CrashDisk()
    wal = open_wal(disk)
    wal.append([put(1, "a")])
    acknowledged = [put(1, "a")]
    disk.failing_once["sync"] = errno.EIO
    for index in (2, 3):
        with suppress(StorageError):
            wal.append([put(index, "b" * 200)])
            acknowledged.append(put(index, "b" * 200))
    disk.crash(Random(0))
    assert reopened(disk)[0] == model(acknowledged)


append_whole = Segment.append


def append_and_try_again(segment: Segment, payload: bytes) -> None:
    try:
        append_whole(segment, payload)
    except OSError:
        segment._file.sync()
        segment._offset += frames.frame_size(len(payload))


def append_and_ignore(segment: Segment, payload: bytes) -> None:
    with suppress(OSError):
        append_whole(segment, payload)


def check_bit_flip_in_middle_of_log() -> None:
    """B42: a corrupt, acknowledged frame is treated as torn, and is truncated along with all later frames.

    As in logs written by 0.1.0, there's no end marker.
    """
    disk = CrashDisk()
    fill(disk, [[write] for write in WRITES])
    del disk.wal.inodes[durable_end.FILE]
    offset, _ = frames_in(disk.wal, 1)[5]
    disk.wal.inodes["0000000001.wal"].cached[offset + 20] ^= 1
    with pytest.raises(StorageError, match="corrupt"):
        reopened(disk)


def check_conflicting_snapshot() -> None:
    """B47: entries after a snapshot are kept though the log conflicts with it."""
    disk = CrashDisk()
    meta = meta_of(5, 2)
    fill(disk, [[write] for write in WRITES], SMALL)
    fill(disk, [[Write(0, HardState(2), chunk=Chunk(meta, 0, b"state", last=True))]], SMALL)
    assert reopened(disk, SMALL)[0] == Restored(HardState(2), [], 5, 2, meta)


def check_corrupt_snapshot_after_compaction() -> None:
    """B49: the log is compacted beyond the index that the older snapshot covers."""
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    for write in WRITES:
        wal.append([write])
    for index in (4, 9):
        wal.snapshots.save(meta_of(index, 1), [b"state"])
    wal.compact(10)
    wal.close()
    disk.snapshots.inodes[disk.snapshots.names()[-1]].cached[-1] ^= 1
    found, _ = reopened(disk, SMALL)
    assert found.snapshot == meta_of(4, 1)
    assert found.entries == model(WRITES).entries[found.base_index :]


def term_ignoring_conflicts(restored: Restored, index: int) -> int | None:
    held = restored.base_index < index <= restored.base_index + len(restored.entries)
    return restored.snapshot.term if held and restored.snapshot else None


BUGS: list[tuple[Callable[[], None], object, str, object]] = [
    (check_power_loss_after_acknowledged_writes, Segment, "append", append_without_sync),
    (check_transient_sync_failure, Segment, "append", append_and_try_again),
    (check_transient_sync_failure, Segment, "append", append_and_ignore),
    (check_bit_flip_in_middle_of_log, Image, "frame_begun_later", lambda _: False),
    (check_conflicting_snapshot, log_recovery, "_term_at", term_ignoring_conflicts),
    (check_corrupt_snapshot_after_compaction, Snapshots, "covered", 9),
]


IDS = ["b38", "b40 tried again", "b40 swallowed", "b42", "b47", "b49"]


@pytest.mark.parametrize(
    ("check", "owner", "name", "bug"),
    BUGS,
    ids=IDS,
)
def test_injected_bug_is_caught(check: Callable[[], None], owner: object, name: str, bug: object) -> None:
    check()
    with patch.object(owner, name, bug), pytest.raises((AssertionError, StorageError, pytest.fail.Exception)):
        check()
