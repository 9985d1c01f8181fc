"""The output of a turn, and the messages between servers."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from raftsim.raft.config import Config
from raftsim.raft.log import Entry, HardState, SnapshotMeta

# The output of a turn: everything that the driver (class Node) has to do for Raft.
#
# The driver writes each `write` to the disk, in order of `seq`, and calls `Raft.persisted` when it is durable. It sends
# the messages in `send` at once, and those in `send_after_sync` when the write numbered `sync_seq` is durable. It
# restores the snapshot in `restore`, then applies the entries in `apply`, in order. It reads each of `chunks` from its
# snapshots and passes the bytes to `Raft.chunk`. It calls `Raft.tick` at `Raft.deadline`.

FOLLOWER: Final = "follower"
PRE_CANDIDATE: Final = "pre-candidate"
CANDIDATE: Final = "candidate"
LEADER: Final = "leader"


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


@dataclass(slots=True)
class Output:
    """The output of one turn. The comment at the top of this module says how to handle it."""

    write: Write | None
    send: list[Message]
    send_after_sync: list[Message]
    sync_seq: int
    restore: SnapshotMeta | None  # restore the state machine from it before applying entries
    apply: tuple[int, int] | None  # (lo, hi]: indexes to apply, in order
    chunks: list[ChunkWanted]
    reads: list[tuple[int, int]]  # (read id, index): answer once applied >= index
    events: list[Event]


# The messages between servers (paper Figure 2; pre-vote: dissertation 9.6).
#
# `round` is a number that the leader counts up and followers echo, for check-quorum and read index. A reply confirms
# only reads up to the round that it carries, so a late reply never confirms a newer read. `incarnation` identifies the
# disk of the sender (disk_incarnation.py).


@dataclass(slots=True)
class Vote:
    """RequestVote: a candidate asks for a vote in `term`. `pre`: a pre-vote, which the voter does not record."""

    term: int
    src: str
    dst: str
    last_index: int
    last_term: int
    pre: bool = False
    force: bool = False  # the leader asked for this election (leadership transfer): stickiness does not apply


@dataclass(slots=True)
class VoteReply:
    """Grants or refuses a vote. `term` is the requested one in a grant, and the voter's own in a refusal.

    `reason` explains a refusal to operators.
    """

    term: int
    src: str
    dst: str
    granted: bool
    pre: bool = False
    reason: str = ""
    incarnation: int = 0


@dataclass(slots=True)
class Append:
    """AppendEntries: the entries after (prev_index, prev_term). Without entries it is a heartbeat.

    `lost_by`: the follower refuses prev_index, although it has acknowledged it. This is the incarnation of the disk
    that acknowledged it; None if there is no such loss.
    """

    term: int
    src: str
    dst: str
    prev_index: int
    prev_term: int
    entries: list[Entry] = field(default_factory=list)
    commit: int = 0
    round: int = 0
    lost_by: int | None = None


@dataclass(slots=True)
class AppendReply:
    """Accepts or rejects an Append. `ok`: the follower's log matches up to `index`.

    Not `ok`: `index` is the rejected prev_index, and the logs can only agree at or below (hint_index, hint_term). By
    the rejected index a leader recognises a late rejection, which would otherwise move its next index back.
    """

    term: int
    src: str
    dst: str
    ok: bool
    index: int
    hint_index: int = 0
    hint_term: int = 0
    round: int = 0
    incarnation: int = 0


@dataclass(slots=True)
class Install:
    """InstallSnapshot: bytes of the snapshot `meta` from `offset` on. `last`: they are the last ones."""

    term: int
    src: str
    dst: str
    meta: SnapshotMeta
    offset: int
    data: bytes
    last: bool
    round: int = 0


@dataclass(slots=True)
class InstallReply:
    """The follower has the bytes before `offset` of the snapshot at `index`. `done`: it needs no more of them."""

    term: int
    src: str
    dst: str
    index: int
    offset: int
    done: bool
    round: int = 0
    incarnation: int = 0


@dataclass(slots=True)
class TimeoutNow:
    """A leader asks the target of a leadership transfer to start an election at once (dissertation 3.10)."""

    term: int
    src: str
    dst: str


@dataclass(slots=True)
class IncarnationCheck:
    """One of the first servers tells its `incarnation` and asks for confirmation, or answers (disk_incarnation.py).

    `knows` is the incarnation of the receiver that the sender has recorded, 0 for none. `begun`: the sender has heard
    of a term, so it records no new incarnations.
    """

    term: int
    src: str
    dst: str
    incarnation: int
    knows: int
    begun: bool
    answer: bool = False


Message = Vote | VoteReply | Append | AppendReply | Install | InstallReply | TimeoutNow | IncarnationCheck
