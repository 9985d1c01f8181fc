"""Simulate a server's disk in virtual time.

The disk performs one sync at a time, while snapshots are saved and read concurrently. As on a live server, writes that
arrive during a sync share the next one (group commit). A store holds the disk's contents and decides how much survives
a crash. It's either a `RecordStore` or a file-based `ByteStore`.

Like a live disk, a simulated disk is fail-stop. After a failure, it reports the reason to its server and does nothing
more until the server restarts.
"""

import errno
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from math import inf
from random import Random
from typing import Final, Literal, Protocol

from raftsim.machine.user_errors import MachineError
from raftsim.raft.config import Config
from raftsim.raft.log import EntryId, HardState, Restored, SnapshotMeta
from raftsim.raft.output import ChunkRequest, StoredChunk, Write
from raftsim.server.ports import Disk
from raftsim.server.storage.errors import NoSpace, StorageError
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.disk_content import InFlightWork, Store
from raftsim.sim.keyed_random import KeyedRandom
from raftsim.sim.record_store import RecordStore
from raftsim.sim.simulated_files import ENDLESS, PowerCut
from raftsim.sim.virtual_time import Timeline

Form = Literal["records", "bytes"]
RECORDS: Final = "records"
BYTES: Final = "bytes"
FORMS: Final[tuple[Form, ...]] = (RECORDS, BYTES)

Completion = Callable[[], None]  # completes an operation


@dataclass(frozen=True, slots=True)
class DiskModel:
    """The speed of a disk. Each operation's duration is drawn uniformly between a minimum and a maximum.

    The `sync_*` bounds apply to syncs and to reading a snapshot chunk. The `save_*` bounds apply to saving a snapshot.
    `form` selects whether the disk keeps in-memory records or runs the real write-ahead log on simulated files.
    """

    sync_min_s: float = 0.0001
    sync_max_s: float = 0.0005
    save_min_s: float = 0.001
    save_max_s: float = 0.01
    form: Form = RECORDS

    def __post_init__(self) -> None:
        for min_s, max_s in ((self.sync_min_s, self.sync_max_s), (self.save_min_s, self.save_max_s)):
            if not 0 <= min_s <= max_s:
                raise ValueError(f"disk latencies must satisfy 0 <= min <= max, got {min_s} and {max_s}")
        if self.form not in FORMS:
            raise ValueError(f"disk form must be one of {', '.join(FORMS)}, got {self.form!r}")


class Owner(Protocol):
    """The server that owns a disk.

    The disk calls these methods when operations complete. The first four match the methods of `Node`.
    """

    name: str

    def synced(self, seq: int) -> None: ...

    def snapshot_saved(self, meta: SnapshotMeta | None) -> None: ...

    def chunk_read(self, request: ChunkRequest, chunk: StoredChunk | None) -> None: ...

    def disk_probed(self, error: str) -> None: ...

    def snapshot_durable(self, meta: SnapshotMeta, state: bytes) -> None:
        """Record that a snapshot is durable, whether it was taken locally or received from the leader."""

    def disk_failed(self, reason: str) -> None:
        """Handle a disk failure. The disk has stopped working, so the server must halt."""

    def power_cut(self) -> None:
        """Handle power loss in the middle of a disk operation."""


class SimDisk(Disk):
    """A server's disk port, along with the data that survives a crash. The disk initially holds `contents`.

    With `draws`, latencies and the effects of a crash don't depend on earlier draws from `rng`.
    """

    def __init__(
        self,
        timeline: Timeline,
        model: DiskModel,
        rng: Random,
        contents: Restored,
        owner: Owner,
        draws: KeyedRandom | None = None,
    ) -> None:
        self.model = model
        self.slowness = 1.0  # multiplies the duration of every operation
        self.effect_counts: Counter[str] = Counter()  # the number of slowed and stalled operations
        self.interrupts_save: Callable[[], bool] | None = None  # returns whether a snapshot's save fails
        self._timeline = timeline
        self.rng = rng
        self._draws = draws
        self._key = f"disk/{owner.name}"
        self._owner = owner
        self.store: Store
        if model.form == BYTES:
            self.store = ByteStore(owner.name, contents, rng, owner.snapshot_durable)
        else:
            self.store = RecordStore(contents, rng, owner.snapshot_durable)
        self._syncing: list[Write] = []
        self._queued: list[Write] = []
        self._saving: tuple[SnapshotMeta, Iterator[bytes]] | None = None
        self._last_seq = 0  # the sequence number of the last submitted write
        self._incarnation = 0
        self._failed = False
        self._stalled_until = 0.0
        self._waiting: list[Completion] = []  # operations that would have completed if not for a stall

    def restored(self) -> Restored:
        """Return what a server would restore if it started now. Raises StorageError if the contents are unusable."""
        return self.store.peek()

    def has_data(self) -> bool:
        """Return whether the disk holds more than a server's initial state. Corrupt data counts."""
        try:
            stored = self.restored()
        except StorageError:
            return True
        return stored.hard.term > 0 or stored.snapshot is not None or len(stored.entries) > 1

    @property
    def write_error(self) -> str:
        """The error that an injected fault would cause in the next write, or "" if there's none."""
        return self.store.files.write_error() if isinstance(self.store, ByteStore) else ""

    @property
    def file_faults(self) -> list[tuple[str, str]]:
        """The injected faults that make file operations fail, as keys and values of a `disk` step."""
        if not isinstance(self.store, ByteStore):
            return []
        files = self.store.files
        if errno.EROFS in files.failing.values():
            faults = [("read_only", "")]
        else:
            faults = [("fail", operation) for operation in files.failing]
        return faults if files.capacity == ENDLESS else [*faults, ("fill", "")]

    @property
    def is_saving(self) -> bool:
        return self._saving is not None

    @property
    def is_stalled(self) -> bool:
        return self._timeline.now < self._stalled_until

    def start(self) -> Restored:
        """Open the disk for a starting server. Raises StorageError if the contents are unusable, or PowerCut."""
        return self.store.start()

    def replace_members(self, members: Config, hard: HardState) -> None:
        """Apply a peers.json file while the server is down."""
        self.store.replace_members(members, hard)

    def refuse(self, reason: str) -> StorageError:
        """Make every future startup fail with `reason`, and return the error that will be raised."""
        return self.store.refuse(reason)

    # The disk port

    def submit(self, write: Write) -> None:
        self._last_seq = write.seq
        self._queued.append(write)
        if not self._syncing:
            self._start_sync()

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        self._saving = (meta, state)
        self._schedule(self.model.save_min_s, self.model.save_max_s, self._end_save)

    def read_chunk(self, wanted: ChunkRequest, max_bytes: int) -> None:
        self._schedule(self.model.sync_min_s, self.model.sync_max_s, lambda: self._end_read(wanted, max_bytes))

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        return self.store.load(meta)

    def probe(self) -> None:
        self._schedule(self.model.sync_min_s, self.model.sync_max_s, self._end_probe)

    def compact(self, index: int) -> None:
        self._attempt(lambda: self.store.compact(index, self._last_seq))

    # Faults

    def stall(self, for_s: float) -> None:
        """Prevent operations from completing for `for_s` seconds, which may be infinite."""
        end = self._timeline.now + for_s
        self._stalled_until = max(self._stalled_until, end)
        if end < inf:
            self._timeline.at(end, self._end_stall, None)

    def release(self) -> None:
        """End the stall, and immediately complete the operations that it delayed."""
        self._stalled_until = 0.0
        waiting, self._waiting = self._waiting, []
        for complete in waiting:
            self._timeline.at(self._timeline.now, self._complete, (self._incarnation, complete))

    # Crashes and shutdown. Each method returns the sequence number of the last surviving write, or 0 if no write since
    # startup survived.

    def crash(self) -> int:
        """Simulate a machine crash."""
        return self._shut_down(self.store.crash)

    def kill(self) -> int:
        """Simulate the process exiting after a disk failure, while the machine stays up."""
        return self._shut_down(self.store.kill)

    def flush(self, commit: EntryId | None = None) -> int:
        """Simulate a graceful shutdown, in which all writes survive and `commit` is stored."""
        return self._shut_down(self.store.flush, commit)

    def _shut_down(self, shut_down: Callable[[InFlightWork], int], commit: EntryId | None = None) -> int:
        if self._draws is not None:
            self.rng.seed(repr(self._draws.at(self._timeline.now, self._key).random()))
        last_seq = shut_down(InFlightWork(self._syncing, self._queued, self._saving, commit))
        self._syncing = []
        self._queued = []
        self._saving = None
        self._last_seq = 0
        self._incarnation += 1  # The old process's operations must not complete after a restart.
        self._failed = False
        self._waiting.clear()
        return last_seq

    # Completion of syncs, saves, reads, and stalls

    def _start_sync(self) -> None:
        self._syncing, self._queued = self._queued, []
        self._schedule(self.model.sync_min_s, self.model.sync_max_s, self._end_sync)

    def _end_sync(self) -> None:
        if not self._attempt(lambda: self.store.append(self._syncing)):
            return
        seq = self._syncing[-1].seq
        self._syncing = []
        if self._queued:
            self._start_sync()
        self._owner.synced(seq)

    def _end_save(self) -> None:
        assert self._saving is not None
        meta, state = self._saving
        saved = None if self.interrupts_save is not None and self.interrupts_save() else meta

        def save() -> None:
            nonlocal saved
            try:
                # Read the state as late as possible. It must not include entries applied since the snapshot was taken.
                self.store.save(meta, b"".join(state))
            except NoSpace, MachineError:
                saved = None

        if saved is None or self._attempt(save):
            self._saving = None
            self._owner.snapshot_saved(saved)

    def _end_read(self, request: ChunkRequest, max_bytes: int) -> None:
        try:
            chunk = self.store.read(request.index, request.offset, max_bytes)
        except StorageError as error:
            self._fail(str(error))
        else:
            self._owner.chunk_read(request, chunk)

    def _end_probe(self) -> None:
        self._owner.disk_probed(self.write_error)

    def _end_stall(self, _: None) -> None:
        if self._timeline.now >= self._stalled_until:
            self.release()

    # Timing and failures

    def _schedule(self, min_s: float, max_s: float, complete: Completion) -> None:
        draw = self.rng.random() if self._draws is None else self._draws.at(self._timeline.now, self._key).random()
        duration_s = min_s + (max_s - min_s) * draw
        if self.slowness != 1.0:
            duration_s *= self.slowness
            self.effect_counts["slow"] += 1
        self._timeline.at(self._timeline.now + duration_s, self._complete, (self._incarnation, complete))

    def _complete(self, job: tuple[int, Completion]) -> None:
        incarnation, complete = job
        if incarnation != self._incarnation or self._failed:
            return
        if self._timeline.now < self._stalled_until:
            self._waiting.append(complete)
            self.effect_counts["stall"] += 1
        else:
            complete()

    def _attempt(self, operation: Callable[[], None]) -> bool:
        """Run a store operation and return whether it succeeded.

        If it fails, the server is notified before any other event is handled.
        """
        try:
            operation()
        except PowerCut:
            self._failed = True
            self._timeline.due.append(partial(self._report, self._incarnation, self._owner.power_cut))
        except StorageError as error:
            self._fail(str(error))
        return not self._failed

    def _fail(self, reason: str) -> None:
        self._failed = True
        self._timeline.due.append(partial(self._report, self._incarnation, partial(self._owner.disk_failed, reason)))

    def _report(self, incarnation: int, notify: Callable[[], None]) -> None:
        if incarnation == self._incarnation:
            notify()
