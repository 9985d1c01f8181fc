"""Tests of the marker that records the durable end of the log."""

import errno

import pytest

from raftsim.server.storage import durable_end, frames
from raftsim.server.storage.durable_end import End
from raftsim.server.storage.errors import LogRefused, StorageError
from raftsim.server.storage.files import publish, read_file
from tests.server.storage.helpers import SMALL, CrashDisk, open_wal, put


def test_stored_format() -> None:
    disk = CrashDisk()
    durable_end.write(disk.wal, End(1, 72, 256))
    assert read_file(disk.wal, "durable-end.tmp") == bytes.fromhex(
        "18000000 06cdfed9 321cb3c5 0100000000000000 4800000000000000 0001000000000000 00000000"
    )
    assert durable_end.read(disk.wal) == End(1, 72, 256)


def test_short_marker_is_ignored() -> None:
    disk = CrashDisk()
    publish(disk.wal, durable_end.FILE, frames.encode_frame(b"x" * 23, 0, 0))
    assert durable_end.read(disk.wal) == End(0, 0, 0, "")


def test_marker_is_synced_when_segment_rolls_over() -> None:
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    wal.append([put(1, "x" * 300)])
    disk.lose_unsynced()
    assert durable_end.read(disk.wal).number == 2


def test_refusal_survives_power_loss() -> None:
    disk = CrashDisk()
    error = open_wal(disk, SMALL).refuse("diverged")
    disk.lose_unsynced()
    with pytest.raises(LogRefused, match="wal: diverged") as caught:
        open_wal(disk, SMALL)
    assert str(caught.value) == str(error)


def test_refusal_is_returned_despite_disk_error() -> None:
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    disk.failing["create"] = errno.EIO
    assert "diverged" in str(wal.refuse("diverged"))


def test_failure_to_create_marker_closes_segment() -> None:
    disk = CrashDisk()
    open_wal(disk, SMALL).close()
    disk.wal.remove(durable_end.FILE)
    disk.failing["create"] = errno.EIO
    with pytest.raises(StorageError, match="durable-end"):
        open_wal(disk, SMALL)
    assert disk.open_files == 0
