"""Query the status of a cluster's nodes."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from enum import StrEnum
from typing import Any

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.agent.process import DEAD, RUNNING
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.server.status_types import ServerStatus


class Membership(StrEnum):
    """A server's place in the newest committed configuration."""

    VOTER = "voter"
    NON_VOTER = "non-voter"
    REMOVED = "removed"  # not a member, but known to have been one
    NONE = "none"  # not a member, and not known to have been one
    UNKNOWN = "unknown"

    @property
    def is_member(self) -> bool:
        """Whether the server is known to be a member."""
        return self in (Membership.VOTER, Membership.NON_VOTER)


@dataclass(frozen=True, slots=True)
class NodeStatus:
    """A node's process state and its server's status. `raft` is None if the server didn't respond."""

    name: str
    pid: int | None  # None if there's no process
    process: str  # RUNNING, PAUSED, or DEAD
    http_address: str
    rpc_address: str
    raft: ServerStatus | None  # the body of /v1/raftsim/status; product nodes only provide the basic keys
    membership: Membership = Membership.UNKNOWN

    @property
    def role(self) -> str | None:
        return self.raft["role"] if self.raft else None

    @property
    def term(self) -> int:
        """The server's term, or 0 if it didn't respond."""
        return self.raft["term"] if self.raft else 0

    def plain(self) -> dict[str, Any]:
        """Return this node's entry in `raftsim cluster status -json`. The Raft fields are null if it didn't respond."""
        process_fields = asdict(self)
        raft_fields = process_fields.pop("raft") or {}
        membership = str(process_fields.pop("membership"))
        keys = ("id", "role", "term", "leader", "commit_index", "applied_index")
        return process_fields | {key: raft_fields.get(key) for key in keys} | {"membership": membership}


def query_all(nodes: Sequence[ClusterNode], credentials: Credentials) -> list[NodeStatus]:
    """Return the status of each node, in order. This takes roughly `STATUS_TIMEOUT_S` at most.

    Ctrl-C is deferred during the call. An interrupt that arrives while Python is starting a thread can leave a lock
    held forever, and one that arrives while the thread pool is shutting down would be lost.
    """
    statuses: list[NodeStatus] = []
    with DeferredSignals():
        statuses += _query_each(nodes, credentials)
    return statuses


def _query_each(nodes: Sequence[ClusterNode], credentials: Credentials) -> list[NodeStatus]:
    with ThreadPoolExecutor(max_workers=max(1, len(nodes))) as pool:
        return list(pool.map(lambda node: _query(node, credentials), nodes))


def _query(node: ClusterNode, credentials: Credentials) -> NodeStatus:
    process = node.process()
    state = node.state()
    return NodeStatus(
        name=node.plan.name,
        pid=process.pid if process and state != DEAD else None,
        process=state,
        http_address=node.plan.http_address,
        rpc_address=node.plan.rpc_address,
        raft=node.status(credentials) if state == RUNNING else None,
    )
