"""A node's interfaces to the outside world: disk, network, clock, and observer.

These ports are the only difference between live and simulated servers. Compiled code calls a port's methods directly
only if the port's class explicitly inherits from the protocol.
"""

from collections.abc import Iterator, Mapping
from typing import Protocol

from raftsim.raft.log import SnapshotMeta
from raftsim.raft.output import ChunkRequest, Write
from raftsim.server.peer_messages import PeerMessage


class Disk(Protocol):
    def submit(self, write: Write) -> None:
        """Make `write` durable after all earlier writes, then call `Node.synced(write.seq)`.

        A single `synced` call may confirm several writes. After a failure, the disk stops the server instead of calling
        `synced`. If the write has a `chunk`, the chunk becomes durable after the rest of the write.
        """

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        """Save a snapshot of the state machine without blocking writes, then call `Node.snapshot_saved(meta)`.

        `state` may be iterated on another thread. The node saves only one snapshot at a time.
        """

    def read_chunk(self, wanted: ChunkRequest, max_bytes: int) -> None:
        """Read a snapshot chunk for a follower, then call `Node.chunk_read(wanted, chunk)`.

        `chunk` has at most `max_bytes` of the state, or is None if the snapshot has been deleted.
        """

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        """Return the state stored in the durable snapshot `meta`."""

    def probe(self) -> None:
        """Write and sync a scratch file next to the log, then call `Node.disk_probed(error)`, with "" on success.

        This neither delays writes nor stops the server. The node runs only one probe at a time.
        """

    def compact(self, index: int) -> None:
        """Release the log up to `index`. Files that contain no later entries may be deleted."""


class Network(Protocol):
    def send(self, message: PeerMessage) -> bool:
        """Send a message to `message.dst` as soon as this turn ends.

        Messages may be lost. A result of False means that the message definitely wasn't sent.
        """

    def set_peers(self, addresses: Mapping[str, str]) -> None:
        """Set the members to stay connected to. `addresses` maps IDs to addresses and excludes this server."""

    def can_overtake(self, peer: str) -> bool:
        """Return whether urgent messages to and from `peer` can overtake queued data (see `is_urgent`)."""

    def silences(self, peer: str) -> bool:
        """Return whether an injected fault is delaying all messages from `peer`.

        In that case, silence doesn't imply that the peer has failed.
        """


class Clock(Protocol):
    def now(self) -> float:
        """Return the monotonic time in seconds. All of this server's timeouts use this clock."""

    def wall_ns(self) -> int:
        """Return nanoseconds since the Unix epoch. This clock may be wrong, so no decision relies on it alone."""

    def wake_at(self, deadline: float) -> None:
        """Call `Node.turn()` at `deadline`, replacing any previous deadline."""

    def schedule_turn(self) -> None:
        """Call `Node.turn()` once, after all inputs that are already queued."""


class Observer(Protocol):
    def __call__(self, kind: str, subject: object) -> None:
        """Receive each of this server's events, in order. The kinds are defined in `raftsim.trace.events`."""
