"""The disk of a simulated server in virtual time: one sync at a time, snapshots saved and read beside it.

Writes that arrive while a sync is running share the next one (group commit), as on the real disk. The store of the disk
has its content and decides how much of that survives a crash: `RecordStore`, or `ByteStore` with files.

Fail-stop, as live: after a failure the disk does nothing more in this life, and its server gets the reason.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from hashlib import blake2b
from math import inf
from random import Random
from typing import Final, Literal, Protocol

from raftsim.raft.config import Config
from raftsim.raft.log import Restored, SnapshotMeta
from raftsim.raft.output import ChunkWanted, Write
from raftsim.server.ports import Disk
from raftsim.server.storage.errors import NoSpace, StorageError
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.disk_content import Store, UnderWay
from raftsim.sim.record_store import RecordStore
from raftsim.sim.simulated_files import PowerCut
from raftsim.sim.virtual_time import Timeline

Form = Literal["records", "bytes"]
RECORDS: Final = "records"
BYTES: Final = "bytes"
FORMS: Final[tuple[Form, ...]] = (RECORDS, BYTES)

End = Callable[[], None]  # the end of an operation


@dataclass(frozen=True, slots=True)
class DiskModel:
    """The speed of a disk: each operation takes a random time, drawn uniformly between its two limits.

    `sync_*` are the limits of a sync and of reading a part of a snapshot, `save_*` those of saving a snapshot. `form`:
    keep records, or run the real log over simulated files.
    """

    sync_min_s: float = 0.0001
    sync_max_s: float = 0.0005
    save_min_s: float = 0.001
    save_max_s: float = 0.01
    form: Form = RECORDS

    def __post_init__(self) -> None:
        for least, most in ((self.sync_min_s, self.sync_max_s), (self.save_min_s, self.save_max_s)):
            if not 0 <= least <= most:
                raise ValueError(f"times of a disk must be 0 <= min <= max, got {least} and {most}")
        if self.form not in FORMS:
            raise ValueError(f"the form of a disk must be one of {', '.join(FORMS)}, got {self.form}")


class Owner(Protocol):
    """The server of a disk. Its methods are called when an operation has ended; the first three are those of `Node`."""

    name: str

    def synced(self, seq: int) -> None: ...

    def snapshot_saved(self, meta: SnapshotMeta | None) -> None: ...

    def chunk_read(self, wanted: ChunkWanted, data: bytes | None, last: bool) -> None: ...

    def snapshot_kept(self, meta: SnapshotMeta, digest: str) -> None:
        """This snapshot, made here or received, is durable."""

    def disk_failed(self, reason: str) -> None:
        """The disk does nothing more: the server must stop."""

    def power_cut(self) -> None:
        """The machine stopped in the middle of an operation of its disk."""


class SimDisk(Disk):
    """The disk port of a server, and the data that survive its crash. `held` is the first content."""

    def __init__(self, timeline: Timeline, model: DiskModel, rng: Random, held: Restored, owner: Owner) -> None:
        self.model = model
        self.slowness = 1.0  # everything takes so many times as long
        self.felt: Counter[str] = Counter()  # how many operations were slow, and how many were stalled
        self._timeline = timeline
        self.rng = rng
        self._owner = owner
        self.store: Store
        if model.form == BYTES:
            self.store = ByteStore(owner.name, held, rng, self._kept)
        else:
            self.store = RecordStore(held, rng, self._kept)
        self._syncing: list[Write] = []
        self._queued: list[Write] = []
        self._saving: tuple[SnapshotMeta, Iterator[bytes]] | None = None
        self._last_seq = 0  # the last submitted write
        self._incarnation = 0
        self._failed = False
        self._stalled_until = 0.0
        self._waiting: list[End] = []  # operations that would have ended if the disk did not stall

    def restored(self) -> Restored:
        """The content that a server reads if it starts now. Raises StorageError if no server must start from it."""
        return self.store.look()

    def start(self) -> Restored:
        """Start a server. Raises StorageError if it must not start, and PowerCut."""
        return self.store.start()

    def replace_members(self, members: Config) -> None:
        """Give the server, which is down, a peers.json. Raises ValueError for a disk of bytes."""
        if not isinstance(self.store, RecordStore):
            raise ValueError("the members can be replaced on disks of records only")
        self.store.replace_members(members)

    def refuse(self, reason: str) -> StorageError:
        """Let every later start fail for `reason`. Returns the error of these starts."""
        return self.store.refuse(reason)

    # the port

    def submit(self, write: Write) -> None:
        self._last_seq = write.seq
        self._queued.append(write)
        if not self._syncing:
            self._start_sync()

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        self._saving = (meta, state)
        self._later(self.model.save_min_s, self.model.save_max_s, self._end_save)

    def read_chunk(self, wanted: ChunkWanted, max_bytes: int) -> None:
        self._later(self.model.sync_min_s, self.model.sync_max_s, lambda: self._end_read(wanted, max_bytes))

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        return self.store.load(meta)

    def compact(self, index: int) -> None:
        self._does(lambda: self.store.compact(index, self._last_seq))

    # faults

    def stall(self, for_s: float) -> None:
        """Let no operation end for `for_s` seconds, which may be infinite."""
        end = self._timeline.now + for_s
        self._stalled_until = max(self._stalled_until, end)
        if end < inf:
            self._timeline.at(end, self._end_stall, None)

    def release(self) -> None:
        """End the stall: operations that should have ended meanwhile end now."""
        self._stalled_until = 0.0
        waiting, self._waiting = self._waiting, []
        for end in waiting:
            self._timeline.at(self._timeline.now, self._end, (self._incarnation, end))

    # the end of a life: each returns the seq of the last write that survives (0: none since it started)

    def crash(self) -> int:
        """The machine goes down."""
        return self._forget(self.store.crash)

    def kill(self) -> int:
        """The process ends because its disk failed; the machine goes on."""
        return self._forget(self.store.kill)

    def flush(self) -> int:
        """The server was stopped in good order: all its writes survive."""
        return self._forget(self.store.flush)

    def _forget(self, end: Callable[[UnderWay], int]) -> int:
        last = end(UnderWay(self._syncing, self._queued, self._saving))
        self._syncing = []
        self._queued = []
        self._saving = None
        self._last_seq = 0
        self._incarnation += 1  # operations of the old life must not end in the next one
        self._failed = False
        self._waiting.clear()
        return last

    # syncs, saves, reads and stalls come to their ends

    def _start_sync(self) -> None:
        self._syncing, self._queued = self._queued, []
        self._later(self.model.sync_min_s, self.model.sync_max_s, self._end_sync)

    def _end_sync(self) -> None:
        if not self._does(lambda: self.store.append(self._syncing)):
            return
        seq = self._syncing[-1].seq
        self._syncing = []
        if self._queued:
            self._start_sync()
        self._owner.synced(seq)

    def _end_save(self) -> None:
        assert self._saving is not None
        meta, state = self._saving
        saved: SnapshotMeta | None = meta

        def save() -> None:
            nonlocal saved
            try:
                # The state is read only now: entries that were applied meanwhile must not be in it.
                self.store.save(meta, b"".join(state))
            except NoSpace:
                saved = None

        if self._does(save):
            self._saving = None
            self._owner.snapshot_saved(saved)

    def _end_read(self, wanted: ChunkWanted, max_bytes: int) -> None:
        try:
            data, last = self.store.read(wanted.index, wanted.offset, max_bytes)
        except StorageError as error:
            self._fail(str(error))
        else:
            self._owner.chunk_read(wanted, data, last)

    def _end_stall(self, _: None) -> None:
        if self._timeline.now >= self._stalled_until:
            self.release()

    def _kept(self, meta: SnapshotMeta, state: bytes) -> None:
        self._owner.snapshot_kept(meta, blake2b(state, digest_size=16).hexdigest())

    # time and failure

    def _later(self, min_s: float, max_s: float, end: End) -> None:
        duration_s = min_s + (max_s - min_s) * self.rng.random()
        if self.slowness != 1.0:
            duration_s *= self.slowness
            self.felt["slow"] += 1
        self._timeline.at(self._timeline.now + duration_s, self._end, (self._incarnation, end))

    def _end(self, job: tuple[int, End]) -> None:
        incarnation, end = job
        if incarnation != self._incarnation or self._failed:
            return
        if self._timeline.now < self._stalled_until:
            self._waiting.append(end)
            self.felt["stall"] += 1
        else:
            end()

    def _does(self, work: Callable[[], None]) -> bool:
        """Run an operation of the store. Returns whether it succeeded; if not, the server is told before any other
        event.
        """
        try:
            work()
        except PowerCut:
            self._failed = True
            self._timeline.due.append(partial(self._report, self._incarnation, self._owner.power_cut))
        except StorageError as error:
            self._fail(str(error))
        return not self._failed

    def _fail(self, reason: str) -> None:
        self._failed = True
        self._timeline.due.append(partial(self._report, self._incarnation, partial(self._owner.disk_failed, reason)))

    def _report(self, incarnation: int, tell: Callable[[], None]) -> None:
        if incarnation == self._incarnation:
            tell()
