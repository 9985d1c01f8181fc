"""Each server's own view of the configuration, which differs from the cluster's during a change or a partition."""

from collections.abc import Sequence
from typing import NamedTuple

from raftsim.local_cluster.cluster_spec import Plan
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.membership import current_configuration
from raftsim.server.status_types import ConfigurationStatus


class ServerView(NamedTuple):
    """A field is None if the server doesn't report it."""

    config_index: int | None = None
    voters: list[str] | None = None  # names, or the ID of a voter that isn't one of the cluster's servers
    voters_differ: bool = False


def server_views(plan: Plan, statuses: Sequence[NodeStatus]) -> list[ServerView]:
    """Return each server's view, in order.

    A server's voters differ if they aren't the newest committed ones. If no majority confirms those, they differ if
    another server has other voters.
    """
    names = {node.id: node.name for node in plan.all_nodes}
    names |= {status.raft["id"]: status.name for status in statuses if status.raft}

    def voters(configuration: ConfigurationStatus) -> list[str]:
        listed = (names.get(server["id"], server["id"]) for server in configuration["servers"] if server["voter"])
        return sorted(listed, key=lambda name: (len(name), name))

    reported = {
        status.name: status.raft["configuration"]
        for status in statuses
        if status.raft and status.raft["configuration"]["servers"]
    }
    current = current_configuration(statuses)
    references = [voters(configuration) for configuration in ([current] if current else reported.values())]

    def view(configuration: ConfigurationStatus) -> ServerView:
        own = voters(configuration)
        index = None if plan.spec.program else configuration["index"]  # Another product's is only an estimate.
        return ServerView(index, own, any(own != other for other in references))

    return [view(reported[status.name]) if status.name in reported else ServerView() for status in statuses]
