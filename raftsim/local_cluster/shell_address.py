"""Find the local clusters that the shell's address variables point to."""

import os
from collections.abc import Sequence
from contextlib import suppress

from raftsim.agent.process import DEAD
from raftsim.base.loopback import localhost_ports
from raftsim.local_cluster.cluster_spec import NodePlan, load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import read_process
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names


def address_variable(address_variables: Sequence[str]) -> str:
    """Return the first of these variables that's set, or "" if none is."""
    return next(filter(os.environ.get, address_variables), "")


def clusters_at_address(address_variables: Sequence[str]) -> list[str]:
    """Return the names of the clusters with a server at the address in the first of these variables that's set.

    Stopped clusters often share the default ports, so only those that ran most recently are returned. A deleted
    server's address still counts, so that removing it doesn't point the next command at another cluster.
    """
    ports = _ports(address_variables)
    activity = {name: _activity(name) for name in cluster_names() if _has_server_at(name, ports)}
    return [name for name in activity if activity[name] == max(activity.values())]


def clusters_possibly_at_address(address_variables: Sequence[str]) -> list[str]:
    """Like `clusters_at_address`, but attribute an unknown loopback address to the clusters with a corrupt plan."""
    if not _ports(address_variables):
        return []
    return clusters_at_address(address_variables) or [name for name in cluster_names() if not _nodes(name)]


def is_address_elsewhere(name: str, address_variables: Sequence[str]) -> bool:
    """Return whether the shell's address is known not to be this cluster's. A corrupt plan doesn't prove that."""
    if at_address := clusters_at_address(address_variables):
        return name not in at_address
    return bool(_nodes(name))


def server_named(name: str, address: str) -> NodePlan | None:
    """Look up a server in the local cluster that's serving an API address right now."""
    ports = localhost_ports(address)
    for cluster in cluster_names():
        try:
            nodes = load_plan(cluster_dir(cluster)).nodes
        except ClusterError:
            continue
        processes = (
            read_process(cluster_dir(cluster) / node.name / "pid") for node in nodes if node.http_port in ports
        )
        if any(process and process.state() != DEAD for process in processes):
            return next((node for node in nodes if node.name == name), None)
    return None


def points_at(node: NodePlan, address_variables: Sequence[str]) -> bool:
    """Return whether the shell's address is this server's."""
    return node.http_port in _ports(address_variables)


def _ports(address_variables: Sequence[str]) -> set[int]:
    return localhost_ports(os.environ.get(address_variable(address_variables), ""))


def _has_server_at(name: str, ports: set[int]) -> bool:
    return any(node.http_port in ports for node in _nodes(name))


def _activity(name: str) -> tuple[bool, float]:
    """Return whether a server of this cluster is running, and when one was last started."""
    activity = (False, 0.0)
    for path in cluster_dir(name).glob("*/pid"):
        process = read_process(path)
        with suppress(OSError):  # The cluster may have been destroyed in the meantime.
            activity = max(activity, (process is not None and process.state() != DEAD, path.stat().st_mtime))
    return activity


def _nodes(name: str) -> Sequence[NodePlan]:
    try:
        return load_plan(cluster_dir(name)).all_nodes
    except ClusterError:
        return []
