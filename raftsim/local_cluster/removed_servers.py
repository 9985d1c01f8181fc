"""Find the servers that an operator has removed, which stay down until a command names them.

The Raft log records each removal and its cause, but a recovery erases those records, and another product's servers only
report their members while they have a quorum. So a removal that's final is marked in the server's directory, and the
mark lasts until the server is started or becomes a member again.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import NamedTuple

from raftsim.agent.peers_json import PEERS_JSON
from raftsim.agent.process import DEAD
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_status import Membership, NodeStatus
from raftsim.local_cluster.disks import read_disks
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.membership import current_configuration
from raftsim.local_cluster.stored_logs import StoredLog, can_elect, newest_history
from raftsim.server.membership_planner import REQUESTED


class _Evidence(NamedTuple):
    """The IDs of the members, and of the servers whose removal by an operator is final."""

    members: Collection[str] = ()
    removed: Collection[str] = ()


def removed_servers(cluster: LocalCluster) -> list[str]:
    """Return the stopped servers that an operator has removed, once no election can need them."""
    down = [node for node in cluster.nodes.values() if node.state() == DEAD]
    if not down or not any(node.has_data() for node in cluster.nodes.values()):  # Empty servers bootstrap again.
        return []
    evidence = _reported(cluster, cluster.status()) or _stored(cluster)
    return [node.plan.name for node in down if _update_mark(node, evidence)]


def note_removals(cluster: LocalCluster, statuses: Sequence[NodeStatus]) -> None:
    """Update the marks from a round of statuses."""
    if evidence := _reported(cluster, statuses):
        for node in list(cluster.nodes.values()):
            _update_mark(node, evidence)


def _update_mark(node: ClusterNode, evidence: _Evidence) -> bool:
    """Return whether the server is removed. A peers.json file shows that an operator wants it back."""
    is_wanted = node.plan.id in evidence.members or (node.raft_dir / PEERS_JSON).exists()
    is_removed = not is_wanted and (node.plan.id in evidence.removed or node.removal_path.exists())
    with suppress(OSError):  # A full disk must not keep the cluster from starting.
        if is_removed:
            mark_removed(node)
        else:
            node.removal_path.unlink(missing_ok=True)
    return is_removed


def mark_removed(node: ClusterNode) -> None:
    """Keep a server from starting with the rest of the cluster. Raises OSError."""
    node.directory.mkdir(exist_ok=True)
    node.removal_path.touch()


def removal_causes(statuses: Sequence[NodeStatus]) -> dict[str, str]:
    """Return why each former member was removed, by ID, according to the newest committed configuration."""
    configuration = current_configuration(statuses)
    reporters = (status.raft for status in statuses if status.raft and status.raft["configuration"] == configuration)
    return next((dict(raft["why"].get("removed", {})) for raft in reporters), {})


def _reported(cluster: LocalCluster, statuses: Sequence[NodeStatus]) -> _Evidence | None:
    """Return what the running servers prove, or None if they aren't a majority."""
    spec = cluster.plan.spec
    if current_configuration(statuses) is None:
        return None
    membership = {cluster.nodes[status.name].plan.id: status.membership for status in statuses}
    members = [id for id in membership if membership[id].is_member]
    if spec.program:  # Other products don't record the cause, but only remove servers on their own with autopilot.
        removed = [id for id in membership if membership[id] is Membership.REMOVED and not spec.autopilot]
    else:
        removed = [id for id, cause in removal_causes(statuses).items() if cause == REQUESTED]
    return _Evidence(members, removed)


def _stored(cluster: LocalCluster) -> _Evidence:
    if cluster.plan.spec.program:
        return _Evidence()
    try:
        logs = newest_history(read_disks(cluster.nodes.values()).logs)
    except ClusterError:
        return _Evidence()
    config = max(logs, key=lambda log: log.end).config
    requested = [removal.id for removal in config.removed if removal.cause == REQUESTED]
    return _Evidence(config.members(), [id for id in requested if _is_final(id, logs)])


def _is_final(id: str, logs: Sequence[StoredLog]) -> bool:
    """Until a majority has stored a removal, an election may need the removed server."""
    return can_elect(log for log in logs if log.id != id and log.config.removal(id) and id not in log.config.members())
