"""Emits the events that an agent can't: which snapshots are durable, and which unconfirmed writes survived a crash."""

from collections import deque
from collections.abc import Callable
from dataclasses import replace
from hashlib import blake2b
from pathlib import Path

from raftsim.raft.output import Write
from raftsim.server.storage.file_system import FileSystem
from raftsim.server.storage.identity import read_identity
from raftsim.server.storage.layout import SNAPSHOTS, WAL
from raftsim.server.storage.log_records import Position
from raftsim.server.storage.log_recovery import read_log
from raftsim.server.storage.snapshots import Snapshots
from raftsim.trace.events import CRASH, SNAPSHOT, SNAPSHOT_STATE


class DurableState:
    """Follows the disk of one server process. Create it when the server starts, before its first write."""

    def __init__(self, files: FileSystem, server_dir: Path, emit: Callable[[str, object], None]) -> None:
        raft = server_dir / "raft"
        identity = read_identity(files.directory(raft, make=False))
        assert identity is not None
        self.identity = replace(identity, started=())  # The other fields never change while a server runs.
        self.synced_seq = 0
        self._emit = emit
        self._snapshot_directory = files.directory(raft / SNAPSHOTS, make=False)
        self._snapshot_files = self._snapshot_directory.names()
        snapshots = Snapshots(self._snapshot_directory)
        self._snapshot_index = 0 if snapshots.newest is None else snapshots.newest.index
        self._position = read_log(files.directory(raft / WAL, make=False), snapshots, segment_bytes=0).position
        self._unconfirmed: deque[Write] = deque()

    def on_write(self, write: Write) -> None:
        self._unconfirmed.append(write)

    def on_synced(self, seq: int) -> None:
        self.synced_seq = seq
        while self._unconfirmed and self._unconfirmed[0].seq <= seq:
            _advance(self._position, self._unconfirmed.popleft())

    def report_new_snapshot(self) -> None:
        names = self._snapshot_directory.names()
        if names == self._snapshot_files:
            return
        self._snapshot_files = names
        snapshots = Snapshots(self._snapshot_directory)
        meta = snapshots.newest
        if meta is not None and meta.index > self._snapshot_index:
            self._snapshot_index = meta.index
            state = b"".join(snapshots.load(meta))
            self._emit(SNAPSHOT_STATE, state)
            self._emit(SNAPSHOT, (meta, blake2b(state, digest_size=16).hexdigest()))

    def report_survivors(self, successor: DurableState) -> None:
        """Repeat the crash event if the next process with this identity found more than the confirmed writes.

        This can't be known when the process exits, because a later power loss can still destroy unsynced data.
        """
        self._emit = successor._emit  # The disk may have moved to another host.
        self.report_new_snapshot()
        if self._position == successor._position:
            return
        for write in self._unconfirmed:
            _advance(self._position, write)
            if self._position == successor._position:
                self._emit(CRASH, write.seq)
                return


def _advance(position: Position, write: Write) -> None:
    position.advance(write)
    if write.chunk is not None and write.chunk.last:
        position.offer(write.chunk.meta)
