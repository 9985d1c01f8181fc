"""Queries the status of a cluster's nodes."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from typing import TYPE_CHECKING, Any, cast

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.agent.process import DEAD, RUNNING
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.local_node import ClusterNode

if TYPE_CHECKING:
    from raftsim.server.status_types import ServerStatus


@dataclass(frozen=True, slots=True)
class NodeStatus:
    """The process of one node, and the response of its server (None: no response)."""

    name: str
    pid: int | None  # None: no process
    process: str  # RUNNING, PAUSED or DEAD
    http_address: str
    rpc_address: str
    raft: ServerStatus | None  # the body of /v1/raftsim/status; a product's node has only the basic keys

    @property
    def role(self) -> str | None:
        return self.raft["role"] if self.raft else None

    @property
    def term(self) -> int:
        """The server's term, 0 when it does not answer."""
        return self.raft["term"] if self.raft else 0

    def plain(self) -> dict[str, Any]:
        """The output of `raftsim cluster status -json` for this node. Without a response its Raft fields are null."""
        of_process = asdict(self)
        said = of_process.pop("raft") or {}
        keys = ("id", "role", "term", "leader", "commit_index", "applied_index")
        return of_process | {key: said.get(key) for key in keys}


def ask_all(nodes: Sequence[ClusterNode], credentials: Credentials) -> list[NodeStatus]:
    """The status of every node, in their order. Takes at most about `STATUS_TIMEOUT_S`.

    Ctrl-C is deferred meanwhile. While Python starts a thread, an interrupt can leave a lock closed for ever; while it
    shuts down the thread pool, the interrupt would be lost.
    """
    statuses: list[NodeStatus] = []
    with DeferredSignals():
        statuses += _ask_each(nodes, credentials)
    return statuses


def _ask_each(nodes: Sequence[ClusterNode], credentials: Credentials) -> list[NodeStatus]:
    with ThreadPoolExecutor(max_workers=max(1, len(nodes))) as pool:
        return list(pool.map(lambda node: _ask(node, credentials), nodes))


def _ask(node: ClusterNode, credentials: Credentials) -> NodeStatus:
    process = node.process()
    state = process.state() if process else DEAD
    return NodeStatus(
        name=node.plan.name,
        pid=process.pid if process and state != DEAD else None,
        process=state,
        http_address=node.plan.http_address,
        rpc_address=node.plan.rpc_address,
        raft=cast("ServerStatus | None", node.status(credentials)) if state == RUNNING else None,
    )
