"""Tests of corrupt logs. A torn tail is truncated and reported, and other corruption fails with the filename."""

import shutil
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import msgpack
import pytest

from raftsim.raft.log import COMMAND, Entry, HardState
from raftsim.raft.output import Write
from raftsim.server.storage import durable_end, frames
from raftsim.server.storage.durable_end import End
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import OsDirectory, publish
from raftsim.server.storage.snapshot_file import name_of
from raftsim.server.storage.wal import WalSettings
from tests.server.storage.helpers import (
    SMALL,
    CrashDisk,
    fill,
    flat,
    forget_last_sync,
    frames_in,
    model,
    open_wal,
    put,
    reopened,
    segments_in,
    vote,
)
from tests.server.storage.lives import meta_of

BATCHES = [
    [vote(1, "a"), put(1, "one", "two")],
    [put(3, "three" * 9)],
    [put(3, "3", term=2)],
    [put(4, "four" * 5, term=2)],
]
SEGMENTS = WalSettings(segment_bytes=176)  # gives two segments
TEAR: list[tuple[str, Callable[[bytes, int], bytes]]] = [
    ("zeros from here", lambda data, at: data[:at] + bytes(len(data) - at)),
    ("one bit here", lambda data, at: data[:at] + bytes([data[at] ^ 4]) + data[at + 1 :]),
    ("noise from here", lambda data, at: data[:at] + bytes(b ^ 0x5A for b in data[at : at + 40]) + data[at + 40 :]),
]


@pytest.fixture
def wal(tmp_path: Path) -> Path:
    """Return a log directory with four frames in two segments."""
    fill(OsDirectory(tmp_path), BATCHES, SEGMENTS)
    assert [len(frames_in(OsDirectory(tmp_path), number)) for number in (1, 2)] == [3, 3]
    return tmp_path


@pytest.mark.parametrize("tear", [tear for _, tear in TEAR], ids=[name for name, _ in TEAR])
def test_torn_last_frame_is_truncated(wal: Path, tear: Callable[[bytes, int], bytes]) -> None:
    directory = OsDirectory(wal)
    file = wal / "0000000002.wal"
    intact = file.read_bytes()
    start, end = frames_in(directory, 2)[-1]
    forget_last_sync(wal)
    for at in range(start, end):
        file.write_bytes(tear(intact, at))
        restored, notes = reopened(directory, SEGMENTS)
        assert restored == model(flat(BATCHES[:-1]))
        if any(tear(intact, at)[start:]):
            (note,) = notes
            assert note.startswith(f"{file}: truncated")
            assert note.endswith(f"offset {start}")
        else:
            assert notes == []
        assert reopened(directory, SEGMENTS) == (restored, [])


LOSSES: list[tuple[str, Callable[[Path, int], object], str]] = [
    (
        "the file is shorter",
        lambda file, start: file.write_bytes(file.read_bytes()[:start]),
        r"0000000002\.wal: corrupt at offset \d+: .* 176 bytes",
    ),
    (
        "zeros instead of the last frame",
        lambda file, start: file.write_bytes(file.read_bytes()[:start].ljust(176, b"\0")),
        r"0000000002\.wal: corrupt at offset \d+: .*durable up to offset \d+",
    ),
    (
        "a bit in the last frame",
        lambda file, start: file.write_bytes(flipped(file.read_bytes(), start + 13)),
        r"0000000002\.wal: corrupt at offset \d+: .*durable up to offset \d+",
    ),
    (
        "the last file",
        lambda file, _: file.unlink(),
        r"0000000002\.wal: missing",
    ),
]


def flipped(data: bytes, at: int) -> bytes:
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]


@pytest.mark.parametrize(("lose", "message"), [row[1:] for row in LOSSES], ids=[row[0] for row in LOSSES])
def test_lost_durable_tail_is_not_treated_as_torn_write(
    wal: Path, lose: Callable[[Path, int], object], message: str
) -> None:
    """The last frame was synced, so it may have been acknowledged."""
    lose(wal / "0000000002.wal", frames_in(OsDirectory(wal), 2)[-1][0])
    left = [file.read_bytes() for file in segments_in(wal)]
    for _ in range(2):
        with pytest.raises(StorageError, match=f"{message}.*rejoin as a non-voter"):
            reopened(OsDirectory(wal), SEGMENTS)
    assert [file.read_bytes() for file in segments_in(wal)] == left, "a refusal changes nothing"


def test_short_segment_without_an_end_marker_is_rejected(wal: Path) -> None:
    (wal / durable_end.FILE).unlink()
    file = wal / "0000000002.wal"
    file.write_bytes(file.read_bytes()[:-1])
    with pytest.raises(StorageError, match="176 bytes"):
        reopened(OsDirectory(wal), SEGMENTS)


@pytest.mark.parametrize("content", [None, b"", b"no frame" * 9], ids=["missing", "empty", "damaged"])
def test_log_without_an_end_marker_opens(wal: Path, content: bytes | None) -> None:
    """Older releases write no marker. Opening the log creates one."""
    file = wal / durable_end.FILE
    file.unlink() if content is None else file.write_bytes(content)
    assert reopened(OsDirectory(wal), SEGMENTS) == (model(flat(BATCHES)), [])
    (wal / "0000000002.wal").unlink()
    with pytest.raises(StorageError, match=r"0000000002\.wal: missing"):
        reopened(OsDirectory(wal), SEGMENTS)


def test_truncated_log_accepts_new_writes(wal: Path) -> None:
    directory = OsDirectory(wal)
    file = wal / "0000000002.wal"
    _, end = frames_in(directory, 2)[-1]
    forget_last_sync(wal)
    file.write_bytes(file.read_bytes()[: end - 3].ljust(SEGMENTS.segment_bytes, b"\0"))
    more = [[put(4, "again", term=2)], [put(5, "and more" * 20, term=2)]]
    fill(directory, more, SEGMENTS)
    assert reopened(directory, SEGMENTS) == (model(flat(BATCHES[:-1] + more)), [])


def test_torn_frame_with_its_first_page_lost_is_truncated(wal: Path) -> None:
    directory = OsDirectory(wal)
    file = wal / "0000000002.wal"
    start, _ = frames_in(directory, 2)[-1]
    forget_last_sync(wal)
    data = bytearray(file.read_bytes())
    data[start : start + 16] = bytes(16)
    file.write_bytes(data)
    assert reopened(directory, SEGMENTS)[0] == model(flat(BATCHES[:-1]))
    assert not any(file.read_bytes()[start:])


@pytest.mark.parametrize("number", [1, 2])
def test_bit_flip_before_last_frame_is_rejected(wal: Path, number: int) -> None:
    directory = OsDirectory(wal)
    file = wal / f"{number:010d}.wal"
    intact = file.read_bytes()
    all_frames = frames_in(directory, number)
    for start, end in all_frames if number == 1 else all_frames[:-1]:
        for at in range(start, end):
            data = bytearray(intact)
            data[at] ^= 1 << at % 8
            file.write_bytes(data)
            with pytest.raises(StorageError) as caught:
                reopened(directory, SEGMENTS)
            assert str(caught.value).startswith(f"{file}: corrupt at offset {start}: ")
            assert "rejoin as a non-voter" in str(caught.value)
            assert "\n" not in str(caught.value)
            assert file.read_bytes() == data, "a refusal changes nothing"


def test_corrupted_vote_record_is_rejected(tmp_path: Path) -> None:
    """If the server started without the record, it could vote twice."""
    directory = OsDirectory(tmp_path)
    fill(directory, [[vote(7, "candidate")], [put(1, "x", term=7)]])
    file = tmp_path / "0000000001.wal"
    data = file.read_bytes()
    file.write_bytes(data.replace(b"candidate", b"candidata"))
    with pytest.raises(StorageError, match=r"0000000001\.wal: corrupt at offset \d+: .*rejoin as a non-voter"):
        reopened(directory)
    file.write_bytes(data)
    assert reopened(directory)[0].hard == HardState(7, "candidate")


def test_frames_lost_at_the_end_of_an_earlier_segment_are_detected(wal: Path) -> None:
    file = wal / "0000000001.wal"
    start, _ = frames_in(OsDirectory(wal), 1)[-1]
    file.write_bytes(file.read_bytes()[:start].ljust(SEGMENTS.segment_bytes, b"\0"))
    with pytest.raises(StorageError, match=r"0000000002.wal: corrupt at offset 0: this segment doesn't start where"):
        reopened(OsDirectory(wal))


def test_garbage_after_the_frames_of_an_earlier_segment_is_rejected(wal: Path) -> None:
    file = wal / "0000000001.wal"
    data = bytearray(file.read_bytes())
    data[-1] = 1
    file.write_bytes(data)
    with pytest.raises(StorageError, match="segment that isn't the last"):
        reopened(OsDirectory(wal))


def test_missing_segment_is_rejected(wal: Path) -> None:
    fill(OsDirectory(wal), [[put(5, "x" * 300, term=2)]], SEGMENTS)
    (wal / "0000000002.wal").unlink()
    with pytest.raises(StorageError, match=r"0000000002\.wal: missing, although 0000000003\.wal exists"):
        reopened(OsDirectory(wal))
    (wal / "0000000001.wal").unlink()
    with pytest.raises(StorageError, match=r"0000000001\.wal: missing"):
        reopened(OsDirectory(wal))


def test_segment_copied_over_another_is_rejected(wal: Path) -> None:
    shutil.copy(wal / "0000000001.wal", wal / "0000000002.wal")
    with pytest.raises(StorageError, match=r"0000000002\.wal: corrupt at offset 8: invalid header"):
        reopened(OsDirectory(wal))


@pytest.mark.parametrize(
    "content",
    [b"", b"raft", b"raftlog", b"raftsnp\1", b"SQLite format 3\0" * 20],
    ids=["empty", "short", "no version", "snapshot", "other program"],
)
def test_foreign_file_with_the_name_of_a_segment_is_rejected(wal: Path, content: bytes) -> None:
    (wal / "0000000002.wal").write_bytes(content)
    with pytest.raises(StorageError, match=r"0000000002\.wal: not a raftsim log segment"):
        reopened(OsDirectory(wal))


def test_foreign_name_is_rejected(wal: Path) -> None:
    (wal / "0000000002.wal.old").write_bytes(b"")
    with pytest.raises(StorageError, match=r"0000000002\.wal\.old: not part of the log"):
        reopened(OsDirectory(wal))


@pytest.mark.parametrize("version", [0, 2])
def test_unknown_format_is_rejected(wal: Path, version: int) -> None:
    file = wal / "0000000001.wal"
    data = bytearray(file.read_bytes())
    data[7] = version
    file.write_bytes(data)
    with pytest.raises(StorageError, match=rf"0000000001\.wal: unsupported format {version}"):
        reopened(OsDirectory(wal))


@pytest.mark.parametrize(
    "header",
    [(1, "crc99", 0, 0, (0, None)), (9, "crc32", 0, 0, (0, None)), (1, "crc32", 0, 0, (0,)), "text"],
    ids=["unknown checksum", "another number", "no vote record", "another form"],
)
def test_impossible_header_is_rejected(wal: Path, header: object) -> None:
    file = wal / "0000000001.wal"
    begun = file.read_bytes()[:8] + frames.encode_frame(msgpack.packb(header), 1, 8)
    file.write_bytes(begun.ljust(SEGMENTS.segment_bytes, b"\0"))
    with pytest.raises(StorageError, match=r"0000000001\.wal: corrupt at offset 8: invalid header: "):
        reopened(OsDirectory(wal))


def test_unfinished_files_from_a_crash_are_removed(wal: Path) -> None:
    (wal / "0000000003.wal.tmp").write_bytes(bytes(10))
    (wal / "durable-end.tmp.tmp").write_bytes(bytes(10))
    assert reopened(OsDirectory(wal), SEGMENTS) == (model(flat(BATCHES)), [])
    assert sorted(file.name for file in wal.iterdir()) == ["0000000001.wal", "0000000002.wal", durable_end.FILE]


@pytest.mark.parametrize(
    ("payload", "reason"),
    [
        ([(None, 7, [(3, 1, b"")], None)], "gap in the log: index 7 follows 4"),
        ([(None, 0, [(3, 1, b"")], None)], "gap in the log: index 0 follows 4"),
        ([(None, 5, [(1, 1, b"")], None)], "the term decreases from 2 to 1 at index 5"),
        ([(None, 1, [(3, 1, b""), (2, 1, b"")], None)], "the term decreases from 3 to 2 at index 2"),
        ([(None, 5, [(3, 9, b"")], None)], "malformed log entry"),
        ([(("a", 1), 0, [], None)], "malformed hard state"),
        ([(None, "5", [(3, 1, b"")], None)], "not supported"),
        ([(None, 5)], "not enough values"),
        (7, "not iterable"),
    ],
)
def test_impossible_frame_is_rejected_even_at_the_end(wal: Path, payload: object, reason: str) -> None:
    """Its checksums are valid, so it wasn't torn by a crash. Truncating it could lose acknowledged writes."""
    file = wal / "0000000002.wal"
    _, end = frames_in(OsDirectory(wal), 2)[-1]
    offset = -(-end // frames.ALIGNMENT) * frames.ALIGNMENT
    data = file.read_bytes()
    frame = frames.encode_frame(msgpack.packb(payload), 2, offset)
    file.write_bytes((data[:offset] + frame).ljust(len(data), b"\0"))
    with pytest.raises(StorageError, match=f"corrupt at offset {offset}: .*{reason}"):
        reopened(OsDirectory(wal))


def test_value_that_looks_like_a_frame_is_ignored(tmp_path: Path) -> None:
    """A write is still treated as torn if its data contains copies of valid frames at aligned offsets."""
    directory = OsDirectory(tmp_path)
    settings = WalSettings(segment_bytes=4096)
    fill(directory, BATCHES, settings)
    file = tmp_path / "0000000001.wal"
    copied = file.read_bytes()[:512]
    for shift in range(frames.ALIGNMENT):
        wal = open_wal(directory, settings)
        wal.append([put(5, "p" * shift, term=2), Write(0, None, 6, [Entry(2, COMMAND, copied)])])
        wal.close()
        *_, (start, end) = frames_in(directory, 1)
        data = bytearray(file.read_bytes())
        data[start + 12] ^= 1
        file.write_bytes(data)
        forget_last_sync(tmp_path)
        restored, notes = reopened(directory, settings)
        assert restored == model(flat(BATCHES))
        assert len(notes) == 1
        assert end > start + len(copied)


def test_older_releases_remove_the_end_marker() -> None:
    """Older releases remove files with this suffix, and reject a log with other unknown files.

    A stale marker would outlive the entries that such a release replaces.
    """
    assert durable_end.FILE.endswith(".tmp")


def test_only_unfinished_write_sets_torn_flag(wal: Path) -> None:
    file = wal / "0000000002.wal"
    file.write_bytes(file.read_bytes()[:-1] + b"x")
    for torn in (True, False):
        with closing(open_wal(OsDirectory(wal), SEGMENTS)) as log:
            assert log.torn is torn


def test_loss_of_only_segment_is_detected() -> None:
    disk = CrashDisk()
    fill(disk, [[vote(1, "a")]], SMALL)
    disk.wal.remove("0000000001.wal")
    with pytest.raises(StorageError, match=r"0000000001\.wal: missing"):
        reopened(disk, SMALL)


def test_stale_marker_does_not_constrain_size_of_later_segment(wal: Path) -> None:
    durable_end.write(OsDirectory(wal), End(1, 900, 1000))
    assert reopened(OsDirectory(wal), SEGMENTS) == (model(flat(BATCHES)), [])


def test_corruption_before_last_frame_is_detected_without_marker(wal: Path) -> None:
    (wal / durable_end.FILE).unlink()
    file = wal / "0000000002.wal"
    start, _ = frames_in(OsDirectory(wal), 2)[1]
    file.write_bytes(flipped(file.read_bytes(), start))
    with pytest.raises(StorageError, match="later frame"):
        reopened(OsDirectory(wal), SEGMENTS)


@pytest.mark.parametrize("index", [1, 2, 3])
@pytest.mark.parametrize("term", [1, 2, 3])
def test_snapshot_is_compared_with_entry_at_its_index(index: int, term: int) -> None:
    disk = CrashDisk()
    with closing(open_wal(disk, SMALL)) as log:
        log.append([vote(3, "a"), put(1, "x"), put(2, "y", term=2), put(3, "z", term=3)])
        log.snapshots.save(meta_of(index, term), [b"state"])
    matches = index == term
    restored, _ = reopened(disk, SMALL)
    assert (restored.base_index, len(restored.entries)) == ((0, 3) if matches else (index, 0))
    assert restored.hard == HardState(3, "a")

    publish(disk.snapshots, name_of(term, index), b"corrupt")
    if matches:
        assert reopened(disk, SMALL)[0] == replace(restored, snapshot=None)
    else:
        with pytest.raises(StorageError, match="doesn't contain everything"):
            reopened(disk, SMALL)
