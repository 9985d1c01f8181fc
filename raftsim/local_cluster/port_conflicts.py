"""Detect port conflicts before a cluster starts, and explain the ones that prevent it from starting."""

import errno
import os
import socket
from contextlib import suppress
from pathlib import Path
from typing import Final

from raftsim.agent.process import DEAD
from raftsim.local_cluster.cluster_spec import PORT_STEP, Plan, load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names
from raftsim.network.addresses import LOOPBACK

FREE_PORTS: Final = "choose free ports with -http-port=0 -rpc-port=0"


def are_ports_available(first_port: int, servers: int) -> bool:
    """Return whether a cluster can use the ports that start at `first_port`.

    The ports of a running local cluster are unavailable even if some of its servers are down, since those may restart.
    """
    ports = {first_port + PORT_STEP * index for index in range(servers)}
    return ports.isdisjoint(_ports_of_running_clusters()) and all(_can_listen(port) for port in ports)


def _ports_of_running_clusters() -> set[int]:
    ports: set[int] = set()
    for name in cluster_names():
        directory = cluster_dir(name)
        with suppress(ClusterError):  # skip clusters whose plan is corrupt
            nodes = load_plan(directory).nodes
            if any(ClusterNode(node, directory / node.name, tied=False).state() != DEAD for node in nodes):
                ports.update(port for node in nodes for port in (node.http_port, node.rpc_port))
    return ports


def _can_listen(port: int) -> bool:
    try:
        socket.create_server((LOOPBACK, port)).close()
    except OSError:
        return False
    return True


def explain_start_failure(directory: Path, plan: Plan, failure: str, *, is_new: bool) -> str:
    """Return the startup error `failure`, replaced by a clearer one if another cluster is using a port in `plan`.

    Only a new cluster can choose other ports, because a server's address is in its data.
    """
    alternative = f"or {FREE_PORTS}" if is_new else "and try again"
    ports = {port for node in plan.nodes for port in (node.http_port, node.rpc_port)}
    for name in cluster_names():
        other = cluster_dir(name)
        if other == directory:
            continue
        with suppress(ClusterError):  # skip clusters whose plan is corrupt
            for node in load_plan(other).nodes:
                taken = ports & {node.http_port, node.rpc_port}
                if taken and ClusterNode(node, other / node.name, tied=False).state() != DEAD:
                    is_tied = (other / "owner").exists()
                    advice = "press Ctrl-C in its terminal" if is_tied else f"run 'raftsim cluster stop -name={name}'"
                    return f"port {min(taken)} is in use by cluster {name}; {advice}, {alternative}"
    advice = FREE_PORTS if is_new else "this cluster's ports are fixed, so stop the program that uses that one"
    return f"{failure}; {advice}" if os.strerror(errno.EADDRINUSE) in failure else failure
