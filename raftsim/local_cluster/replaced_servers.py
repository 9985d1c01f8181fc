"""Find the servers that have been replaced, so that starting the cluster doesn't bring them back."""

from raftsim.agent.process import DEAD
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.history import was_member


def replaced_servers(cluster: LocalCluster) -> list[str]:
    """Return the stopped servers that were removed, if newer servers have restored the original number of voters.

    A server that was only removed isn't included, because a script may start it to add it back.
    """
    plan = cluster.plan
    down = [node.plan for node in cluster.nodes.values() if node.state() == DEAD]
    if plan.spec.program or plan.nodes == plan.initial_nodes or not down:
        return []
    from raftsim.local_cluster import disks, stored_logs  # noqa: PLC0415 - only for added servers

    try:
        logs = stored_logs.newest_history(disks.read_disks(cluster.nodes.values()).logs)
    except ClusterError:
        return []
    best = max(logs, key=lambda log: log.end)
    config = best.config
    # Until a majority has stored the removal, an election may need the removed server.
    is_final = stored_logs.can_elect(log for log in logs if log.config == config and log.id in config.voters)
    voters = {*config.voters, *config.returning}
    if not is_final or len(voters) < plan.spec.nodes:
        return []
    newest_voter = max((index for index, node in enumerate(plan.nodes) if node.id in voters), default=0)
    return [
        node.name
        for node in plan.nodes[:newest_voter]
        if node in down
        and node.id not in config.members()
        and (config.removal(node.id) or was_member(cluster.directory, plan, node.name, best.last_index))
    ]
