"""The messages between servers (paper Figure 2; pre-vote: dissertation 9.6).

`round` is a number that the leader counts up and followers echo, for check-quorum and read index. A reply confirms
only reads up to the round that it carries, so a late reply never confirms a newer read. `incarnation` identifies the
disk of the sender (disk_incarnation.py).
"""

from __future__ import annotations

from dataclasses import dataclass, field

from raftsim.raft.log import Entry, SnapshotMeta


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

    In a refusal, `reason` is one of the values in vote_refusals.py.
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
