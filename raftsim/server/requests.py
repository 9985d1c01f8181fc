"""The requests that clients and operators send to a server, and their three possible outcomes.

- `ok`: the request took effect, and the outcome holds the result.
- `refused`: the request didn't take effect and never will, so it's safe to retry.
- `unknown`: the request may or may not have taken effect.

The server never guesses. Reasons are data, which http/ and cli/ turn into messages.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Final, Literal, cast

from raftsim.base.errors import RequestFailed
from raftsim.raft.log import SnapshotMeta
from raftsim.server.result_types import (
    ContactResult,
    LockNotRenewed,
    LockRenewed,
    Membership,
    RestoreStepResult,
    Rollback,
    TransferResult,
)
from raftsim.server.status_types import CompactionPolicy, ServerStatus

OK: Final = "ok"
REFUSED: Final = "refused"
UNKNOWN: Final = "unknown"

# Reasons for `refused`
NO_LEADER: Final = "no leader"  # no leader appeared within leader_wait_s
NOT_READY: Final = "not ready"  # the leader didn't commit an entry in its term within leader_wait_s
NOT_FOUND: Final = "not found"  # detail: the {"id": x} or {"address": x} that isn't in any configuration
LAST_VOTER: Final = "last voter"  # detail: the non-voters that would remain, as [[id, address], ...]
NOT_LEADER: Final = "not leader"  # only used between servers; the forwarding server keeps looking for the leader
LAGGING: Final = "lagging"  # detail: how far behind the server to be promoted is
NOT_A_VOTER: Final = "not a voter"  # detail: the server that can't become leader
TRANSFERRING: Final = "transferring"  # another leadership transfer is in progress
BUSY: Final = "busy"  # detail: the limit that was reached
UNREACHABLE: Final = "unreachable"  # the request was never sent; detail: the leader's address
INVALID: Final = "invalid"  # detail: what's wrong with the request
# From a leader with 0.6.0. detail: {"needed": peer protocol version, "servers": members that it has never seen}.
TOO_OLD: Final = "too old"
# A stale request reached a server whose state is incomplete (catch_up.py). detail: {"empty": whether it has no data}.
NOT_CAUGHT_UP: Final = "not caught up"
MAY_BE_REVOKED: Final = "may be revoked"  # an unapplied entry takes away the token's permission (acl_replay.py)
# A custom state machine's result can't be sent, and the detail says why. A command with this reason is `ok`, because it
# was applied, but it has no value.
BAD_RESULT: Final = "bad result"
# Reasons for `unknown`
LEADERSHIP_LOST: Final = "leadership lost"  # the leader was deposed after proposing the request
LINK_LOST: Final = "link lost"  # the connection broke after the request was sent to the leader

# The remaining reasons can accompany either `refused` or `unknown`.

# The response doesn't fit in a message, and the detail is its size in bytes. The outcome is `unknown` for a change.
TOO_LARGE: Final = "too large"
# The detail is the server that didn't take over leadership. The outcome is `unknown` if it still might.
NOT_TAKEN: Final = "not taken"
TIMED_OUT: Final = "timed out"  # after request_timeout_s; `unknown` if the request may have changed something
STOPPED: Final = "stopped"  # this server is stopping; `unknown` if the request was proposed


class Returns[T]:
    """The base class of a request whose `ok` value is a `T`.

    Create the outcome with `ok` and read it with `value_of`, so that mypy checks both sides. A request without this
    base has no value, except for `Command` and `Query`, whose values the state machine defines.
    """

    __slots__ = ()

    @classmethod
    def ok(cls, value: T) -> Outcome:
        """Return a successful outcome for this type of request."""
        return Outcome(OK, value)

    @classmethod
    def value_of(cls, outcome: Outcome) -> T:
        """Return the value of a successful outcome for this type of request."""
        assert outcome.kind == OK, outcome
        return cast("T", outcome.value)


@dataclass(slots=True)
class Command:
    """Append `data` to the log and apply it to the state machine.

    The `ok` value is the result of the state machine's `apply`.
    """

    data: bytes


@dataclass(slots=True)
class Query:
    """Read from the state machine.

    The read uses a read index and is linearizable, unless `stale` is set, in which case it's served locally. `query` is
    plain data that is passed to the state machine's `query` method, whose result is the `ok` value.

    Setting `after` makes this a blocking query. The result must then be a dict, and it's withheld until its "index" is
    greater than `after` or `wait_s` seconds have passed. A list or a missing variable has the index of the last change
    to any variable. With `data_only`, which the HTTP API sets, changes to other variables needn't end its wait.
    """

    query: tuple[Any, ...]
    stale: bool = False
    after: int | None = None
    wait_s: float = 0.0
    data_only: bool = False


@dataclass(slots=True)
class ReadIndex(Returns[int]):
    """Request a read index from the leader (dissertation 6.4).

    A server that has applied this index can serve linearizable reads. Followers send this request on behalf of their
    clients' queries. The `ok` value is the index.
    """


@dataclass(slots=True)
class ReadStatus(Returns[ServerStatus]):
    """Read this server's status, or the leader's if `leader` is set.

    With `probe`, this server then starts a round of commit probes, whose results appear in the leader's later statuses.
    """

    leader: bool = False
    probe: bool = False


@dataclass(slots=True)
class SetCompaction(Returns[CompactionPolicy]):
    """Change when this server takes snapshots. The change lasts until the server restarts.

    Fields that are None are left unchanged. The `ok` value is the resulting policy.
    """

    snapshot_threshold_entries: int | None = None
    snapshot_threshold_bytes: int | None = None
    trailing_entries: int | None = None
    trailing_bytes: int | None = None


@dataclass(slots=True)
class ReadMembership(Returns[Membership]):
    """Read the leader's membership, or this server's if `stale` is set."""

    stale: bool = False


@dataclass
class StateSnapshot:
    """The result of a ReadState request.

    `meta.index` includes the index offset, like every index in the state (machine/continuity.py). `parts` is the state.
    It's deliberately not a dataclass field, so that a trace records only `meta` and doesn't consume the iterator.
    """

    meta: SnapshotMeta

    def __init__(self, meta: SnapshotMeta, parts: Iterator[bytes]) -> None:
        self.meta = meta
        self.parts = parts


@dataclass(slots=True)
class ReadState(Returns[StateSnapshot]):
    """Read this server's entire state, at a read index unless `stale` is set.

    Even a stale state includes everything that this server has ever applied. Otherwise, the request is refused with
    NOT_CAUGHT_UP. The `ok` value is a StateSnapshot, which is never sent to another server.
    """

    stale: bool = False


@dataclass(slots=True)
class RemovePeer:
    """Remove the member with the given ID or address. Exactly one of the two must be set.

    The request succeeds with a value of None once the removal is committed.
    """

    id: str | None = None
    address: str | None = None


@dataclass(slots=True)
class ChangeMembership:
    """Make servers voters or non-voters, or remove them, in one step.

    Joint consensus is used if several voters change. Each item in `changes` is (op, ID, address), with an op from
    raft/roles.py. A new server needs an address, and an existing member can be identified by address instead of ID.
    The request succeeds with a value of None once the resulting configuration is committed.

    `rule` is only set if the leader planned the change itself (membership_planner.py).
    """

    changes: tuple[tuple[str, str, str], ...]
    rule: str = ""


@dataclass(slots=True)
class TransferLeadership(Returns[TransferResult]):
    """Transfer leadership to the member with the given ID or address, or to the best voter if neither is set.

    The request succeeds once the old leader has stepped down.
    """

    id: str | None = None
    address: str | None = None


@dataclass(slots=True)
class Join:
    """Add server `id` as a non-voter at `address`, or update its address if it's already a member.

    A new server replaces any member with the same address, unless that member has moved. The request succeeds with a
    value of None once the change is committed.

    Unless an operator is asking, `join_id` identifies the process that is. If that's the server itself, `removal` is
    the `removal_of` the last refusal that it got, or 0.
    """

    id: str
    address: str
    join_id: str = ""
    removal: int | None = None


@dataclass(slots=True)
class ContactServers(Returns[ContactResult]):
    """Contact the servers at these operator-supplied addresses, and form a single cluster with them.

    The agent handles this request, because the node can only reach members.
    """

    addresses: tuple[str, ...]


@dataclass(slots=True)
class ForceLeave:
    """Mark the servers with this member name as leaving (roster.py). If `prune` is set, also hide them from lists.

    The request succeeds with a value of None, even if the name is unknown.
    """

    name: str
    prune: bool = False


@dataclass(slots=True)
class AnnounceLeave:
    """Announce to the other servers that this one is about to leave. The `ok` value is None."""


@dataclass(slots=True)
class RestoreStep(Returns[RestoreStepResult]):
    """One step of an operator restore. operator_restore.py creates the steps and interprets their `ok` values."""

    data: bytes


@dataclass(slots=True)
class RenewLock(Returns[LockRenewed | LockNotRenewed]):
    """Restart the TTL of the lock with this ID. The timer runs on the leader, so this doesn't need a log entry."""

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
    """The result of a request.

    `kind` is "ok" if it took effect, "refused" if it had no effect and is safe to retry, and "unknown" if it may take
    effect. `value` is the result of an "ok" request. Otherwise, `reason` and `detail` say what went wrong. `forwarded`
    means that the server passed the request on to another server.
    """

    kind: Literal["ok", "refused", "unknown"]
    value: Any = None
    reason: str = ""
    detail: Any = None
    forwarded: bool = False

    @property
    def ok(self) -> bool:
        """Whether the request succeeded. If it didn't, `kind` says whether it may still take effect."""
        return self.kind == OK and not self.conflict

    @property
    def conflict(self) -> bool:
        """Whether a failed check-and-set or a lock left a variable unchanged. `kind` is still "ok"."""
        value = self.value
        return isinstance(value, dict) and "variable" in value and value.get("result") in ("conflict", "locked")

    def unwrap(self) -> Any:
        """Return `value`, or raise RequestFailed unless the request succeeded and has a result."""
        if not self.ok or self.reason == BAD_RESULT:
            raise failure_of(self)
        return self.value


def failure_of(outcome: Outcome) -> RequestFailed:
    """Describe an outcome that isn't `ok`."""
    if outcome.conflict:
        is_locked = outcome.value["result"] == "locked"
        return RequestFailed("conflict", "the variable is locked" if is_locked else "the check-and-set index is wrong")
    return RequestFailed(outcome.kind, f"{outcome.reason}: {outcome.detail}" if outcome.detail else outcome.reason)


Submit = Callable[[Request, Callable[[Outcome], None]], None]  # submits a request, with a callback for its outcome
# Like Submit, with a condition that must hold until the request is proposed.
SubmitIf = Callable[[Request, Callable[[Outcome], None], Callable[[], bool]], None]


def join_failure(outcome: Outcome) -> str:
    """Return an error message for the outcome of a `Join`, or "" if it succeeded."""
    if outcome.kind == UNKNOWN:
        return f"the outcome is unknown, so the server may have been added: {outcome.reason}"
    return "" if outcome.kind == OK else f"nothing was changed: {outcome.reason}"


def refused_as_removed(index: int) -> Outcome:
    """Return the refusal of a server's own `Join`, because of its removal at `index`. Clients never get this."""
    return Outcome(REFUSED, reason=INVALID, detail={"removed_at": index})


def removal_of(outcome: Outcome) -> int:
    """Return the index in a `refused_as_removed` outcome, or 0 for any other outcome."""
    return outcome.detail.get("removed_at", 0) if isinstance(outcome.detail, dict) else 0


def rollback_of(outcome: Outcome) -> Rollback | None:
    """Return the `rolled_back` detail of an outcome, or None if it has none.

    A membership change that its leader rolled back ends as `unknown`, because it was in the log and in effect for a
    while. Rollbacks don't have their own reason, because a forwarding server that runs an earlier release wouldn't be
    able to render it.
    """
    if outcome.kind == UNKNOWN and isinstance(outcome.detail, dict):
        return outcome.detail.get("rolled_back")
    return None


@dataclass(slots=True)
class Relay:
    """A client request that `src` forwards to the leader `dst`. The sender chooses the `id`."""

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
