"""Wait until a restarted server counts toward the quorum again."""

from typing import Final

from raftsim.agent.process import poll_until
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.errors import ClusterError

TIMEOUT_S: Final = 60.0
_POLL_S: Final = 0.1


def await_caught_up(cluster: LocalCluster, name: str) -> None:
    """Raise ClusterError if the server doesn't catch up in time."""
    if not poll_until(lambda: _has_caught_up(cluster, name), TIMEOUT_S, _POLL_S):
        raise ClusterError(f"{name} didn't catch up within {TIMEOUT_S:g} s. To find the cause, run 'raftsim why'")


def _has_caught_up(cluster: LocalCluster, name: str) -> bool:
    # Query the leader first. On a busy cluster, its commit index is always ahead of an earlier response.
    leader = leader_of(cluster.status())
    own = cluster.nodes[name].status(cluster.credentials)
    if not (leader and leader.raft and own and own["leader"] and leader.membership.is_member):
        return False
    if own["applied_index"] < leader.raft["commit_index"]:
        return False
    if cluster.plan.spec.program:
        return True
    # A server that lost its data gets its vote back through a membership change.
    is_returning = any(one["id"] == own["id"] and one["returning"] for one in own["configuration"]["servers"])
    return own["configuration"]["committed"] and not (own["why"]["memory"] or is_returning)
