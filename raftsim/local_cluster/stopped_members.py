"""Find the members that are down, even if no server is running."""

from raftsim.agent.process import DEAD
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_status import Membership
from raftsim.local_cluster.disks import read_disks
from raftsim.local_cluster.stored_logs import newest_history


def stopped_members(cluster: LocalCluster) -> list[str]:
    """Return the members that are down. Raises ClusterError if the disks have separate histories."""
    down = [status for status in cluster.status() if status.process == DEAD]
    if not cluster.plan.spec.program and any(status.membership is Membership.UNKNOWN for status in down):
        logs = [log for log in read_disks(cluster.nodes.values()).logs if log.config.servers]
        if logs:
            members = max(newest_history(logs), key=lambda log: log.end).config.members()
            return [status.name for status in down if cluster.nodes[status.name].plan.id in members]
    return [status.name for status in down if status.membership not in (Membership.REMOVED, Membership.NONE)]
