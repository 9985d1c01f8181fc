"""All requests of clients and operators to a server, and their three outcomes.

An outcome is `ok` (it happened, here is the result), `refused` (it did not happen and will not: safe to retry) or
`unknown` (it may or may not have happened). The server never guesses. Reasons are data; http/ and cli/ make texts of
them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Final, Literal

from raftsim.raft.log import SnapshotMeta

OK: Final = "ok"
REFUSED: Final = "refused"
UNKNOWN: Final = "unknown"

# reasons of refused
NO_LEADER: Final = "no leader"  # for leader_wait_s
NOT_READY: Final = "not ready"  # the leader did not commit an entry of its term within leader_wait_s
NOT_FOUND: Final = "not found"  # detail: {"id": x} or {"address": x}, which is in no configuration
LAST_VOTER: Final = "last voter"  # detail: the non-voters that would remain, as [[id, address], ...]
NOT_LEADER: Final = "not leader"  # only between servers: the forwarding server continues to look for the leader
LAGGING: Final = "lagging"  # detail: how far the server to promote is behind
NOT_A_VOTER: Final = "not a voter"  # detail: the server that cannot lead
TRANSFERRING: Final = "transferring"  # another transfer of leadership is under way
BUSY: Final = "busy"  # detail: the limit that is reached
UNREACHABLE: Final = "unreachable"  # detail: the leader's address; the request never left
INVALID: Final = "invalid"  # detail: what is wrong with the request
TOO_OLD: Final = "too old"  # detail: {"needed": a peer protocol, "servers": members without it, or never met}
# reasons of unknown
LEADERSHIP_LOST: Final = "leadership lost"  # proposed, then this leader was deposed
LINK_LOST: Final = "link lost"  # sent to the leader, then the connection broke
# reasons of either
TOO_LARGE: Final = "too large"  # detail: the bytes of the answer, which fit into no message; unknown for a change
NOT_TAKEN: Final = "not taken"  # detail: the server that did not take over leadership; unknown if it still may
TIMED_OUT: Final = "timed out"  # after request_timeout_s; unknown if the request may have changed something
STOPPED: Final = "stopped"  # this server is stopping; unknown if the request was proposed


@dataclass(slots=True)
class Command:
    """Append `data` to the log and apply it to the machine. ok value: the result of the machine's `apply`."""

    data: bytes


@dataclass(slots=True)
class Query:
    """Read from the machine. Linearizable by read index unless `stale` (then local).

    `query` is plain data for the machine's `query`, whose result is the ok value. `after` makes it a blocking query:
    the result, a dict, is held back until its "index" is greater than `after`, or for `wait_s` seconds.
    """

    query: tuple[Any, ...]
    stale: bool = False
    after: int | None = None
    wait_s: float = 0.0


@dataclass(slots=True)
class ReadIndex:
    """Ask the leader for a read index: a server that has applied it may answer linearizable reads (dissertation 6.4).

    ok value: the index. Followers send this request for the queries of their clients.
    """


@dataclass(slots=True)
class ReadStatus:
    """ok value: `NodeView.status` of this server, or of the `leader`."""

    leader: bool = False


@dataclass(slots=True)
class SetCompaction:
    """Change when this server takes snapshots, until it restarts; None leaves a value as it is.

    ok value: the policy now in force, with the names of these fields as keys.
    """

    snapshot_threshold_entries: int | None = None
    snapshot_threshold_bytes: int | None = None
    trailing_entries: int | None = None
    trailing_bytes: int | None = None


@dataclass(slots=True)
class ReadMembership:
    """ok value, local if `stale`, else the leader's:

    {"index": int, "committed": bool, "leader": address or "", "servers": [{"id": str, "address": str,
    "name": str or None (never seen), "raft_protocol": int or None, "leader", "voter", "returning": bool}, ...]}
    (returning: it lost its data, and gets its vote back when it has caught up)
    """

    stale: bool = False


@dataclass(slots=True)
class ReadState:
    """The whole state of this server's machine, at a read index unless `stale`.

    ok value: a StateSnapshot, which is never sent to another server.
    """

    stale: bool = False


@dataclass
class StateSnapshot:
    """`parts`: the result of `Machine.snapshot`. It is no field, so that a trace contains `meta` only and does not
    consume the iterator."""

    meta: SnapshotMeta

    def __init__(self, meta: SnapshotMeta, parts: Iterator[bytes]) -> None:
        self.meta = meta
        self.parts = parts


@dataclass(slots=True)
class RemovePeer:
    """Remove the member with this id, or with this address (exactly one is given). ok value: None, once committed."""

    id: str | None = None
    address: str | None = None


@dataclass(slots=True)
class ChangeMembership:
    """Make servers voters or non-voters, or remove them, in one step; by joint consensus if several voters change.

    `changes`: (op, id, address) with the ops of raft/config.py. A new server needs its address; a member may be named
    by its address instead of its id. ok value: None, once the resulting configuration is committed.
    """

    changes: tuple[tuple[str, str, str], ...]


@dataclass(slots=True)
class TransferLeadership:
    """Transfer leadership to the member with this id or this address; with neither, to the best voter.

    ok value: {"noop": bool, "from": {"id", "address"}, "to": {"id", "address"}}, once the old leader has stepped down.
    """

    id: str | None = None
    address: str | None = None


@dataclass(slots=True)
class Join:
    """Make server `id` a member at `address`: a new server as a non-voter; a member gets the new address.

    A new server replaces a member with the same address, unless that one has moved. ok value: None, once committed.
    """

    id: str
    address: str


@dataclass(slots=True)
class ContactServers:
    """Contact the servers at these addresses, given by an operator, and form one cluster with them.

    The agent handles it, not the node, which can reach members only. ok value: {"joined": int, "errors": [str, ...]}
    """

    addresses: tuple[str, ...]


@dataclass(slots=True)
class ForceLeave:
    """Mark the servers with this member name as leaving (roster.py). With `prune`, also hide them from lists.

    ok value: None, also for an unknown name.
    """

    name: str
    prune: bool = False


@dataclass(slots=True)
class AnnounceLeave:
    """Announce to the other servers that this one is about to leave. ok value: None."""


@dataclass(slots=True)
class RestoreStep:
    """One step of an operator's restore. operator_restore.py makes the steps and reads their ok values."""

    data: bytes


@dataclass(slots=True)
class RenewLock:
    """Restart the TTL of the lock with this id. The leader keeps the time, so no log entry is needed.

    ok value: {"result": "ok" | "nameless" (the id is empty) | "absent" | "unlocked" | "locked" (another id, or its
    time is over), "variable": from the machine, None unless ok}.
    """

    namespace: str
    path: str
    id: str


Request = (
    Command
    | Query
    | ReadIndex
    | ReadMembership
    | ReadState
    | ReadStatus
    | RemovePeer
    | ChangeMembership
    | TransferLeadership
    | SetCompaction
    | RestoreStep
    | Join
    | ContactServers
    | ForceLeave
    | AnnounceLeave
    | RenewLock
)


@dataclass(slots=True)
class Outcome:
    """The result of a request. `forwarded`: another server answered it, over the peer link."""

    kind: Literal["ok", "refused", "unknown"]
    value: Any = None
    reason: str = ""
    detail: Any = None
    forwarded: bool = False


Ask = Callable[[Request, Callable[[Outcome], None]], None]  # submits a request, with a callback for its outcome


def join_failure(outcome: Outcome) -> str:
    """Return the message for the outcome of a `Join`, or "" if it succeeded."""
    if outcome.kind == UNKNOWN:
        return f"the outcome is unknown, so the server may have been added: {outcome.reason}"
    return "" if outcome.kind == OK else f"nothing was done: {outcome.reason}"


def rollback_of(outcome: Outcome) -> dict[str, Any] | None:
    """Return the `rolled_back` detail of an outcome, or None if it has none.

    A membership change that its leader rolled back ends as unknown, because it was in the log and in effect for a
    while. Its detail is {"rolled_back": {"missing_voters": [id, ...], "committed": bool}}. If the rollback isn't
    `committed`, the next leader may still complete the change. There is no separate reason, because a server of an
    earlier release that forwarded the request couldn't render it.
    """
    if outcome.kind == UNKNOWN and isinstance(outcome.detail, dict):
        return outcome.detail.get("rolled_back")
    return None


@dataclass(slots=True)
class Relay:
    """A client's request that `src` forwards to the leader `dst`. `src` chooses the number `id`."""

    src: str
    dst: str
    id: int
    request: Request


@dataclass(slots=True)
class RelayReply:
    src: str
    dst: str
    id: int
    outcome: Outcome
