"""The output of a turn: everything that the driver (the Node class) must do on Raft's behalf.

The driver must:

- Write each `write` to disk in `seq` order, and call `Raft.persisted` once it's durable.
- Send the messages in `send` immediately, and the messages in `send_after_sync` once write `sync_seq` is durable.
- Restore the snapshot in `restore`, and then apply the entries in `apply`, in order.
- Read each of the `chunks` from its snapshots, and pass the bytes to `Raft.chunk`.
- Call `Raft.tick` at `Raft.deadline`.
"""

from dataclasses import dataclass, field

from raftsim.raft.config import Config
from raftsim.raft.log import Entry, HardState, SnapshotMeta
from raftsim.raft.messages import Message


@dataclass(slots=True)
class Output:
    """The output of one turn. See the module docstring for how to handle it."""

    write: Write | None
    send: list[Message]
    send_after_sync: list[Message]
    sync_seq: int
    restore: SnapshotMeta | None  # restore the state machine from this snapshot before applying entries
    apply: tuple[int, int] | None  # the range of indexes (lo, hi] to apply, in order
    chunks: list[ChunkRequest]
    reads: list[tuple[int, int]]  # (read ID, index): serve the read once applied >= index
    events: list[Event]


@dataclass(slots=True)
class Chunk:
    """Part of a snapshot received from the leader.

    After the `last` chunk, the snapshot is complete and becomes the server's latest snapshot.
    """

    meta: SnapshotMeta
    offset: int
    data: bytes
    last: bool


@dataclass(slots=True)
class ChunkRequest:
    """A request to read up to `max_bytes` at `offset` of the snapshot at `index`, and pass them to `Raft.chunk`."""

    follower: str
    index: int
    offset: int
    max_bytes: int


@dataclass(slots=True)
class StoredChunk:
    """The answer to a ChunkRequest. `snapshot_size` and `digest` describe the snapshot's entire state."""

    data: bytes
    snapshot_size: int
    digest: bytes


@dataclass(slots=True)
class Write:
    """A single atomic disk record. `entries` replace the log from `first_index` onward."""

    seq: int
    hard: HardState | None  # None if unchanged
    first_index: int = 0  # the index of entries[0], or 0 if there are no entries
    entries: list[Entry] = field(default_factory=list)
    chunk: Chunk | None = None


@dataclass(slots=True)
class RoleChanged:
    """This server now has `role` in `term`, and its leader is `leader`."""

    role: str
    term: int
    leader: str | None


@dataclass(slots=True)
class ConfigChanged:
    """This server now uses `config`, the configuration at `index`.

    Either the configuration is new, or a later configuration was removed from the log.
    """

    index: int
    config: Config


@dataclass(slots=True)
class Committed:
    """The commit index advanced to `index` while this server had `role` in `term`."""

    index: int
    role: str
    term: int


@dataclass(slots=True)
class DiskLost:
    """This server learned from `witness` that its disk was wiped. It has no vote until it catches up (B44)."""

    witness: str


@dataclass(slots=True)
class RolledBack:
    """This leader has reappended the last committed configuration at `rollback_index`.

    The configuration at `change_index` had no quorum without `missing_voters`.
    """

    change_index: int
    rollback_index: int
    missing_voters: tuple[str, ...]


Event = RoleChanged | ConfigChanged | Committed | DiskLost | RolledBack
