import itertools
import threading
from collections.abc import AsyncIterator, Callable, Iterator, Sequence

import pytest

from raftsim.network.disk_threads import DiskThreads
from raftsim.raft.config import of
from raftsim.raft.log import HardState, SnapshotMeta
from raftsim.raft.output import ChunkRequest, StoredChunk, Write
from raftsim.server.storage.errors import CorruptSnapshot, NoSpace, StorageError
from tests.network.helpers import BOUND_S
from tests.polling import eventually

META = SnapshotMeta(5, 2, of("n1"), 1)
WANTED = ChunkRequest("n2", 5, 3, 10)


class FakeData:
    """A data directory that lets the test control how long each sync and each snapshot part takes.

    If `error` is set, the next operation raises it.
    """

    def __init__(self) -> None:
        self.batches: list[list[int]] = []
        self.may_finish = threading.Semaphore(0)
        self.parts: list[bytes] = []
        self.may_keep = threading.Semaphore(0)
        self.compacted: list[int] = []
        self.error: Exception | None = None

    def read_peer_protocols(self) -> dict[str, int]:
        return {}

    def append(self, writes: Sequence[Write]) -> None:
        self.batches.append([write.seq for write in writes])
        assert self.may_finish.acquire(timeout=BOUND_S)
        self._check()

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        assert meta is META
        self._check()
        for part in state:
            self.parts.append(part)
            assert self.may_keep.acquire(timeout=BOUND_S)

    def read_chunk(self, index: int, offset: int, max_bytes: int) -> StoredChunk | None:
        self._check()
        return StoredChunk(b"0123456789"[offset:][:max_bytes], 10, b"") if index == META.index else None

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        yield from (b"a", str(meta.index).encode())

    def compact(self, index: int) -> None:
        self._check()
        self.compacted.append(index)

    def _check(self) -> None:
        if self.error is not None:
            raise self.error


class Bench:
    """Records calls to the data directory and reports from the disk threads."""

    def __init__(self) -> None:
        self.data = FakeData()
        self.done: list[int] = []
        self.saved: list[SnapshotMeta | None] = []
        self.chunks: list[tuple[ChunkRequest, bytes | None]] = []
        self.failures: list[str] = []
        self.threads: set[int] = set()
        self.disk = DiskThreads(self.data, self, self._failed)
        earlier = set(threading.enumerate())
        self.disk.start()
        self.started = set(threading.enumerate()) - earlier

    def submit(self, *seqs: int) -> None:
        for seq in seqs:
            self.disk.submit(Write(seq, HardState(seq, None)))

    def synced(self, seq: int) -> None:
        self.threads.add(threading.get_ident())
        self.done.append(seq)

    def snapshot_saved(self, meta: SnapshotMeta | None) -> None:
        self.threads.add(threading.get_ident())
        self.saved.append(meta)

    def chunk_read(self, wanted: ChunkRequest, chunk: StoredChunk | None) -> None:
        self.threads.add(threading.get_ident())
        self.chunks.append((wanted, chunk and chunk.data))

    def _failed(self, message: str) -> None:
        self.threads.add(threading.get_ident())
        self.failures.append(message)


@pytest.fixture
async def bench() -> AsyncIterator[Bench]:
    bench = Bench()
    yield bench
    bench.data.may_finish.release(1000)
    bench.data.may_keep.release(1000)
    await bench.disk.stop()
    assert bench.threads <= {threading.get_ident()}  # all reports arrive in the event loop


async def test_queued_writes_share_one_sync(bench: Bench) -> None:
    bench.submit(1)
    await eventually(lambda: bench.data.batches == [[1]])
    bench.submit(*range(2, 51))
    assert bench.done == []
    bench.data.may_finish.release()
    await eventually(lambda: bench.data.batches == [[1], list(range(2, 51))])
    await eventually(lambda: bench.done == [1])
    bench.data.may_finish.release()
    await eventually(lambda: bench.done == [1, 50])


@pytest.mark.parametrize(
    ("error", "message"),
    [
        (StorageError("wal/1: no space left on device"), "wal/1: no space left on device"),
        (RuntimeError("oops"), "RuntimeError('oops')"),
    ],
)
async def test_nothing_is_reported_durable_after_a_failure(bench: Bench, error: Exception, message: str) -> None:
    bench.submit(1)
    await eventually(lambda: bench.data.batches == [[1]])
    bench.data.error = error
    bench.submit(2, 3)
    bench.data.may_finish.release(10)
    await eventually(lambda: bench.failures)
    bench.submit(4)
    await bench.disk.stop()
    (failure,) = bench.failures
    assert message in failure
    assert bench.done == []
    assert bench.data.batches == [[1]]


async def test_long_save_delays_neither_writes_nor_chunks(bench: Bench) -> None:
    bench.disk.save_snapshot(META, iter([b"one", b"two"]))
    await eventually(lambda: bench.data.parts == [b"one"])
    bench.submit(1)
    bench.data.may_finish.release()
    bench.disk.read_chunk(WANTED, 4)
    await eventually(lambda: bench.done == [1] and bench.chunks == [(WANTED, b"3456")])
    assert bench.saved == []
    bench.data.may_keep.release(2)
    await eventually(lambda: bench.saved == [META])
    assert bench.data.parts == [b"one", b"two"]


async def test_chunks_are_read_in_request_order(bench: Bench) -> None:
    gone = ChunkRequest("n3", 4, 0, 10)
    bench.disk.read_chunk(WANTED, 7)
    bench.disk.read_chunk(gone, 7)
    bench.disk.compact(3)
    bench.disk.read_chunk(WANTED, 1)
    await eventually(lambda: bench.chunks == [(WANTED, b"3456789"), (gone, None), (WANTED, b"3")])
    assert bench.data.compacted == [3]


async def test_snapshot_is_loaded_lazily(bench: Bench) -> None:
    assert list(bench.disk.load_snapshot(META)) == [b"a", b"5"]


@pytest.mark.parametrize(
    "ask",
    [
        lambda disk: disk.save_snapshot(META, iter([b"one"])),
        lambda disk: disk.read_chunk(WANTED, 1),
        lambda disk: disk.compact(3),
    ],
    ids=["save", "read", "compact"],
)
async def test_snapshot_io_error_is_fatal(bench: Bench, ask: Callable[[DiskThreads], None]) -> None:
    bench.data.error = CorruptSnapshot("snapshots/5", 8, "bad checksum")
    ask(bench.disk)
    await eventually(lambda: bench.failures == ["snapshots/5: corrupt at offset 8: bad checksum"])
    bench.data.error = None
    ask(bench.disk)
    await bench.disk.stop()
    assert (bench.saved, bench.chunks, bench.data.compacted, bench.data.parts) == ([], [], [], [])
    assert len(bench.failures) == 1


async def test_snapshot_is_skipped_when_the_disk_is_full(bench: Bench, caplog: pytest.LogCaptureFixture) -> None:
    bench.data.error = NoSpace("snapshots/5: No space left on device")
    bench.disk.save_snapshot(META, iter([b"one"]))
    await eventually(lambda: bench.saved == [None])
    assert "snapshots/5: No space left" in caplog.text
    bench.data.error = None
    bench.data.may_keep.release()
    bench.disk.save_snapshot(META, iter([b"one"]))
    await eventually(lambda: bench.saved == [None, META])
    assert bench.failures == []


async def test_state_machine_error_during_snapshot_is_fatal(bench: Bench) -> None:
    def broken() -> Iterator[bytes]:
        yield b"one"
        raise RuntimeError("oops")

    bench.data.may_keep.release()
    bench.disk.save_snapshot(META, broken())
    await eventually(lambda: bench.failures)
    (failure,) = bench.failures
    assert "RuntimeError('oops')" in failure
    assert bench.saved == []


async def test_stop_finishes_submitted_work_and_abandons_a_snapshot(bench: Bench) -> None:
    bench.disk.save_snapshot(META, itertools.repeat(b"endless"))
    bench.submit(1)
    await eventually(lambda: bench.data.batches == [[1]] and bench.data.parts)
    bench.submit(2, 3)
    bench.data.may_finish.release(2)
    bench.data.may_keep.release(1000)
    await bench.disk.stop()
    assert bench.data.batches == [[1], [2, 3]]
    assert bench.done == [1, 3]
    assert (bench.saved, bench.failures) == ([], [])
    assert {thread.name for thread in bench.started if not thread.is_alive()} == {"disk", "snapshot", "chunk"}
