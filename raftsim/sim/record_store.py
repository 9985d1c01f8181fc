"""Store a simulated disk's contents as in-memory records. This default store is much faster than `ByteStore`."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Final
from zlib import crc32

from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG, Entry, HardState, Restored, SnapshotMeta
from raftsim.raft.output import Chunk, StoredChunk, Write
from raftsim.server.storage.errors import LogRefused, StorageError
from raftsim.sim.disk_content import InFlightWork, OnDurable, Store

RETAINED_SNAPSHOTS: Final = 2
# The chunk size for loading a snapshot. A small, odd size tests that the state machine accepts any chunk boundaries.
LOAD_CHUNK_BYTES: Final = 97


class RecordStore(Store):
    """A fast, simplified store that follows the same rules as the real write-ahead log.

    The log is modeled as a single sequentially written file, so a crash preserves every synced write and a random
    prefix of the rest. On restart, the log and snapshot are reconciled as they are on a real disk. The log is kept only
    if it contains the last entry that the snapshot covers, because otherwise none of it can be trusted.

    The disk initially holds `contents`.
    """

    __slots__ = ("_bases", "_compacting", "_contents", "_durable_seq", "_on_durable", "_refusal", "_rng", "_snapshots")

    def __init__(self, contents: Restored, rng: Random, on_durable: OnDurable) -> None:
        self._contents = contents
        self._rng = rng
        self._on_durable = on_durable
        self._refusal: StorageError | None = None
        self._snapshots = SimSnapshots()
        # The log may continue after either of these snapshots, regardless of the entries it contains. They're the last
        # two snapshots received. The older one is needed for writes that were in flight when the newer one arrived.
        self._bases: tuple[SnapshotMeta, ...] = ()
        self._compacting = (0, 0)  # (seq, index): once write `seq` is durable, discard the log up to `index`
        self._durable_seq = 0

    def peek(self) -> Restored:
        contents = self._contents
        return Restored(
            contents.hard,
            list(contents.entries),
            contents.base_index,
            contents.base_term,
            contents.snapshot,
            contents.incarnation,
            contents.commit,
        )

    def start(self) -> Restored:
        if self._refusal is not None:
            raise self._refusal
        restored = self.peek()
        self._contents.commit = None
        return restored

    def refuse(self, reason: str) -> StorageError:
        self._refusal = LogRefused("the log", reason)
        return self._refusal

    def append(self, writes: Sequence[Write]) -> None:
        contents = self._contents
        for write in writes:
            assert write.seq > self._durable_seq, f"write {write.seq} arrived after write {self._durable_seq}"
            self._durable_seq = write.seq
            contents.hard = write.hard or contents.hard
            if write.entries:
                self._append(write.first_index, write.entries)
            if write.chunk is not None:
                state = self._snapshots.receive(write.chunk)
                if state is not None:
                    self._bases = (*self._bases[-1:], write.chunk.meta)
                    self._report_durable(write.chunk.meta, state)
        if self._compacting[1]:
            self._compact()

    def save(self, meta: SnapshotMeta, state: bytes) -> None:
        self._snapshots.keep(meta, state)
        self._report_durable(meta, state)

    def read(self, index: int, offset: int, max_bytes: int) -> StoredChunk | None:
        return self._snapshots.read(index, offset, max_bytes)

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        return self._snapshots.load(meta)

    def compact(self, index: int, last_seq: int) -> None:
        snapshot = self._snapshots.newest
        assert snapshot is not None, "can't compact the log without a snapshot"
        assert index <= snapshot.index, f"can't compact up to index {index}, past the snapshot at {snapshot.index}"
        self._compacting = (last_seq, index)
        self._compact()

    def replace_members(self, members: Config, hard: HardState) -> None:
        """Replace the members in every stored configuration, like server/storage/quorum_recovery.py."""
        contents = self._contents
        contents.hard = hard
        contents.commit = None
        contents.entries = [
            Entry(entry.term, CONFIG, members) if entry.kind == CONFIG else entry for entry in contents.entries
        ]
        self._snapshots.replace_members(members)
        contents.snapshot = self._snapshots.newest
        self._bases = () if contents.snapshot is None else (contents.snapshot,)

    # Crashes and shutdown

    def crash(self, in_flight: InFlightWork) -> int:
        pending = [*in_flight.syncing, *in_flight.queued]
        return self._shut_down(pending[: self._rng.randint(0, len(pending))])

    def kill(self, in_flight: InFlightWork) -> int:
        return self.crash(in_flight)

    def flush(self, in_flight: InFlightWork) -> int:
        last_seq = self._shut_down([*in_flight.syncing, *in_flight.queued])
        if in_flight.commit is not None:
            _, index = in_flight.commit
            snapshot = self._contents.snapshot
            self._contents.commit = index if snapshot is None else max(index, snapshot.index)
        return last_seq

    def _shut_down(self, surviving: list[Write]) -> int:
        self.append(surviving)
        last_seq = self._durable_seq
        self._durable_seq = 0
        self._compacting = (0, 0)
        self._snapshots.discard_partial()
        snapshot = self._snapshots.newest
        if snapshot is not None:
            self._bases = (snapshot,)
            if not self._log_contains(snapshot):
                self._reset_log_to(snapshot)
            if self._contents.hard.term < snapshot.term:
                # The server's own snapshot became durable before the write that recorded this term.
                self._contents.hard = replace(self._contents.hard, term=snapshot.term, vote=None)
        return last_seq

    # The log and snapshots

    def _report_durable(self, meta: SnapshotMeta, state: bytes) -> None:
        self._contents.snapshot = self._snapshots.newest
        self._on_durable(meta, state)

    def _append(self, first_index: int, entries: list[Entry]) -> None:
        contents = self._contents
        for base in self._bases:
            if first_index == base.index + 1 and not self._log_contains(base):
                self._reset_log_to(base)
        position = first_index - contents.base_index - 1
        assert 0 <= position <= len(contents.entries), f"gap in the log before index {first_index}"
        contents.entries[position:] = entries

    def _compact(self) -> None:
        seq, index = self._compacting
        if seq > self._durable_seq:
            return  # An in-flight write may still overwrite entries before the index.
        self._compacting = (0, 0)
        contents = self._contents
        term = self._term_at(index)
        if term is not None:
            del contents.entries[: index - contents.base_index]
            contents.base_index, contents.base_term = index, term

    def _log_contains(self, snapshot: SnapshotMeta) -> bool:
        return self._term_at(snapshot.index) == snapshot.term

    def _reset_log_to(self, snapshot: SnapshotMeta) -> None:
        contents = self._contents
        contents.entries = []
        contents.base_index, contents.base_term = snapshot.index, snapshot.term

    def _term_at(self, index: int) -> int | None:
        contents = self._contents
        position = index - contents.base_index
        if position == 0:
            return contents.base_term
        return contents.entries[position - 1].term if 0 < position <= len(contents.entries) else None


class SimSnapshots:
    """The two newest durable snapshots, plus any partially received snapshot, which is lost in a crash."""

    __slots__ = ("_digests", "_kept", "_received", "_receiving")

    def __init__(self) -> None:
        self._kept: list[tuple[SnapshotMeta, bytes]] = []  # sorted by index
        self._digests: dict[int, bytes] = {}  # by index
        self._receiving: SnapshotMeta | None = None
        self._received = bytearray()

    @property
    def newest(self) -> SnapshotMeta | None:
        return self._kept[-1][0] if self._kept else None

    def keep(self, meta: SnapshotMeta, state: bytes) -> None:
        self._digests.clear()
        others = [snapshot for snapshot in self._kept if snapshot[0].index != meta.index]
        self._kept = sorted([*others, (meta, state)], key=lambda snapshot: snapshot[0].index)[-RETAINED_SNAPSHOTS:]

    def replace_members(self, members: Config) -> None:
        """Replace the configuration in every stored snapshot."""
        self._kept = [(replace(meta, config=members), state) for meta, state in self._kept]

    def receive(self, chunk: Chunk) -> bytes | None:
        """Append a chunk to the incoming snapshot, or start over if its offset is 0.

        Returns the complete state after the last chunk, and None otherwise.
        """
        if chunk.offset == 0:
            self._receiving = chunk.meta
            self._received.clear()
        position = (chunk.meta, chunk.offset)
        assert position == (self._receiving, len(self._received)), f"out-of-order chunk: {position}"
        self._received += chunk.data
        if not chunk.last:
            return None
        state = bytes(self._received)
        self.keep(chunk.meta, state)
        self.discard_partial()
        return state

    def discard_partial(self) -> None:
        self._receiving = None
        self._received.clear()

    def read(self, index: int, offset: int, max_bytes: int) -> StoredChunk | None:
        """Read a chunk of the snapshot at `index`. See `Store.read`."""
        for meta, state in self._kept:
            if meta.index == index:
                if index not in self._digests:
                    self._digests[index] = crc32(state).to_bytes(4)
                return StoredChunk(state[offset : offset + max_bytes], len(state), self._digests[index])
        return None

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        state = dict(self._kept)[meta]
        return (state[offset : offset + LOAD_CHUNK_BYTES] for offset in range(0, len(state), LOAD_CHUNK_BYTES))
