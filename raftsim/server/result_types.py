"""Types for the data in request outcomes (requests.py). A server's status is in status_types.py.

The values are plain data, because they're sent between servers and recorded in traces. Their keys must not change.
"""

from collections.abc import Sequence
from typing import Literal, TypedDict

from raftsim.machine.variable_types import VariableData


class Member(TypedDict):
    """A server in the Raft configuration."""

    id: str
    address: str
    name: str | None  # None if the server has never been seen
    raft_protocol: int | None  # None if the server has never been seen
    leader: bool
    voter: bool
    returning: bool  # it lost its data, and regains its vote once it has caught up


class Membership(TypedDict):
    """The Raft configuration, which is also the body of GET /v1/raftsim/members."""

    index: int
    committed: bool
    leader: str  # the leader's address, or "" if there's no leader
    servers: Sequence[Member]


class TransferPeer(TypedDict):
    id: str
    address: str | None  # None if the server is no longer in the latest configuration


# "noop" is true if the target was already the leader. The class syntax doesn't allow a key named "from".
TransferResult = TypedDict("TransferResult", {"noop": bool, "from": TransferPeer, "to": TransferPeer})


class ContactResult(TypedDict):
    joined: int
    errors: Sequence[str]


class RestoreStepResult(TypedDict):
    index: int  # the step's log index
    refused: str  # why the step had no effect, or "" if it succeeded


class LockRenewed(TypedDict):
    result: Literal["ok"]
    variable: VariableData


class LockNotRenewed(TypedDict):
    # "nameless" means that the ID is empty. "locked" means that the lock has a different ID, or its lease has expired.
    result: Literal["nameless", "absent", "unlocked", "locked"]
    variable: None


class Rollback(TypedDict):
    """A membership change that its leader rolled back."""

    missing_voters: Sequence[str]  # the IDs of the servers without which the new configuration had no quorum
    committed: bool  # if false, the next leader may still complete the change
