"""The state of a membership request, from when a leader first plans it until its outcome."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from math import inf

from raftsim.raft.output import RolledBack
from raftsim.server.requests import Outcome


@dataclass(frozen=True, slots=True)
class Forwarder:
    """The member that forwarded a request, with the join ID that its process had at the time, or ""."""

    id: str
    join_id: str


@dataclass(slots=True)
class ChangeWait:
    """What a membership request is waiting for. A new term starts a new wait, which keeps only the `candidates`."""

    until: float  # when to give up on a member that neither responds nor is unreachable
    term: int = -1

    # While the request waits for evidence (request_planner.py):
    first_round: int = 0  # A reply to this round shows that a member was running after the request arrived.
    # The round that the new quorum must reply to. It's only fixed while no other change may overtake this one.
    quorum_round: int | None = None
    probed_from: float = inf  # when the leader began to probe the links between its successors
    candidates: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # who was first seen to share an address
    forwarder: Forwarder | None = None

    # Once it's decided:
    verdict: Outcome | None = None  # the outcome of a request that changes nothing, while leadership is confirmed
    rollback: RolledBack | None = None  # set if the leader rolled the change back, which then has to commit
