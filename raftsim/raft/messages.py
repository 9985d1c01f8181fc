"""The messages that servers exchange (paper Figure 2; see dissertation 9.6 for pre-vote).

`round` is a counter that the leader increments and followers echo back. It's used for check-quorum and read index. A
reply only confirms reads up to the round that it carries, so a delayed reply can never confirm a newer read.
`incarnation` identifies the sender's disk (disk_incarnation.py). `sync_ms` is how long a reply waited for that disk, if
the wait was long enough to matter for flow control (window.py).
"""

from dataclasses import dataclass, field

from raftsim.raft.log import Entry, SnapshotMeta


@dataclass(slots=True)
class Vote:
    """RequestVote: a candidate's request for a vote in `term`.

    If `pre` is set, this is a pre-vote, which the voter doesn't record. `incarnation` identifies the candidate's disk.
    """

    term: int
    src: str
    dst: str
    last_index: int
    last_term: int
    pre: bool = False
    force: bool = False  # the leader requested this election (leadership transfer), so stickiness doesn't apply
    incarnation: int = 0


@dataclass(slots=True)
class VoteReply:
    """The reply to a Vote.

    If the vote is granted, `term` is the requested term. If it's rejected, `term` is the voter's own term, and `reason`
    is one of the values in vote_refusals.py. `candidate_incarnation` echoes the request's `incarnation`.
    """

    term: int
    src: str
    dst: str
    granted: bool
    pre: bool = False
    reason: str = ""
    incarnation: int = 0
    candidate_incarnation: int = 0


@dataclass(slots=True)
class Append:
    """AppendEntries: the entries that follow (prev_index, prev_term). An Append with no entries is a heartbeat.

    `lost_by` is set when the follower rejects prev_index after having acknowledged it. It holds the incarnation of the
    disk that sent the acknowledgment. Otherwise, it's None.

    An `urgent` heartbeat and its reply may overtake other messages, so they say nothing about the follower's log.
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
    urgent: bool = False


@dataclass(slots=True)
class AppendReply:
    """The reply to an Append.

    If `ok` is true, the follower's log matches the leader's up to `index`.

    If `ok` is false, `index` is the rejected prev_index, and the logs can only match at or below (hint_index,
    hint_term). The leader uses the rejected index to recognize a stale rejection, which would otherwise move its next
    index backward.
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
    urgent: bool = False
    sync_ms: int | None = None


@dataclass(slots=True)
class Install:
    """InstallSnapshot: a chunk of the snapshot `meta`, starting at `offset`. `last` marks the final chunk.

    `digest` identifies the bytes of the whole snapshot.
    """

    term: int
    src: str
    dst: str
    meta: SnapshotMeta
    offset: int
    data: bytes
    last: bool
    round: int = 0
    digest: bytes = b""


@dataclass(slots=True)
class InstallReply:
    """The reply to an Install.

    The follower has every byte before `offset` of the snapshot at `index`. If `done` is true, it doesn't need any more
    chunks. `chunk_offset` is the offset in the Install.
    """

    term: int
    src: str
    dst: str
    index: int
    offset: int
    done: bool
    round: int = 0
    incarnation: int = 0
    chunk_offset: int = 0
    sync_ms: int | None = None


@dataclass(slots=True)
class TimeoutNow:
    """A leader's request that the transfer target start an election immediately (dissertation 3.10)."""

    term: int
    src: str
    dst: str


@dataclass(slots=True)
class IncarnationCheck:
    """An initial server's request to confirm its `incarnation`, or the reply to that request (disk_incarnation.py).

    `knows` is the incarnation that the sender has recorded for the receiver, or 0 if there is none. `begun` means that
    the sender has seen a term, so it no longer records new incarnations.
    """

    term: int
    src: str
    dst: str
    incarnation: int
    knows: int
    begun: bool
    answer: bool = False


Message = Vote | VoteReply | Append | AppendReply | Install | InstallReply | TimeoutNow | IncarnationCheck
