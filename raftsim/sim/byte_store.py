"""Store a simulated disk's contents as bytes, by running the real write-ahead log and snapshot code on simulated files.

If a crash interrupts a write, the write proceeds until power is lost at a random byte. Each unsynced page is then
independently lost, torn, or preserved. The real recovery code decides which writes survived.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from random import Random
from typing import Final, Literal

from raftsim.machine.user_errors import MachineError
from raftsim.raft.config import Config
from raftsim.raft.log import HardState, Restored, SnapshotMeta
from raftsim.raft.output import StoredChunk, Write
from raftsim.server.storage.data_dir import open_wal
from raftsim.server.storage.errors import StorageError, as_storage_error
from raftsim.server.storage.identity import Identity
from raftsim.server.storage.layout import SNAPSHOTS, WAL
from raftsim.server.storage.log_records import Position
from raftsim.server.storage.log_recovery import DiskContent, read_log
from raftsim.server.storage.quorum_recovery import copy_with_members
from raftsim.server.storage.snapshots import Snapshots
from raftsim.server.storage.wal import Wal, WalSettings
from raftsim.sim.disk_content import InFlightWork, OnDurable, Store
from raftsim.sim.simulated_files import PowerCut, SimFiles

# These sizes are small so that even short runs fill segments, delete segments, and split large writes.
SETTINGS: Final = WalSettings(segment_bytes=2048, frame_bytes=512)
BLOCK_BYTES: Final = 64
CLUSTER: Final = "sim"

Fate = Literal["any", "best", "worst"]


class ByteStore(Store):
    """A store that keeps the write-ahead log and snapshots in simulated files.

    `name` is the path prefix that appears in error messages, and `contents` is what the disk initially holds. Faults
    can be injected through `files`. `fate` controls how much unsynced data survives power loss: a random subset
    ("any"), all of it ("best"), or none of it ("worst").
    """

    def __init__(self, name: str, contents: Restored, rng: Random, on_durable: OnDurable) -> None:
        self.files = SimFiles()
        self.fate: Fate = "any"
        self._raft = self.files.directory(f"{name}/raft")
        self._wal_files = self.files.directory(f"{name}/raft/{WAL}")
        self._snapshot_files = self.files.directory(f"{name}/raft/{SNAPSHOTS}")
        self._identity = Identity(CLUSTER, name, contents.incarnation)
        self._rng = rng
        self._on_durable = on_durable
        self._reported: SnapshotMeta | None = None  # the newest snapshot reported as durable
        self._durable_seq = 0
        self._position = Position()  # the log position after write `_durable_seq`
        self._wal = self._open()
        if contents.entries:
            self._wal.append([Write(0, contents.hard, 1, contents.entries)])
        self._wal.close()

    def peek(self) -> Restored:
        restored = self._read_contents().restored
        restored.incarnation = self._identity.incarnation
        return restored

    def start(self) -> Restored:
        self._wal = self._open()
        restored = self._wal.restored
        self._wal.restored = Restored()
        self._durable_seq = 0
        self._position = self._wal.position
        self._reported = restored.snapshot
        return restored

    def append(self, writes: Sequence[Write]) -> None:
        self._wal.append(writes)
        self._durable_seq = writes[-1].seq
        self._position = self._wal.position
        for write in writes:
            if write.chunk is not None and write.chunk.last:
                self._report_durable(write.chunk.meta)

    def save(self, meta: SnapshotMeta, state: bytes) -> None:
        with as_storage_error(self._snapshot_files.path):
            self._wal.snapshots.save(meta, [state])
        self._report_durable(meta)

    def read(self, index: int, offset: int, max_bytes: int) -> StoredChunk | None:
        with as_storage_error(self._snapshot_files.path):
            return self._wal.snapshots.read_chunk(index, offset, max_bytes)

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        with as_storage_error(self._snapshot_files.path):
            yield from self._wal.snapshots.load(meta)

    def compact(self, index: int, last_seq: int) -> None:
        del last_seq  # Only whole segments are deleted, and never the active one.
        with as_storage_error(self._wal.path):
            self._wal.compact(index)

    def refuse(self, reason: str) -> StorageError:
        return self._wal.refuse(reason)

    def replace_members(self, members: Config, hard: HardState) -> None:
        """Apply a peers.json file in one step, which no disk fault affects. The agent tier can interrupt a recovery."""
        draft = SimFiles()
        snapshots, wal = draft.directory(SNAPSHOTS), draft.directory(WAL)
        copy_with_members(replace(self.peek(), hard=hard), members, self._snapshot_files, snapshots, wal, SETTINGS)
        self._snapshot_files.take_files_of(snapshots)
        self._wal_files.take_files_of(wal)

    def snapshot_indexes(self) -> list[int]:
        return [meta.index for meta, _ in self._wal.snapshots.list_with_sizes()]

    @property
    def torn(self) -> bool:
        """Whether the last startup found a torn write."""
        return self._wal.torn

    # Crashes and shutdown

    def crash(self, in_flight: InFlightWork) -> int:
        self._run_until_power_loss(in_flight)
        if self.fate == "best":
            self.files.keep_all()
        elif self.fate == "worst":
            self.files.lose_unsynced()
        elif self._rng.random() < 0.7:
            self.files.crash(self._rng)
        else:
            self.files.restarted()  # Only the process crashed, not the machine.
        return self._last_surviving_seq(in_flight.syncing)

    def kill(self, in_flight: InFlightWork) -> int:
        self.files.restarted()
        return self._last_surviving_seq(in_flight.syncing)

    def flush(self, in_flight: InFlightWork) -> int:
        try:
            if writes := [*in_flight.syncing, *in_flight.queued]:
                self.append(writes)
            if in_flight.commit is not None:
                with suppress(StorageError):
                    self._wal.store_commit(in_flight.commit)
            self._wal.close()
        except StorageError, PowerCut:
            return self.crash(in_flight)
        return self._durable_seq

    def _run_until_power_loss(self, in_flight: InFlightWork) -> None:
        """Perform a random portion of the in-flight work, possibly all of it, before power is lost."""
        if self.files.power == 0:
            return  # Power was already lost in the middle of an operation.
        if in_flight.saving is not None:
            meta, state = in_flight.saving
            with suppress(PowerCut, StorageError, OSError, MachineError):
                data = b"".join(state)
                self.files.power = self._rng.randrange(2 * len(data) + 200)
                self._wal.snapshots.save(meta, [data])
        if in_flight.syncing:
            size = sum(100 + sum(entry.size for entry in write.entries) for write in in_flight.syncing)
            self.files.power = self._rng.randrange(2 * size)
            with suppress(PowerCut, StorageError):
                self._wal.append(in_flight.syncing)

    def _last_surviving_seq(self, syncing: list[Write]) -> int:
        """Return the sequence number of the last write that the next startup will recover."""
        try:
            content = self._read_contents()
        except StorageError, OSError:
            return self._durable_seq  # The server won't be able to start.
        snapshot = content.restored.snapshot
        if snapshot is not None and (self._reported is None or self._reported.index < snapshot.index):
            self._report_durable(snapshot)
        if content.position == self._position:
            return self._durable_seq
        position = self._position.copy()
        for write in syncing:
            position.advance(write)
            if write.chunk is not None and write.chunk.last:
                position.offer(write.chunk.meta)
            if position == content.position:
                return write.seq
        return self._durable_seq  # The disk lost writes that it had reported as durable.

    # File access

    def _open(self) -> Wal:
        with as_storage_error(self._raft.path):
            return open_wal(self._raft, self._wal_files, self._snapshot_files, self._identity, SETTINGS, BLOCK_BYTES)

    def _read_contents(self) -> DiskContent:
        return read_log(self._wal_files, Snapshots(self._snapshot_files, BLOCK_BYTES), SETTINGS.segment_bytes)

    def _report_durable(self, meta: SnapshotMeta) -> None:
        with suppress(FileNotFoundError):  # Newer snapshots may have replaced it during the transfer.
            state = b"".join(self._wal.snapshots.load(meta))
            self._reported = meta
            self._on_durable(meta, state)
