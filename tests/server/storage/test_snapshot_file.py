"""Tests of the snapshot file format, including malformed files that have valid checksums."""

import struct
from contextlib import closing

import msgpack
import pytest

from raftsim.raft.entry_serialization import meta_to_plain
from raftsim.server.storage import frames
from raftsim.server.storage.errors import CorruptSnapshot, StorageError
from raftsim.server.storage.files import publish, read_file
from raftsim.server.storage.snapshot_file import Reader, Writer
from tests.server.storage.helpers import STATE, CrashDisk
from tests.server.storage.lives import meta_of

META = meta_of(1, 2)
NAME = "0000000002-0000000000000001.snap"
PLAIN = meta_to_plain(META)
HEADER = (PLAIN, "crc32", 32)


@pytest.mark.parametrize("parts", [[b"state"], [b"st", b"", b"ate"]])
def test_stored_format(parts: list[bytes]) -> None:
    disk = CrashDisk()
    with closing(Writer(disk.snapshots, NAME, META, 32)) as writer:
        for part in parts:
            writer.write(part)
        writer.finish()
    assert read_file(disk.snapshots, NAME) == b"raftsnp\1" + bytes.fromhex(
        "21000000 a2c2ef24 d2ca87f4 93940102 9692a161 a1629090"  # header
        "90c29292 a161a161 92a162a1 6201a563 72633332 20000000"
        "05000000 fbd293a3 bc20d622 73746174 65000000 00000000"  # block
        "0c000000 ce9d7e6a 841c90c2 05000000 00000000 98c72b18"  # trailer
    )


@pytest.mark.parametrize("block_bytes", [1, 7, 50, 100])
def test_reader_uses_stored_block_size(block_bytes: int) -> None:
    disk = CrashDisk()
    with closing(Writer(disk.snapshots, NAME, META, block_bytes)) as writer:
        writer.write(STATE[:30])
        writer.write(STATE[30:])
        writer.finish()
    with closing(Reader(disk.snapshots, 2, 1)) as reader:
        assert b"".join(reader.blocks()) == STATE
        assert [reader.read(45, count) for count in (0, 10, 99)] == [b"", STATE[45:55], STATE[45:]]


def test_large_snapshot_is_synced_periodically(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftsim.server.storage.snapshot_file.SYNC_BYTES", 144)
    disk = CrashDisk()
    syncs = []
    with closing(Writer(disk.snapshots, NAME, META, 32)) as writer:  # every frame, including the header, has 48 bytes
        for _ in range(6):
            writer.write(bytes(32))
            syncs.append(disk.syncs)
    assert syncs == [0, 1, 1, 1, 2, 2]


def trailer(length: int, crc: int = 0) -> bytes:
    return struct.pack("<QI", length, crc)


MALFORMED = {
    "unknown checksum": ((PLAIN, "crc64", 32), trailer(5), "header doesn't describe"),
    "zero block size": ((PLAIN, "crc32", 0), trailer(5), "header doesn't describe"),
    "negative block size": ((PLAIN, "crc32", -1), trailer(5), "header doesn't describe"),
    "earlier term": ((meta_to_plain(meta_of(1, 1)), "crc32", 32), trailer(5), "header doesn't describe"),
    "invalid metadata": (("text", "crc32", 32), trailer(5), "offset 8: invalid header"),
    "short trailer": (HEADER, bytes(11), "file size"),
    "extra block": (HEADER, trailer(0), "file size"),
    "missing block": (HEADER, trailer(37), "file size"),
    "short block": (HEADER, trailer(6), "offset 56: .*wrong length"),
    "file checksum": (HEADER, trailer(5), "offset 80: file checksum"),
}


@pytest.mark.parametrize(("header", "end", "reason"), MALFORMED.values(), ids=list(MALFORMED))
def test_malformed_snapshot_is_rejected(header: object, end: bytes, reason: str) -> None:
    content = b"raftsnp\1"
    for payload in (msgpack.packb(header), b"state", end):
        content += frames.encode_frame(payload, 1, len(content))
    disk = CrashDisk()
    publish(disk.snapshots, NAME, content)
    with pytest.raises(CorruptSnapshot, match=reason), closing(Reader(disk.snapshots, 2, 1)) as reader:
        list(reader.blocks())
    assert disk.open_files == 0


@pytest.mark.parametrize("version", [0, 2])
def test_unknown_format_is_reported(version: int) -> None:
    disk = CrashDisk()
    publish(disk.snapshots, NAME, b"raftsnp" + bytes([version]))
    with pytest.raises(StorageError, match=f"unsupported format {version};"):
        Reader(disk.snapshots, 2, 1)


def test_invalid_magic_is_reported_at_start_of_file() -> None:
    disk = CrashDisk()
    publish(disk.snapshots, NAME, b"raftlog\1")
    with pytest.raises(CorruptSnapshot, match="offset 0: invalid magic"):
        Reader(disk.snapshots, 2, 1)
