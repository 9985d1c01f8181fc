"""The changes that users have requested, and the rules for when a write is allowed."""

from dataclasses import dataclass, field
from math import inf
from typing import Final, Literal

from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.member_requests import MemberRequest
from raftsim.bughunt.agent_swarm.oracle.replay import Document, Key, State, lock_of
from raftsim.bughunt.agent_swarm.oracle.truth import Call
from raftsim.server.requests import UNKNOWN
from raftsim.server.storage.archive_meta import Meta

PREFIX: Final = "users/"  # Only the oracle's users may write under this path.
FORBIDDEN_ID: Final = "forbidden"  # the `id` item of every write whose token doesn't allow it
CONFLICT: Final = "conflict"
LOCK_TTL_S: Final = 10
LOCK_TIMES: Final = {"TTL": f"{LOCK_TTL_S}s", "LockDelay": "1s"}


@dataclass(slots=True, eq=False)
class Write:
    """A write to a variable. Its `id` item, if any, is unique. `settled_at` is when its outcome became known."""

    kind: Literal["put", "delete", "acquire", "release"]
    key: Key
    items: dict[str, str] = field(default_factory=dict)
    cas: int | None = None
    lock_id: str = ""
    outcome: str = UNKNOWN
    settled_at: float = inf

    def is_allowed_on(self, variable: Document) -> bool:
        if self.kind == "acquire":
            return lock_of(variable) in ("", self.lock_id)
        return lock_of(variable) == self.lock_id and self.cas in (None, variable.get("ModifyIndex", 0))

    def __str__(self) -> str:
        details = {"id": self.items.get("id"), "cas": self.cas, "lock": self.lock_id or None}
        shown = (f"{name}={value}" for name, value in details.items() if value is not None)
        return " ".join([self.kind, str(self.key), *shown])


@dataclass(slots=True, eq=False)
class Restore:
    call: Call
    meta: Meta
    state: State
    min_index: int
    outcome: str = UNKNOWN
    settled_at: float = inf


@dataclass(frozen=True, slots=True)
class Lease:
    """A successful acquisition or renewal, and the version that it observed."""

    call: Call
    lock_id: str
    version: Version


@dataclass(slots=True)
class Requested:
    writes: dict[Write, Call] = field(default_factory=dict)
    restores: list[Restore] = field(default_factory=list)
    leases: list[Lease] = field(default_factory=list)
    changes: list[MemberRequest] = field(default_factory=list)
