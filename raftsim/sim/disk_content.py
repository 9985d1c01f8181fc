"""Define the interface between a simulated disk and its contents. `RecordStore` and `ByteStore` implement it."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Protocol

from raftsim.raft.config import Config
from raftsim.raft.log import EntryId, HardState, Restored, SnapshotMeta
from raftsim.raft.output import StoredChunk, Write
from raftsim.server.storage.errors import StorageError

OnDurable = Callable[[SnapshotMeta, bytes], None]  # called with a snapshot and its state once they're durable


@dataclass(slots=True)
class InFlightWork:
    """The work that a disk hasn't finished when its server goes down.

    This consists of the writes in the current sync, the writes queued for the next sync, and any snapshot being saved.
    A graceful shutdown may also have a `commit` to store for the next start.
    """

    syncing: list[Write] = field(default_factory=list)
    queued: list[Write] = field(default_factory=list)
    saving: tuple[SnapshotMeta, Iterator[bytes]] | None = None
    commit: EntryId | None = None


class Store(Protocol):
    """The contents of a simulated disk. Every method returns immediately, and `SimDisk` adds the latency.

    Any method that accesses a file may raise StorageError, OSError, or PowerCut. `crash`, `kill`, and `flush` return
    the sequence number of the last surviving write, or 0 if no write since startup survived.
    """

    def peek(self) -> Restored:
        """Return what a server would restore if it started now, without modifying anything."""

    def start(self) -> Restored:
        """Open the store for a starting server, and return the restored contents."""

    def append(self, writes: Sequence[Write]) -> None:
        """Make `writes` durable, in order."""

    def save(self, meta: SnapshotMeta, state: bytes) -> None:
        """Save a snapshot that the server took itself."""

    def read(self, index: int, offset: int, max_bytes: int) -> StoredChunk | None:
        """Read a chunk of the snapshot at `index`, starting at `offset`.

        Returns None if the snapshot is no longer stored.
        """

    def load(self, meta: SnapshotMeta) -> Iterator[bytes]:
        """Return the state stored in the snapshot `meta`."""

    def compact(self, index: int, last_seq: int) -> None:
        """Discard the log up to `index`. `last_seq` identifies the last write submitted before this call."""

    def refuse(self, reason: str) -> StorageError:
        """Make every future startup fail with `reason`, and return the error that will be raised."""

    def replace_members(self, members: Config, hard: HardState) -> None:
        """Replace the hard state, and the members in every stored configuration, while the server is down."""

    def crash(self, in_flight: InFlightWork) -> int:
        """Simulate a machine crash that interrupts the in-flight work."""

    def kill(self, in_flight: InFlightWork) -> int:
        """Simulate the process exiting after a disk failure, while the machine stays up."""

    def flush(self, in_flight: InFlightWork) -> int:
        """Simulate a graceful shutdown, in which all writes become durable."""
