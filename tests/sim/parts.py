"""Provide a standalone timeline and disk for tests that don't need a `World`."""

from random import Random

from raftsim.raft.config import of
from raftsim.raft.log import NOOP, Entry, HardState, Restored, SnapshotMeta
from raftsim.raft.output import Chunk, ChunkRequest, StoredChunk, Write
from raftsim.sim.disk import DiskModel, SimDisk
from raftsim.sim.virtual_time import Timeline

SLOW_SAVES = DiskModel(0.01, 0.01, 0.1, 0.1)
SLOW_SYNCS = DiskModel(0.1, 0.1, 0.01, 0.01)


def play(timeline: Timeline) -> None:
    """Run the timeline until no events remain."""
    timeline.take_turns()
    while (time := timeline.next_time) is not None:
        timeline.advance(time, None, ())


class DiskRecorder:
    """A fake server that records its disk's callbacks."""

    name = "n1"

    def __init__(self, seed: int = 0, model: DiskModel = SLOW_SAVES) -> None:
        self.seqs: list[int] = []
        self.saved: list[SnapshotMeta] = []
        self.kept: list[tuple[SnapshotMeta, bytes]] = []
        self.chunks: list[tuple[bytes | None, bool]] = []
        self.timeline = Timeline()
        self.disk = SimDisk(self.timeline, model, Random(seed), Restored(), self)

    def synced(self, seq: int) -> None:
        self.seqs.append(seq)

    def snapshot_saved(self, meta: SnapshotMeta) -> None:
        self.saved.append(meta)

    def snapshot_durable(self, meta: SnapshotMeta, state: bytes) -> None:
        self.kept.append((meta, state))

    def chunk_read(self, request: ChunkRequest, chunk: StoredChunk | None) -> None:
        last = chunk is not None and request.offset + len(chunk.data) >= chunk.snapshot_size
        self.chunks.append((chunk and chunk.data, last))

    def disk_failed(self, reason: str) -> None:
        raise AssertionError(reason)

    def power_cut(self) -> None:
        raise AssertionError("the power was cut")

    def submit(self, *writes: Write) -> None:
        for write in writes:
            self.disk.submit(write)

    def play(self) -> None:
        play(self.timeline)

    def run(self, for_s: float) -> None:
        self.timeline.advance(self.timeline.now + for_s, None, ())

    def save(self, meta: SnapshotMeta, *parts: bytes) -> None:
        self.disk.save_snapshot(meta, iter(parts))
        self.play()

    def loaded(self, meta: SnapshotMeta) -> bytes:
        return b"".join(self.disk.load_snapshot(meta))


def log_of(server: DiskRecorder, *terms: int) -> None:
    """Durably write entries with these terms in a single write, starting at index 1."""
    server.submit(Write(1, HardState(max(terms), None), 1, [Entry(term, NOOP) for term in terms]))
    server.play()


def meta(index: int, term: int) -> SnapshotMeta:
    return SnapshotMeta(index, term, of("n1"), 1)


def chunks(seq: int, of_meta: SnapshotMeta, *parts: bytes) -> list[Write]:
    """Return writes that deliver a snapshot in `parts`, with sequence numbers starting at `seq`."""
    writes, offset = [], 0
    for number, part in enumerate(parts):
        last = number == len(parts) - 1
        writes.append(Write(seq + number, None, chunk=Chunk(of_meta, offset, part, last)))
        offset += len(part)
    return writes


def terms(restored: Restored) -> list[int]:
    return [entry.term for entry in restored.entries]
