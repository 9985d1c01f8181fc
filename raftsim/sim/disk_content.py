"""The content of a simulated disk: records, or the real write-ahead log and snapshots over simulated files."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from random import Random
from typing import Final, Literal, Protocol

from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG, Entry, Restored, SnapshotMeta
from raftsim.raft.messages import Chunk, Write
from raftsim.server.storage.data_dir import SNAPSHOTS, WAL, Identity, open_wal
from raftsim.server.storage.files import LogRefused, StorageError, explained
from raftsim.server.storage.log_records import Position
from raftsim.server.storage.log_recovery import DiskContent, look
from raftsim.server.storage.snapshots import Snapshots
from raftsim.server.storage.wal import Wal, WalSettings
from raftsim.sim.simulated_files import PowerCut, SimFiles

# The interface between a simulated disk and its content: records, or the real log and snapshots in simulated files.

Kept = Callable[[SnapshotMeta, bytes], None]  # this snapshot, with this state, is durable


@dataclass(slots=True)
class UnderWay:
    """The unfinished work of a disk when its server dies: the writes of the running sync, the writes that wait for the
    next sync, and the snapshot that is being saved.
    """

    syncing: list[Write] = field(default_factory=list)
    queued: list[Write] = field(default_factory=list)
    saving: tuple[SnapshotMeta, Iterator[bytes]] | None = None


class Store(Protocol):
    """The content of a simulated disk. Every method returns at once; `SimDisk` adds the time that it takes.

    Every method that touches a file may raise StorageError, OSError and PowerCut. `crash`, `kill` and `flush` return
    the seq of the last write that survives (0: none since the server started).
    """

    def look(self) -> Restored:
        """The content that a server reads if it starts now. Changes nothing."""

    def start(self) -> Restored:
        """Start a server. Returns the content that it reads."""

    def append(self, writes: Sequence[Write]) -> None:
        """Make `writes` durable, in order."""

    def save(self, meta: SnapshotMeta, state: bytes) -> None:
        """Keep a snapshot that the server made itself."""

    def read(self, index: int, offset: int, max_bytes: int) -> tuple[bytes | None, bool]:
        """Bytes of the state at `index` from `offset` on, and whether they end it; (None, False) if it is not kept."""

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        """The state in the snapshot `meta`."""

    def compact(self, index: int, last_seq: int) -> None:
        """Drop the log up to `index`. `last_seq` is the last write that was submitted before."""

    def refuse(self, reason: str) -> StorageError:
        """Let every later start fail for `reason`. Returns the error of these starts."""

    def crash(self, under_way: UnderWay) -> int:
        """The machine goes down in the middle of the work that is under way."""

    def kill(self, under_way: UnderWay) -> int:
        """The process ends because its disk failed; the machine goes on."""

    def flush(self, under_way: UnderWay) -> int:
        """The server stops in good order: all its writes become durable."""


# The snapshots on the disk of a simulated server: the two newest, and the one that is being received.

KEPT: Final = 2
PART_BYTES: Final = 97  # of a state that is read back: small and odd, because a machine must accept any cut


class SimSnapshots:
    """Every kept snapshot is durable. A crash loses a snapshot that is not complete."""

    __slots__ = ("_kept", "_received", "_receiving")

    def __init__(self) -> None:
        self._kept: list[tuple[SnapshotMeta, bytes]] = []  # by index
        self._receiving: SnapshotMeta | None = None
        self._received = bytearray()

    @property
    def newest(self) -> SnapshotMeta | None:
        return self._kept[-1][0] if self._kept else None

    def keep(self, meta: SnapshotMeta, state: bytes) -> None:
        others = [kept for kept in self._kept if kept[0].index != meta.index]
        self._kept = sorted([*others, (meta, state)], key=lambda kept: kept[0].index)[-KEPT:]

    def replace_members(self, members: Config) -> None:
        """Replace the configuration in all kept snapshots."""
        self._kept = [(replace(meta, config=members), state) for meta, state in self._kept]

    def receive(self, chunk: Chunk) -> bytes | None:
        """Add the bytes that follow the received ones, or begin anew. Returns the whole state with the last chunk."""
        if chunk.offset == 0:
            self._receiving = chunk.meta
            self._received.clear()
        place = (chunk.meta, chunk.offset)
        assert place == (self._receiving, len(self._received)), f"a chunk that does not follow: {place}"
        self._received += chunk.data
        if not chunk.last:
            return None
        state = bytes(self._received)
        self.keep(chunk.meta, state)
        self.forget_unfinished()
        return state

    def forget_unfinished(self) -> None:
        self._receiving = None
        self._received.clear()

    def read(self, index: int, offset: int, max_bytes: int) -> tuple[bytes | None, bool]:
        """Bytes of the state at `index` from `offset` on, and whether they end it; (None, False) if it is not kept."""
        for meta, state in self._kept:
            if meta.index == index:
                return state[offset : offset + max_bytes], offset + max_bytes >= len(state)
        return None, False

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        state = dict(self._kept)[meta]
        return (state[place : place + PART_BYTES] for place in range(0, len(state), PART_BYTES))


class RecordStore(Store):
    """The content of a simulated disk as records: fast, with the rules of the real log in fewer words.

    A crash keeps every synced write and a random prefix of the others: the log is one file, written in order. A restart
    combines log and snapshot as the real disk does: the log is kept if it holds the last entry that the snapshot
    covers; otherwise none of it can be trusted. `held` is the first content of the disk.
    """

    __slots__ = ("_bases", "_compacting", "_durable_seq", "_held", "_kept", "_refusal", "_rng", "_snapshots")

    def __init__(self, held: Restored, rng: Random, kept: Kept) -> None:
        self._held = held
        self._rng = rng
        self._kept = kept
        self._refusal: StorageError | None = None
        self._snapshots = SimSnapshots()
        # The log may go on behind these snapshots, whatever entries it holds: the one that was received last, and the
        # one before it, for writes that were under way when the last one came.
        self._bases: tuple[SnapshotMeta, ...] = ()
        self._compacting = (0, 0)  # (seq, index): forget the log up to this index once this write is durable
        self._durable_seq = 0

    def look(self) -> Restored:
        held = self._held
        return Restored(held.hard, list(held.entries), held.base_index, held.base_term, held.snapshot, held.incarnation)

    def start(self) -> Restored:
        if self._refusal is not None:
            raise self._refusal
        return self.look()

    def refuse(self, reason: str) -> StorageError:
        self._refusal = LogRefused("the log", reason)
        return self._refusal

    def append(self, writes: Sequence[Write]) -> None:
        held = self._held
        for write in writes:
            assert write.seq > self._durable_seq, f"write {write.seq} after {self._durable_seq}"
            self._durable_seq = write.seq
            held.hard = write.hard or held.hard
            if write.entries:
                self._append(write.first_index, write.entries)
            if write.chunk is not None:
                state = self._snapshots.receive(write.chunk)
                if state is not None:
                    self._bases = (*self._bases[-1:], write.chunk.meta)
                    self._tell_kept(write.chunk.meta, state)
        if self._compacting[1]:
            self._compact()

    def save(self, meta: SnapshotMeta, state: bytes) -> None:
        self._snapshots.keep(meta, state)
        self._tell_kept(meta, state)

    def read(self, index: int, offset: int, max_bytes: int) -> tuple[bytes | None, bool]:
        return self._snapshots.read(index, offset, max_bytes)

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        return self._snapshots.load(meta)

    def compact(self, index: int, last_seq: int) -> None:
        snapshot = self._snapshots.newest
        assert snapshot is not None, "nothing stands for what is to be forgotten"
        assert index <= snapshot.index, f"the log up to {index} is needed behind the snapshot at {snapshot.index}"
        self._compacting = (last_seq, index)
        self._compact()

    def replace_members(self, members: Config) -> None:
        """Replace the members in every configuration on the disk, as server/storage/data_dir.py does on a
        real one.
        """
        held = self._held
        held.hard = replace(held.hard, founder=True)
        held.entries = [Entry(one.term, CONFIG, members) if one.kind == CONFIG else one for one in held.entries]
        self._snapshots.replace_members(members)
        held.snapshot = self._snapshots.newest
        self._bases = () if held.snapshot is None else (held.snapshot,)

    # the end of a life

    def crash(self, under_way: UnderWay) -> int:
        pending = [*under_way.syncing, *under_way.queued]
        return self._end(pending[: self._rng.randint(0, len(pending))])

    def kill(self, under_way: UnderWay) -> int:
        return self.crash(under_way)

    def flush(self, under_way: UnderWay) -> int:
        return self._end([*under_way.syncing, *under_way.queued])

    def _end(self, surviving: list[Write]) -> int:
        self.append(surviving)
        last, self._durable_seq = self._durable_seq, 0
        self._compacting = (0, 0)
        self._snapshots.forget_unfinished()
        snapshot = self._snapshots.newest
        if snapshot is not None:
            self._bases = (snapshot,)
            if not self._holds(snapshot):
                self._stand_on(snapshot)
            if self._held.hard.term < snapshot.term:
                # Its own snapshot overtook the write of that term.
                self._held.hard = replace(self._held.hard, term=snapshot.term, vote=None)
        return last

    # log and snapshots

    def _tell_kept(self, meta: SnapshotMeta, state: bytes) -> None:
        self._held.snapshot = self._snapshots.newest
        self._kept(meta, state)

    def _append(self, first_index: int, entries: list[Entry]) -> None:
        held = self._held
        for base in self._bases:
            if first_index == base.index + 1 and not self._holds(base):
                self._stand_on(base)
        place = first_index - held.base_index - 1
        assert 0 <= place <= len(held.entries), f"a gap before index {first_index}"
        held.entries[place:] = entries

    def _compact(self) -> None:
        seq, index = self._compacting
        if seq > self._durable_seq:
            return  # an unfinished write may still change entries before the index
        self._compacting = (0, 0)
        held = self._held
        term = self._term_at(index)
        if term is not None:
            del held.entries[: index - held.base_index]
            held.base_index, held.base_term = index, term

    def _holds(self, snapshot: SnapshotMeta) -> bool:
        return self._term_at(snapshot.index) == snapshot.term

    def _stand_on(self, snapshot: SnapshotMeta) -> None:
        held = self._held
        held.entries = []
        held.base_index, held.base_term = snapshot.index, snapshot.term

    def _term_at(self, index: int) -> int | None:
        held = self._held
        place = index - held.base_index
        if place == 0:
            return held.base_term
        return held.entries[place - 1].term if 0 < place <= len(held.entries) else None


# The content of a simulated disk as bytes: the real write-ahead log and snapshots, over simulated files.
#
# A crash in the middle of a write runs that write until the power goes out at some byte. Unsynced pages are then lost,
# torn or kept, one by one. The real recovery code decides which writes survived.

# Small, so that short runs fill segments, remove some and split large writes.
SETTINGS: Final = WalSettings(segment_bytes=2048, frame_bytes=512)
BLOCK_BYTES: Final = 64
CLUSTER: Final = "sim"

Fate = Literal["any", "best", "worst"]


class ByteStore(Store):
    """`name` begins the paths in messages; `held` is the first content of the disk.

    `files` can be made to fail. `fate` says how much of the unsynced data a power cut leaves: any part, all ("best") or
    nothing ("worst").
    """

    def __init__(self, name: str, held: Restored, rng: Random, kept: Kept) -> None:
        self.files = SimFiles()
        self.fate: Fate = "any"
        self._raft = self.files.directory(f"{name}/raft")
        self._wal_files = self.files.directory(f"{name}/raft/{WAL}")
        self._snapshot_files = self.files.directory(f"{name}/raft/{SNAPSHOTS}")
        self._whose = Identity(CLUSTER, name, held.incarnation)
        self._rng = rng
        self._kept = kept
        self._reported: SnapshotMeta | None = None  # the newest snapshot that was reported as durable
        self._durable_seq = 0
        self._position = Position()  # where the log stood after that write
        self._wal = self._open()
        if held.entries:
            self._wal.append([Write(0, held.hard, 1, held.entries)])
        self._wal.close()

    def look(self) -> Restored:
        restored = self._look().restored
        restored.incarnation = self._whose.incarnation
        return restored

    def start(self) -> Restored:
        self._wal = self._open()
        restored, self._wal.restored = self._wal.restored, Restored()
        self._durable_seq, self._position = 0, self._wal.position
        self._reported = restored.snapshot
        return restored

    def append(self, writes: Sequence[Write]) -> None:
        self._wal.append(writes)
        self._durable_seq, self._position = writes[-1].seq, self._wal.position
        for write in writes:
            if write.chunk is not None and write.chunk.last:
                self._tell_kept(write.chunk.meta)

    def save(self, meta: SnapshotMeta, state: bytes) -> None:
        with explained(self._snapshot_files.path):
            self._wal.snapshots.save(meta, [state])
        self._tell_kept(meta)

    def read(self, index: int, offset: int, max_bytes: int) -> tuple[bytes | None, bool]:
        with explained(self._snapshot_files.path):
            return self._wal.snapshots.read_chunk(index, offset, max_bytes) or (None, False)

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        with explained(self._snapshot_files.path):
            yield from self._wal.snapshots.load(meta)

    def compact(self, index: int, last_seq: int) -> None:
        del last_seq  # a segment goes as a whole, and never the one that is written
        with explained(self._wal.path):
            self._wal.compact(index)

    def refuse(self, reason: str) -> StorageError:
        return self._wal.refuse(reason)

    @property
    def torn(self) -> bool:
        """Whether the last start found a write that was not whole."""
        return any("unfinished write" in note for note in self._wal.notes)

    # the end of a life

    def crash(self, under_way: UnderWay) -> int:
        self._go_on_until_cut(under_way)
        if self.fate == "best":
            self.files.keep_all()
        elif self.fate == "worst":
            self.files.lose_unsynced()
        elif self._rng.random() < 0.7:
            self.files.crash(self._rng)
        else:
            self.files.restarted()  # only the process is gone
        return self._survived(under_way.syncing)

    def kill(self, under_way: UnderWay) -> int:
        self.files.restarted()
        return self._survived(under_way.syncing)

    def flush(self, under_way: UnderWay) -> int:
        try:
            if writes := [*under_way.syncing, *under_way.queued]:
                self.append(writes)
            self._wal.close()
        except (StorageError, PowerCut):
            return self.crash(under_way)
        return self._durable_seq

    def _go_on_until_cut(self, under_way: UnderWay) -> None:
        """Do a random part of the work that is under way, or all of it, until the power is cut."""
        if self.files.power == 0:
            return  # the power was cut in the middle of an operation
        if under_way.saving is not None:
            meta, state = under_way.saving
            whole = b"".join(state)
            self.files.power = self._rng.randrange(2 * len(whole) + 200)
            with suppress(PowerCut, StorageError, OSError):
                self._wal.snapshots.save(meta, [whole])
        if under_way.syncing:
            size = sum(100 + sum(entry.size for entry in write.entries) for write in under_way.syncing)
            self.files.power = self._rng.randrange(2 * size)
            with suppress(PowerCut, StorageError):
                self._wal.append(under_way.syncing)

    def _survived(self, syncing: list[Write]) -> int:
        """The seq of the last write that the next start will find."""
        try:
            content = self._look()
        except (StorageError, OSError):
            return self._durable_seq  # it will not start
        snapshot = content.restored.snapshot
        if snapshot is not None and (self._reported is None or self._reported.index < snapshot.index):
            self._tell_kept(snapshot)
        if content.position == self._position:
            return self._durable_seq
        position = self._position.copy()
        for write in syncing:
            position.advance(write)
            if write.chunk is not None and write.chunk.last:
                position.offer(write.chunk.meta)
            if position == content.position:
                return write.seq
        return self._durable_seq  # the disk lost writes that it had reported as durable

    # the files

    def _open(self) -> Wal:
        with explained(self._raft.path):
            return open_wal(self._raft, self._wal_files, self._snapshot_files, self._whose, SETTINGS, BLOCK_BYTES)

    def _look(self) -> DiskContent:
        return look(self._wal_files, Snapshots(self._snapshot_files, BLOCK_BYTES), SETTINGS.segment_bytes)

    def _tell_kept(self, meta: SnapshotMeta) -> None:
        with suppress(FileNotFoundError):  # newer snapshots were saved while it was received
            state = b"".join(self._wal.snapshots.load(meta))
            self._reported = meta
            self._kept(meta, state)
