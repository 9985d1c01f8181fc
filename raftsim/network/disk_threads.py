"""The disk port, which runs disk I/O in threads so that a slow disk never blocks the event loop.

There are three threads. The first writes the log using group commit, so all writes that arrive during a sync share the
next sync. The second saves this server's snapshots. The third reads snapshots for followers and deletes old segments.
As a result, snapshot work never delays a sync, and a long save never delays a follower. A fourth thread starts
with the first probe, so that probing a slow disk doesn't delay the log.

Errors are fail-stop: the server halts, because the disk's contents are unknown (B36). But a snapshot is skipped if
there's no space for it. Otherwise, servers with identical disks would all halt at the same entry. The peers' protocols
aren't essential either, so storing them is retried.
"""

import asyncio
import logging
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import Final, Protocol

from raftsim.machine.user_errors import MachineError
from raftsim.network.worker_thread import JobQueue, NewWorker, Worker
from raftsim.raft.log import SnapshotMeta
from raftsim.raft.output import ChunkRequest, StoredChunk, Write
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.errors import NoSpace

SNAPSHOT_THREAD: Final = "snapshot"
_PROBE_STOP_S: Final = 0.2

logger: Final = logging.getLogger("raftsim.server")


class Completions(Protocol):
    """The node methods that are called when disk operations complete."""

    def synced(self, seq: int) -> None: ...
    def snapshot_saved(self, meta: SnapshotMeta | None) -> None: ...
    def chunk_read(self, request: ChunkRequest, chunk: StoredChunk | None) -> None: ...
    def disk_probed(self, error: str) -> None: ...


class _Stopped(Exception):
    """Aborts a snapshot save when the server stops."""


class DiskThreads:
    """Implements `server.ports.Disk`.

    Completions are reported to `node` and thread failures to `on_failure`, both on the event loop.
    """

    def __init__(
        self, data: DataDir, node: Completions, on_failure: Callable[[str], None], new_worker: NewWorker = Worker
    ) -> None:
        self.peer_protocols = data.read_peer_protocols()
        self._data = data
        self._node = node
        self._loop = asyncio.get_running_loop()
        self._stopping = False
        self._writer = new_worker("disk", self._write, on_failure)
        self._saver = new_worker(SNAPSHOT_THREAD, _do_each, on_failure)
        self._reader = new_worker("chunk", _do_each, on_failure)
        self._new_prober = partial(new_worker, "probe", _do_each, on_failure)
        self._prober: JobQueue[Callable[[], None]] | None = None

    def start(self) -> None:
        """Start the threads."""
        for worker in (self._writer, self._saver, self._reader):
            worker.start()

    async def stop(self) -> None:
        """Finish all submitted work and stop the threads. A snapshot save that's in progress is abandoned."""
        self._stopping = True
        for worker in (self._writer, self._saver, self._reader):
            await worker.stop()
        if self._prober is not None:
            with suppress(TimeoutError):  # A probe's result no longer matters, so a slow one mustn't delay the exit.
                await asyncio.wait_for(self._prober.stop(), _PROBE_STOP_S)

    def store_peer_protocols(self, protocols: dict[str, int]) -> None:
        """Store the peers' protocols in the background, if they've changed."""
        if protocols != self.peer_protocols:
            self.peer_protocols = protocols
            self._saver.put(lambda: self._store_peer_protocols(protocols))

    # The Disk interface

    def submit(self, write: Write) -> None:
        self._writer.put(write)

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        self._saver.put(lambda: self._save(meta, state))

    def read_chunk(self, request: ChunkRequest, max_bytes: int) -> None:
        self._reader.put(lambda: self._read(request, max_bytes))

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        yield from self._data.load_snapshot(meta)

    def probe(self) -> None:
        if self._prober is None:
            self._prober = self._new_prober()
            self._prober.start()
        self._prober.put(self._probe)

    def compact(self, index: int) -> None:
        self._reader.put(lambda: self._data.compact(index))

    # Methods that run in the worker threads

    def _write(self, writes: list[Write]) -> None:
        self._data.append(writes)
        self._loop.call_soon_threadsafe(self._node.synced, writes[-1].seq)

    def _save(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        saved: SnapshotMeta | None = meta
        try:
            self._data.save_snapshot(meta, self._until_stopped(state))
        except _Stopped:
            return
        except MachineError:  # This is already logged, and the state is unchanged.
            saved = None
        except NoSpace as error:  # The server can keep running, because the log's files are preallocated.
            saved = None
            logger.error("no space for a snapshot, so the log will keep growing: %s", error)
        self._loop.call_soon_threadsafe(self._node.snapshot_saved, saved)

    def _probe(self) -> None:
        error = self._data.probe()
        if not self._stopping:
            self._loop.call_soon_threadsafe(self._node.disk_probed, error)

    def _store_peer_protocols(self, protocols: dict[str, int]) -> None:
        if not self._data.store_peer_protocols(protocols):
            self.peer_protocols = {}  # The next call tries again.

    def _until_stopped(self, state: Iterator[bytes]) -> Iterator[bytes]:
        for part in state:
            if self._stopping:
                raise _Stopped
            yield part

    def _read(self, request: ChunkRequest, max_bytes: int) -> None:
        chunk = self._data.read_chunk(request.index, request.offset, max_bytes)
        self._loop.call_soon_threadsafe(self._node.chunk_read, request, chunk)


def _do_each(jobs: list[Callable[[], None]]) -> None:
    for job in jobs:
        job()
