"""The interface between a simulated disk and its content. `RecordStore` and `ByteStore` implement it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from raftsim.raft.log import Restored, SnapshotMeta
from raftsim.raft.output import Write
from raftsim.server.storage.errors import StorageError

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
