"""The disk port: threads for disk I/O, so that a slow disk never blocks the event loop.

The first thread writes the log, with group commit: all writes that arrive during a sync share the next one. The second
saves this server's snapshots. The third reads snapshots for followers and removes old segments. So neither of these
delays a sync, and a long save does not delay a follower. Fail-stop: after an error the server ends, because the content
of the disk is unknown (B36). Only a snapshot for which there is no space is given up: servers with equal disks would
all end at the same entry.
"""

from __future__ import annotations

import asyncio
import gc
import logging
from collections.abc import Callable, Iterator
from typing import Final, Protocol

from raftsim.network.worker_thread import Worker
from raftsim.raft.log import SnapshotMeta
from raftsim.raft.output import ChunkWanted, Write
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.errors import NoSpace
from raftsim.server.storage.gc_pause import collector_paused

logger: Final = logging.getLogger("raftsim.server")


class Completions(Protocol):
    """The methods of a node that report completed disk operations."""

    def synced(self, seq: int) -> None: ...
    def snapshot_saved(self, meta: SnapshotMeta | None) -> None: ...
    def chunk_read(self, wanted: ChunkWanted, data: bytes | None, last: bool) -> None: ...


class _Stopped(Exception):
    """Ends the saving of a snapshot when the server stops."""


class DiskThreads:
    """Implements `server.ports.Disk`. Reports to `node`, and each failed thread to `on_failure`, in the event loop."""

    def __init__(self, data: DataDir, node: Completions, on_failure: Callable[[str], None]) -> None:
        self._data = data
        self._node = node
        self._loop = asyncio.get_running_loop()
        self._stopping = False
        self._writer = Worker[Write]("disk", self._write, on_failure)
        self._saver = Worker[Callable[[], None]]("snapshot", _do_each, on_failure)
        self._reader = Worker[Callable[[], None]]("chunk", _do_each, on_failure)

    def start(self) -> None:
        """Start the threads."""
        for worker in (self._writer, self._saver, self._reader):
            worker.start()

    async def stop(self) -> None:
        """Finish the submitted work, except a snapshot that is being saved, and end the threads."""
        self._stopping = True
        for worker in (self._writer, self._saver, self._reader):
            await worker.stop()

    # implementation of the port

    def submit(self, write: Write) -> None:
        self._writer.put(write)

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        self._saver.put(lambda: self._save(meta, state))

    def read_chunk(self, wanted: ChunkWanted, max_bytes: int) -> None:
        self._reader.put(lambda: self._read(wanted, max_bytes))

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        with collector_paused():  # until the machine has read all of it, or stops reading
            yield from self._data.load_snapshot(meta)
            gc.freeze()  # the machine keeps these objects, so the collector need not scan them

    def compact(self, index: int) -> None:
        self._reader.put(lambda: self._data.compact(index))

    # functions that run in the threads

    def _write(self, writes: list[Write]) -> None:
        self._data.append(writes)
        self._loop.call_soon_threadsafe(self._node.synced, writes[-1].seq)

    def _save(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        saved: SnapshotMeta | None = meta
        try:
            self._data.save_snapshot(meta, self._until_stopped(state))
        except _Stopped:
            return
        except NoSpace as error:  # the log has room in the files that it made in advance
            saved = None
            logger.error("no space for a snapshot, so the log keeps growing: %s", error)
        self._loop.call_soon_threadsafe(self._node.snapshot_saved, saved)

    def _until_stopped(self, state: Iterator[bytes]) -> Iterator[bytes]:
        for part in state:
            if self._stopping:
                raise _Stopped
            yield part

    def _read(self, wanted: ChunkWanted, max_bytes: int) -> None:
        data, last = self._data.read_chunk(wanted.index, wanted.offset, max_bytes) or (None, False)
        self._loop.call_soon_threadsafe(self._node.chunk_read, wanted, data, last)


def _do_each(jobs: list[Callable[[], None]]) -> None:
    for job in jobs:
        job()
