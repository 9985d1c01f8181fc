"""Tests of the format and size of log segments."""

import pytest

from raftsim.raft.log import HardState
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import publish, read_file
from raftsim.server.storage.wal import WalSettings
from tests.server.storage.helpers import SMALL, CrashDisk, fill, model, put, reopened

WRITE = put(1, "x", term=2, hard=HardState(2, "a"))
STORED = b"raftlog\1" + bytes.fromhex(
    "0d000000 06689212 0d799319 9501a563 72633332 00009200 c0000000 00000000"  # header
    "0f000000 af2fcad0 07bc370e 91949202 a1610191 930201c4 0178c000 00000000"  # WRITE
)


def test_stored_format() -> None:
    disk = CrashDisk()
    fill(disk, [[WRITE]], SMALL)
    assert read_file(disk.wal, "0000000001.wal") == STORED.ljust(256, b"\0")


@pytest.mark.parametrize(("limit", "sizes"), [(72, [72]), (71, [71, 72]), (1, [40, 72])])
def test_segment_rolls_over_only_if_frame_does_not_fit(limit: int, sizes: list[int]) -> None:
    disk = CrashDisk()
    fill(disk, [[WRITE]], WalSettings(segment_bytes=limit))
    assert [len(read_file(disk.wal, name)) for name in disk.wal.names() if name.endswith(".wal")] == sizes
    assert reopened(disk) == (model([WRITE]), [])


def test_segment_truncated_after_version_is_corrupt() -> None:
    disk = CrashDisk()
    publish(disk.wal, "0000000001.wal", STORED[:8])
    with pytest.raises(StorageError, match="corrupt at offset 8"):
        reopened(disk)
