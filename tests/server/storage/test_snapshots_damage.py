"""Tests of corrupt and missing snapshots. The log replaces them if possible, and otherwise startup fails."""

from itertools import pairwise
from pathlib import Path

import pytest

from raftsim.raft.log import HardState, Restored
from raftsim.raft.output import Chunk, Write
from raftsim.server.storage import frames
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.segment import Image, number_of
from raftsim.server.storage.snapshot_file import Writer, name_of
from raftsim.server.storage.snapshots import Snapshots
from raftsim.server.storage.wal import Wal
from tests.server.storage.helpers import BLOCK_BYTES, SMALL, model, put, segments_in, vote
from tests.server.storage.lives import meta_of

STATE = b"the state of the machine, in two blocks and a bit more than that"
OLDER, NEWEST = meta_of(20, 1), meta_of(30, 1)
WRITES = [vote(1, "a"), *(put(index, "d" * 40) for index in range(1, 41))]


def open_in(path: Path) -> Wal:
    return Wal.open(OsDirectory(path / "wal"), Snapshots(OsDirectory(path / "snapshots"), BLOCK_BYTES), SMALL)


def start(path: Path) -> tuple[Restored, list[str]]:
    wal = open_in(path)
    wal.close()
    return wal.restored, wal.notes


def file_of(path: Path, term: int, index: int) -> Path:
    return path / "snapshots" / name_of(term, index)


@pytest.fixture
def data(tmp_path: Path) -> Path:
    """Create a fully compacted log with two local snapshots."""
    wal = open_in(tmp_path)
    for write in WRITES:
        wal.append([write])
    for meta in (OLDER, NEWEST):
        wal.snapshots.save(meta, [STATE])
    wal.compact(40)
    wal.close()
    return tmp_path


@pytest.fixture
def received(tmp_path: Path) -> Path:
    """Create a local snapshot, then a received snapshot, and a log that continues after it."""
    wal = open_in(tmp_path)
    wal.append([vote(1, "a"), put(1, "a", "b", "c")])
    wal.snapshots.save(meta_of(2, 1), [STATE])
    wal.append([Write(0, HardState(2), chunk=Chunk(meta_of(20, 2), 0, STATE, last=True))])
    wal.close()
    return tmp_path


def expected_without_newest(found: Restored) -> Restored:
    base = found.base_index
    assert 17 <= base <= 20
    return Restored(HardState(1, "a"), model(WRITES).entries[base:], base, 1, OLDER)


def offset_of_part(content: bytes, at: int) -> int:
    """Return the start of the part that contains byte `at`."""
    offset, found = 8, [0, 8]
    while (payload := frames.decode_frame(content, NEWEST.index, offset)) is not None:
        offset += frames.frame_size(len(payload))
        found.append(offset)
    assert offset == len(content)
    return max(start for start in found if start <= at)


def padding_of(content: bytes) -> set[int]:
    """Return the offsets of the padding between frames, which only the file checksum covers."""
    offset, found = 8, set[int]()
    while (payload := frames.decode_frame(content, NEWEST.index, offset)) is not None:
        end = offset + frames.HEAD_BYTES + len(payload)
        offset += frames.frame_size(len(payload))
        found |= {*range(end, offset)}
    return found


def test_any_bit_flip_in_the_newest_snapshot_falls_back_to_the_older_one(data: Path) -> None:
    file = file_of(data, 1, 30)
    intact = file.read_bytes()
    padding = padding_of(intact)
    closing = offset_of_part(intact, len(intact) - 1)
    assert len(padding) > 4
    for at in range(len(intact)):
        content = bytearray(intact)
        content[at] ^= 1 << at % 8
        file.write_bytes(content)
        if at == 7:  # the format version: the file may be from a later version
            with pytest.raises(StorageError, match=r"30\.snap: unsupported format \d+"):
                start(data)
            continue
        restored, (note,) = start(data)
        assert restored == expected_without_newest(restored)
        where = closing if at in padding else offset_of_part(intact, at)
        assert note.startswith(f"{file}: corrupt at offset {where}: ")
        assert "older data" in note
        assert "\n" not in note


def test_truncated_or_extended_snapshot_is_corrupt(data: Path) -> None:
    file = file_of(data, 1, 30)
    intact = file.read_bytes()
    for content in [*(intact[:length] for length in range(len(intact))), intact + b"\0", intact + intact[-24:]]:
        file.write_bytes(content)
        restored, (note,) = start(data)
        assert restored == expected_without_newest(restored)
        assert f"{file}: corrupt at offset " in note


def test_snapshot_copied_over_another_is_corrupt(data: Path) -> None:
    file_of(data, 1, 30).write_bytes(file_of(data, 1, 20).read_bytes())
    assert start(data)[0].snapshot == OLDER
    writer = Writer(OsDirectory(data / "snapshots"), name_of(1, 30), meta_of(30, 2))
    writer.finish()
    writer.close()
    restored, (note,) = start(data)
    assert restored.snapshot == OLDER
    assert "filename" in note


def test_server_continues_after_a_fallback_and_removes_the_corrupt_snapshot(data: Path) -> None:
    file_of(data, 1, 30).write_bytes(b"rot")
    wal = open_in(data)
    wal.compact(40)
    wal.append([put(41, "more")])
    wal.snapshots.save(meta_of(25, 1), [STATE])
    wal.compact(40)
    wal.close()
    assert [file.name for file in sorted((data / "snapshots").iterdir())] == [name_of(1, 20), name_of(1, 25)]
    restored, notes = start(data)
    assert notes == []
    assert (restored.snapshot, restored.base_index + len(restored.entries)) == (meta_of(25, 1), 41)


def test_two_corrupt_snapshots_require_a_complete_log(data: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    for index in (20, 30):
        file_of(data, 1, index).write_bytes(b"rot")
    with pytest.raises(StorageError) as caught:
        start(data)
    message = str(caught.value)
    assert message.index(name_of(1, 30)) < message.index(name_of(1, 20)) < message.index("0000000001.wal: missing, ")
    assert "rejoin as a non-voter" in message
    assert "\n" not in message
    whole = tmp_path_factory.mktemp("whole")
    wal = open_in(whole)
    for write in WRITES:
        wal.append([write])
    wal.snapshots.save(NEWEST, [STATE])
    wal.close()
    file_of(whole, 1, 30).write_bytes(b"rot")
    restored, notes = start(whole)
    assert restored == model(WRITES)
    assert len(notes) == 1


@pytest.mark.parametrize("log_continues", [False, True])
def test_corrupt_received_snapshot_is_rejected(received: Path, *, log_continues: bool) -> None:
    """It was acknowledged, and its entries aren't in the log. Using the older snapshot would lose them."""
    if log_continues:
        wal = open_in(received)
        wal.append([put(21, "behind", term=2)])
        wal.close()
    file = file_of(received, 2, 20)
    file.write_bytes(file.read_bytes()[:-1])
    with pytest.raises(StorageError, match=r"20\.snap: corrupt at offset \d+: .*; .*rejoin as a non-voter") as caught:
        start(received)
    assert ("the log restarts" in str(caught.value)) == log_continues
    assert ("doesn't contain everything" in str(caught.value)) != log_continues


def test_missing_received_snapshot_fails_startup_once_the_log_depends_on_it(received: Path) -> None:
    wal = open_in(received)
    wal.append([put(21, "behind", term=2)])
    wal.close()
    file_of(received, 2, 20).unlink()
    with pytest.raises(StorageError, match=r"the log restarts .*no valid snapshot covers the log up to index 20"):
        start(received)


def test_missing_first_segment_is_rejected_without_a_snapshot_that_covers_it(data: Path) -> None:
    (data / "wal" / min(file.name for file in (data / "wal").iterdir())).unlink()
    assert start(data)[0].snapshot == NEWEST
    for index in (20, 30):
        file_of(data, 1, index).unlink()
    with pytest.raises(
        StorageError, match=r"0000000001\.wal: missing, although .* no valid snapshot covers .*rejoin as a non-voter"
    ):
        start(data)


def test_missing_segment_is_allowed_only_if_a_snapshot_covers_it(data: Path) -> None:
    segments = [file.name for file in segments_in(data / "wal")]
    held = {name: (data / "wal" / name).read_bytes() for name in segments}
    outcomes = []
    for name, behind in pairwise(segments):
        (data / "wal" / name).unlink()
        if Image.read(OsDirectory(data / "wal"), number_of(behind) or 0).position.index <= NEWEST.index:
            restored, _ = start(data)
            assert restored.entries == model(WRITES).entries[restored.base_index :]
            outcomes.append(True)
        else:
            with pytest.raises(StorageError, match=f"{name}: missing"):
                start(data)
            outcomes.append(False)
        (data / "wal" / name).write_bytes(held[name])
    assert outcomes == sorted(outcomes, reverse=True)
    assert {*outcomes} == {True, False}


def test_corruption_is_rejected_even_where_a_snapshot_covers_it(data: Path) -> None:
    """A disk with corrupt data is reported as early as possible."""
    segment = min((data / "wal").iterdir())
    content = bytearray(segment.read_bytes())
    content[100] ^= 1
    segment.write_bytes(content)
    with pytest.raises(StorageError, match=r"\.wal: corrupt at offset .*rejoin as a non-voter"):
        start(data)


def test_foreign_file_among_the_snapshots_is_rejected(data: Path) -> None:
    (data / "snapshots" / "1-20.snap").write_bytes(b"")
    with pytest.raises(StorageError, match=r"snapshots/1-20\.snap: not a snapshot"):
        start(data)


def test_failed_startup_changes_nothing(received: Path) -> None:
    file_of(received, 2, 20).write_bytes(b"rot")
    file_of(received, 1, 9).with_suffix(".snap.tmp").write_bytes(b"left over")
    (received / "wal" / "0000000009.wal.tmp").write_bytes(b"left over")
    before = {file: file.read_bytes() for file in received.glob("*/*")}
    with pytest.raises(StorageError):
        start(received)
    assert {file: file.read_bytes() for file in received.glob("*/*")} == before
