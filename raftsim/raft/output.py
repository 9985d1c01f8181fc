"""The output of a turn: everything that the driver (class Node) has to do for Raft.

The driver writes each `write` to the disk, in order of `seq`, and calls `Raft.persisted` when it is durable. It sends
the messages in `send` at once, and those in `send_after_sync` when the write numbered `sync_seq` is durable. It
restores the snapshot in `restore`, then applies the entries in `apply`, in order. It reads each of `chunks` from its
snapshots and passes the bytes to `Raft.chunk`. It calls `Raft.tick` at `Raft.deadline`.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from raftsim.raft.config import Config
from raftsim.raft.log import Entry, HardState, SnapshotMeta
from raftsim.raft.messages import Message


@dataclass(slots=True)
class Output:
    """The output of one turn. The module docstring says how to handle it."""

    write: Write | None
    send: list[Message]
    send_after_sync: list[Message]
    sync_seq: int
    restore: SnapshotMeta | None  # restore the state machine from it before applying entries
    apply: tuple[int, int] | None  # (lo, hi]: indexes to apply, in order
    chunks: list[ChunkWanted]
    reads: list[tuple[int, int]]  # (read id, index): answer once applied >= index
    events: list[Event]


@dataclass(slots=True)
class Chunk:
    """Bytes of a snapshot that a leader sends. After the `last` ones it is complete and becomes the newest snapshot."""

    meta: SnapshotMeta
    offset: int
    data: bytes
    last: bool


@dataclass(slots=True)
class ChunkWanted:
    """A request to read the snapshot at `index` from `offset` on and to pass the bytes to `Raft.chunk`."""

    follower: str
    index: int
    offset: int


@dataclass(slots=True)
class Write:
    """One atomic record for the disk. `entries` replace the log from `first_index` on."""

    seq: int
    hard: HardState | None  # None: unchanged
    first_index: int = 0  # index of entries[0]; 0 without entries
    entries: list[Entry] = field(default_factory=list)
    chunk: Chunk | None = None


@dataclass(slots=True)
class RoleChanged:
    """This server is now `role` in `term`, and follows `leader`."""

    role: str
    term: int
    leader: str | None


@dataclass(slots=True)
class ConfigChanged:
    """This server now uses `config`, the configuration at `index`: it is new, or the one after it was removed."""

    index: int
    config: Config


@dataclass(slots=True)
class Committed:
    """The commit index rose to `index` while this server was `role` in `term`."""

    index: int
    role: str
    term: int


@dataclass(slots=True)
class DiskLost:
    """This server's disk was wiped, as `witness` told it: it has no vote until it has caught up (B44)."""

    witness: str


@dataclass(slots=True)
class RolledBack:
    """This leader has appended the last committed configuration again, at `rollback_index`.

    The configuration at `change_index` had no quorum without `missing_voters`.
    """

    change_index: int
    rollback_index: int
    missing_voters: tuple[str, ...]


Event = RoleChanged | ConfigChanged | Committed | DiskLost | RolledBack
