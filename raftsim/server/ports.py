"""A node's ports to the outside: disk, network, clock, and observer. Live and simulated servers differ only in these.

Compiled code calls the methods of a port directly only if its class names the protocol as its base class.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Protocol

from raftsim.raft.log import SnapshotMeta
from raftsim.raft.output import ChunkWanted, Write
from raftsim.server.peer_messages import PeerMessage


class Disk(Protocol):
    def submit(self, write: Write) -> None:
        """Make `write` durable, after all earlier ones; then call `Node.synced(write.seq)`.

        One call of `synced` may confirm several writes. After a failure there is no call: the disk stops the server.
        `write.chunk`, if there is one, becomes durable after the rest of the write.
        """

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        """Save a snapshot of this server's machine without blocking writes; then call `Node.snapshot_saved(meta)`.

        `state` may be iterated on another thread. The node saves one snapshot at a time.
        """

    def read_chunk(self, wanted: ChunkWanted, max_bytes: int) -> None:
        """Read a part of a snapshot for a follower; then call `Node.chunk_read(wanted, data, last)`.

        data: at most `max_bytes` of the state, None if that snapshot has been deleted.
        """

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        """The state in the snapshot `meta`, which is durable."""

    def compact(self, index: int) -> None:
        """The log up to `index` is no longer needed. Files without later entries may be deleted."""


class Network(Protocol):
    def send(self, message: PeerMessage) -> bool:
        """Send to `message.dst`, as soon as this turn ends. Messages may be lost. False: certainly not sent."""

    def set_peers(self, addresses: Mapping[str, str]) -> None:
        """The members to keep links to: id -> address, without this server itself."""

    def silences(self, peer: str) -> bool:
        """Whether an injected fault holds back everything from this peer, so that its silence tells nothing of it."""


class Clock(Protocol):
    def now(self) -> float:
        """Seconds of a clock that never goes back; the one clock of this server's timeouts."""

    def wall_ns(self) -> int:
        """Nanoseconds since 1970. It may be wrong, so no decision depends on it alone."""

    def wake_at(self, deadline: float) -> None:
        """Call `Node.turn()` at `deadline`; replaces the deadline given before."""

    def schedule_turn(self) -> None:
        """Call `Node.turn()` once, after all inputs that are already waiting."""


class Observer(Protocol):
    def __call__(self, kind: str, subject: object) -> None:
        """Called for every event of this server, in order. `kind` is one of `raftsim.trace.events`."""
