"""Tests that local snapshots are saved while the log is being written, retained, and read in chunks."""

import errno
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from threading import Thread
from unittest.mock import ANY, Mock

import pytest

from raftsim.raft.log import HardState, Restored
from raftsim.raft.output import Chunk, StoredChunk, Write
from raftsim.server.storage.errors import CorruptSnapshot, StorageError
from raftsim.server.storage.files import OsDirectory
from raftsim.server.storage.snapshot_file import Writer, name_of
from raftsim.server.storage.snapshots import Snapshots
from tests.server.storage.helpers import (
    BLOCK_BYTES,
    SMALL,
    STATE,
    CrashDisk,
    chunks,
    model,
    open_dir,
    open_wal,
    put,
    vote,
)
from tests.server.storage.lives import meta_of


def names(path: Path) -> list[str]:
    return sorted(file.name for file in (path / "raft" / "snapshots").iterdir())


def test_saved_snapshot_survives_a_restart(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([vote(2, "n1"), put(1, "a", "b", "c", term=2)])
    data.save_snapshot(meta_of(2, 2), iter([b"one ", b"", b"two"]))
    assert b"".join(data.load_snapshot(meta_of(2, 2))) == b"one two"
    data.close()
    data = open_dir(tmp_path)
    data.close()
    assert data.restored == Restored(HardState(2, "n1"), put(1, "a", "b", "c", term=2).entries, 0, 0, meta_of(2, 2))
    assert data.notes == []
    assert b"".join(data.load_snapshot(meta_of(2, 2))) == b"one two"


def test_two_newest_snapshots_are_retained(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([put(1, *"abcdef")])
    for index in (2, 4, 5):
        data.save_snapshot(meta_of(index, 1), [b"state"])
    assert names(tmp_path) == ["0000000001-0000000000000004.snap", "0000000001-0000000000000005.snap"]
    data.save_snapshot(meta_of(3, 1), [b"late"])
    assert len(names(tmp_path)) == 2
    assert data.read_chunk(3, 0, 10) is None
    data.close()
    data = open_dir(tmp_path)
    data.close()
    assert data.restored.snapshot == meta_of(5, 1)


@pytest.mark.parametrize("length", [0, 1, BLOCK_BYTES - 1, BLOCK_BYTES, BLOCK_BYTES + 1, 3 * BLOCK_BYTES, 100])
def test_snapshot_is_read_in_parts_of_any_size(length: int) -> None:
    snapshots = Snapshots(CrashDisk().snapshots, BLOCK_BYTES)
    snapshots.save(meta_of(7, 1), [STATE[:length]])
    for size in (1, 7, BLOCK_BYTES, 40, 1000):
        read, last = b"", False
        while not last:
            chunk = snapshots.read_chunk(7, len(read), size)
            assert chunk is not None
            data = chunk.data
            last = len(read) + len(data) == chunk.snapshot_size
            assert len(data) == min(size, length - len(read))
            read += data
        assert read == STATE[:length]
    assert snapshots.read_chunk(7, length + 40, 10).data == b""
    assert snapshots.read_chunk(8, 0, 10) is None


def test_concurrently_removed_snapshot_is_reported_as_gone(tmp_path: Path) -> None:
    snapshots = Snapshots(OsDirectory(tmp_path))
    snapshots.save(meta_of(7, 1), [STATE])
    next(tmp_path.iterdir()).unlink()
    assert snapshots.read_chunk(7, 0, 10) is None


def test_snapshot_being_loaded_outlives_its_replacement(tmp_path: Path) -> None:
    snapshots = Snapshots(OsDirectory(tmp_path), BLOCK_BYTES)
    snapshots.save(meta_of(1, 1), [STATE])
    state = snapshots.load(meta_of(1, 1))
    first = next(state)
    for index in (2, 3):
        snapshots.save(meta_of(index, 1), [STATE])
    assert len(list(tmp_path.iterdir())) == 2
    assert b"".join([first, *state]) == STATE


def test_snapshots_are_saved_concurrently_with_appends(tmp_path: Path) -> None:
    """One thread reads the state while a second thread appends. They wait for each other after each part."""
    data = open_dir(tmp_path)
    data.append([put(1, "first")])
    written = [put(1, "first")]

    def state() -> Iterator[bytes]:
        for index in range(2, 50):
            appender = Thread(target=data.append, args=([put(index, "beside")],))
            appender.start()
            yield b"part"
            appender.join()
            written.append(put(index, "beside"))

    data.save_snapshot(meta_of(1, 1), state())
    data.close()
    data = open_dir(tmp_path)
    data.close()
    assert data.restored.entries == model(written).entries
    assert b"".join(data.load_snapshot(meta_of(1, 1))) == b"part" * 48


@pytest.mark.parametrize("index", [1, 2], ids=["same name", "new name"])
def test_failed_directory_sync_leaves_only_durable_snapshots(tmp_path, monkeypatch, index):
    data = open_dir(tmp_path)
    data.append([vote(1, "n1"), put(1, "a", "b")])
    data.save_snapshot(meta_of(1, 1), iter([STATE]))
    with closing(data), monkeypatch.context() as patch:
        patch.setattr(OsDirectory, "sync", Mock(side_effect=OSError(errno.ENOSPC, "No space left")))
        with pytest.raises(StorageError, match="No space left"):
            data.save_snapshot(meta_of(index, 1), iter([STATE]))
    assert names(tmp_path) == [name_of(1, 1)]


def test_failed_save_leaves_no_files_and_the_log_usable() -> None:
    disk = CrashDisk()
    wal = open_wal(disk)
    wal.append([put(1, "a")])
    disk.failing["write"] = errno.ENOSPC
    with pytest.raises(OSError, match="No space left"):
        wal.snapshots.save(meta_of(1, 1), [STATE])
    disk.failing = {"sync": errno.EIO}
    with pytest.raises(OSError, match="Input/output error"):
        wal.snapshots.save(meta_of(1, 1), [STATE])
    disk.failing.clear()

    def state() -> Iterator[bytes]:
        yield STATE
        raise ValueError("no more")

    with pytest.raises(ValueError, match="no more"):
        wal.snapshots.save(meta_of(1, 1), state())
    assert disk.snapshots.names() == []
    wal.append([put(2, "b")])
    wal.close()
    assert disk.open_files == 0


def test_corruption_is_detected_on_every_read() -> None:
    disk = CrashDisk()
    snapshots = Snapshots(disk.snapshots, BLOCK_BYTES)
    snapshots.save(meta_of(30, 1), [STATE])
    (file,) = disk.snapshots.inodes.values()
    file.cached[file.cached.index(STATE[BLOCK_BYTES : BLOCK_BYTES + 9])] ^= 1
    assert snapshots.read_chunk(30, 0, BLOCK_BYTES).data == STATE[:BLOCK_BYTES]
    with pytest.raises(CorruptSnapshot, match="invalid data block"):
        snapshots.read_chunk(30, 0, BLOCK_BYTES + 1)
    with pytest.raises(CorruptSnapshot, match="invalid data block"):
        list(snapshots.load(meta_of(30, 1)))


def test_error_includes_the_filename(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([put(1, "a")])
    data.save_snapshot(meta_of(1, 1), [STATE])
    (tmp_path / "raft" / "snapshots" / names(tmp_path)[0]).unlink()
    with pytest.raises(StorageError, match=r"0000000001-0000000000000001\.snap: No such file or directory"):
        list(data.load_snapshot(meta_of(1, 1)))
    (tmp_path / "raft" / "snapshots").rmdir()
    with pytest.raises(StorageError, match=r"0000000001-0000000000000002\.snap\.tmp: No such file or directory"):
        data.save_snapshot(meta_of(2, 1), [STATE])
    data.close()


# Tests of snapshots from a leader: received in chunks, with a log that continues after them.


def test_received_snapshot_is_complete_when_append_returns(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    first, second, third = chunks(meta_of(20, 3), STATE[:50], STATE[50:99], STATE[99:])
    data.append([vote(3, None), put(1, "a")])
    data.append([first])
    data.append([second])
    assert names(tmp_path) == ["0000000003-0000000000000020.snap.receiving"]
    assert data.read_chunk(20, 0, 10) is None
    data.append([third])
    assert names(tmp_path) == ["0000000003-0000000000000020.snap"]
    assert data.read_chunk(20, 95, 10).data == STATE[95:]
    data.close()
    data = open_dir(tmp_path)
    data.close()
    assert data.restored == Restored(HardState(3), [], 20, 3, meta_of(20, 3))


def test_restarted_transfer_replaces_the_received_data(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append([vote(3, None), chunks(meta_of(30, 3), b"lost", b"lost")[0]])
    data.append([chunks(meta_of(20, 3), b"lost", b"lost")[0]])
    assert names(tmp_path) == ["0000000003-0000000000000020.snap.receiving"]
    data.append(chunks(meta_of(20, 3), b"kept", b"!"))
    assert b"".join(data.load_snapshot(meta_of(20, 3))) == b"kept!"
    data.close()


def test_partially_received_snapshot_is_removed_and_reported(tmp_path: Path) -> None:
    data = open_dir(tmp_path)
    data.append(chunks(meta_of(20, 3), b"part", b"")[:1])
    data.close()
    (tmp_path / "raft" / "snapshots" / "0000000003-0000000000000019.snap.tmp").write_bytes(b"part")
    data = open_dir(tmp_path)
    data.close()
    (note,) = data.notes
    assert note.endswith("20.snap.receiving: removed a partially received snapshot")
    assert names(tmp_path) == []


@pytest.mark.parametrize(
    "chunk",
    [
        Chunk(meta_of(20, 3), 3, b"gap or overlap", last=False),
        Chunk(meta_of(20, 3), 5, b"gap or overlap", last=True),
        Chunk(meta_of(20, 2), 4, b"of another term", last=False),
        Chunk(meta_of(21, 3), 4, b"of another index", last=False),
    ],
)
def test_b51_out_of_sequence_chunks_are_never_mixed(chunk: Chunk) -> None:
    wal = open_wal(CrashDisk())
    wal.append(chunks(meta_of(20, 3), b"part", b"")[:1])
    with pytest.raises(AssertionError, match="B51"):
        wal.append([Write(0, None, chunk=chunk)])


def test_chunk_alone_writes_nothing_to_the_log() -> None:
    disk = CrashDisk()
    wal = open_wal(disk)
    wal.append([vote(3, None)])
    before = wal._segment._offset
    wal.append(chunks(meta_of(20, 3), b"part", b"")[:1])
    assert wal._segment._offset == before


@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize("entries", ["ab", "abcd", "abcdefg"], ids=["shorter", "as long", "longer"])
def test_b47_the_log_restarts_after_a_conflicting_snapshot(entries: str, *, restart: bool) -> None:
    """Entries written after the snapshot are kept, and earlier entries are dropped."""
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    wal.append([vote(3, None), put(1, *entries)])
    wal.append(chunks(meta_of(4, 3), STATE))
    if restart:
        wal.close()
        wal = open_wal(disk, SMALL)
        assert wal.restored == Restored(HardState(3), [], 4, 3, meta_of(4, 3))
    wal.append([vote(3, "a")])
    wal.append([put(5, "new", term=3)])
    wal.append([put(6, "more" * 50, term=3)])
    wal.close()
    wal = open_wal(disk, SMALL)
    assert wal.restored == Restored(HardState(3, "a"), put(5, "new", "more" * 50, term=3).entries, 4, 3, meta_of(4, 3))


def test_entries_after_a_matching_snapshot_are_kept() -> None:
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    wal.append([vote(3, None), put(1, *"abcdefg")])
    wal.append(chunks(meta_of(4, 1), STATE))
    wal.append([put(8, "h")])
    wal.close()
    wal = open_wal(disk, SMALL)
    assert wal.restored == Restored(HardState(3), put(1, *"abcdefgh").entries, 0, 0, meta_of(4, 1))


def test_b46_an_old_snapshot_never_becomes_the_newest() -> None:
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    wal.append([vote(1, None), put(1, *"abcdefg")])
    wal.snapshots.save(meta_of(6, 1), [STATE])
    wal.append(chunks(meta_of(4, 1), STATE))
    wal.append([put(8, "h")])
    wal.close()
    assert open_wal(disk).restored == Restored(HardState(1), put(1, *"abcdefgh").entries, 0, 0, meta_of(6, 1))


def test_term_is_recovered_from_a_snapshot() -> None:
    """A local snapshot may become durable before the write that started its term."""
    disk = CrashDisk()
    wal = open_wal(disk, SMALL)
    wal.append([vote(1, "a"), put(1, *"abc")])
    wal.snapshots.save(meta_of(5, 2), [STATE])
    wal.close()
    assert open_wal(disk).restored == Restored(HardState(2), [], 5, 2, meta_of(5, 2))


def test_startup_retains_two_newest_snapshots() -> None:
    """A crash can leave older snapshots behind."""
    disk = CrashDisk()
    for index in range(1, 6):
        with closing(Writer(disk.snapshots, name_of(1, index), meta_of(index, 1))) as writer:
            writer.finish()
    snapshots = Snapshots(disk.snapshots)
    assert (snapshots.newest, snapshots.covered) == (meta_of(5, 1), 4)
    assert snapshots.list_with_sizes() == [(meta_of(4, 1), 0), (meta_of(5, 1), 0)]
    assert [snapshots.read_chunk(index, 0, 10) for index in (3, 4)] == [None, StoredChunk(b"", 0, ANY)]
    assert disk.open_files == 0


def test_listing_skips_corrupt_older_snapshot() -> None:
    disk = CrashDisk()
    snapshots = Snapshots(disk.snapshots)
    for index in (1, 2):
        snapshots.save(meta_of(index, 1), [STATE])
    disk.rot(f"snapshots/{name_of(1, 1)}", 0)
    assert snapshots.list_with_sizes() == [(meta_of(2, 1), len(STATE))]


def test_local_snapshot_does_not_interrupt_transfer() -> None:
    disk = CrashDisk()
    snapshots = Snapshots(disk.snapshots)
    assert not snapshots.receive(Chunk(meta_of(9, 1), 0, b"a", last=False))
    snapshots.save(meta_of(2, 1), [STATE])
    assert snapshots.receive(Chunk(meta_of(9, 1), 1, b"b", last=True))
    assert snapshots.read_chunk(9, 0, 10).data == b"ab"
    assert disk.open_files == 0


def test_abandoned_transfers_leave_no_open_files() -> None:
    disk = CrashDisk()
    with closing(open_wal(disk, SMALL)) as wal:
        for index in (8, 9):
            wal.append(chunks(meta_of(index, 1), b"a", b"b")[:1])
    assert disk.open_files == 0


def test_digest_depends_only_on_the_stored_bytes() -> None:
    def digest(*parts: bytes) -> bytes:
        snapshots = Snapshots(CrashDisk().snapshots, BLOCK_BYTES)
        snapshots.save(meta_of(7, 1), parts)
        return snapshots.read_chunk(7, 0, 1).digest

    assert digest(STATE) == digest(STATE[:5], STATE[5:])
    states = {STATE[cut:] + STATE[:cut] for cut in range(len(STATE))}
    assert len({digest(state) for state in states}) == len(states) > 1
