"""Explains how to reach or start a local cluster when a command finds no server. It never redirects the request."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final
from urllib.parse import urlsplit

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.base.errors import Failure, NoServer
from raftsim.cli.printing.cluster_output import export_line
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names
from raftsim.products.programs import adapter_of

_CLUSTERS_SHOWN: Final = 3
_LOCAL_HOSTS: Final = ("127.0.0.1", "localhost")
_START_DEMO: Final = "To start a local cluster, run:\n    raftsim demo"


def no_server_hint(error: NoServer, args: Sequence[str]) -> str:
    """Return the hint for a server that the command line `args` couldn't reach, or "" if there's none."""
    has_flag = any(arg.lstrip("-").partition("=")[0] == "address" for arg in args if arg.startswith("-"))
    fallback = "" if error.timed_out else f"is the server running? {_START_DEMO}"
    return _unreachable_hint(error.address, has_flag=has_flag) or fallback


def _unreachable_hint(address: str, *, has_flag: bool) -> str:
    """Return the hint about the most relevant local cluster, or "" if there isn't one."""
    clusters = _local_clusters()
    running = [cluster for cluster in clusters if _is_running(cluster)]
    # A running cluster comes first, because a stopped one may have been created with the same ports.
    for cluster in running:
        if node := _node_at(cluster, address):
            return _server_down_hint(cluster, node, has_flag=has_flag)
    if running:
        return "\n".join(
            f"the local cluster '{cluster.directory.name}' is running. {_how_to_reach(cluster, has_flag=has_flag)}"
            for cluster in running[:_CLUSTERS_SHOWN]
        )
    stopped = [cluster for cluster in clusters if _node_at(cluster, address)]
    return _stopped_hint(stopped[0]) if stopped else ""


def _server_down_hint(cluster: LocalCluster, node: ClusterNode, *, has_flag: bool) -> str:
    name, server = cluster.directory.name, node.plan.name
    state, verb = {DEAD: ("is down", "restart"), PAUSED: ("is paused", "resume")}.get(node.state(), ("", ""))
    problem = f"{server} in the local cluster '{name}' {state or 'is not responding'}."
    if not state:
        return f"{problem} To check its servers, run:\n    raftsim cluster status -name={name}"
    repair = f"To {verb} {server}, run:\n    raftsim cluster node {verb} -name={name} {server}"
    if all(other.state() != RUNNING for other in cluster.nodes.values()):
        return f"{problem} {repair}"
    return f"{problem} {_how_to_reach(cluster, has_flag=has_flag)}\n{repair}"


def _how_to_reach(cluster: LocalCluster, *, has_flag: bool) -> str:
    try:
        server = cluster.entry_point()
        variables = export_line(cluster.environment(server.http_address))
    except ClusterError:
        return f"To check its servers, run:\n    raftsim cluster status -name={cluster.directory.name}"
    return f"To use its server {server.name}, {'omit -address and ' if has_flag else ''}run:\n    {variables}"


def no_cluster_hint() -> str:
    """Return the hint for a command that found no running local cluster."""
    clusters = _local_clusters()
    running = [cluster.directory.name for cluster in clusters if _is_running(cluster)]
    if running:
        flags = " or ".join(f"-name={name}" for name in running[:_CLUSTERS_SHOWN])
        return f"to select a running cluster, pass {flags}."
    if len(clusters) == 1:
        return _stopped_hint(clusters[0])
    return "for a temporary cluster with a live dashboard, run:\n    raftsim demo"


def _stopped_hint(cluster: LocalCluster) -> str:
    name = cluster.directory.name
    return f"the local cluster '{name}' isn't running. To start it, run:\n    raftsim cluster start -name={name}"


def _local_clusters() -> list[LocalCluster]:
    """Open the local clusters, skipping any that are unreadable or were left behind by a killed demo or drill."""
    clusters = []
    for name in cluster_names():
        with suppress(ClusterError, Failure, OSError):
            cluster = LocalCluster.open(cluster_dir(name), adapter_of=adapter_of)
            if cluster.owner() or not (cluster.directory / "owner").exists():
                clusters.append(cluster)
    return clusters


def _is_running(cluster: LocalCluster) -> bool:
    """Paused servers count, because `cluster start` doesn't resume them."""
    return any(node.state() != DEAD for node in cluster.nodes.values())


def _node_at(cluster: LocalCluster, address: str) -> ClusterNode | None:
    url = urlsplit(address)
    if url.hostname not in _LOCAL_HOSTS:
        return None
    return next((node for node in cluster.nodes.values() if node.plan.http_port == url.port), None)
