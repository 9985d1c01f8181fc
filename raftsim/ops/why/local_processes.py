"""Reads the state of the processes if an address belongs to a local cluster of raftsim servers."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from urllib.parse import urlsplit

from raftsim.agent.process import DEAD, PAUSED
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names
from raftsim.products.observation import LocalProcess


def local_processes(addresses: Sequence[str]) -> tuple[LocalProcess, ...]:
    """Return the processes of the first local cluster that has one of these API addresses, or () if there is none."""
    hosts = {urlsplit(address).netloc for address in addresses}
    names = cluster_names()
    for name in names:
        with suppress(ClusterError):
            plan = load_plan(cluster_dir(name))
            if not plan.spec.program and any(node.http_address in hosts for node in plan.nodes):
                nodes = (ClusterNode(node, cluster_dir(name) / node.name, tied=False) for node in plan.nodes)
                scheme = "https" if plan.spec.tls else "http"
                return tuple(_process(node, scheme, name if names[1:] else "") for node in nodes)
    return ()


def _process(node: ClusterNode, scheme: str, cluster_name: str) -> LocalProcess:
    state = node.state()
    return LocalProcess(
        id=node.plan.id,
        name=node.plan.name,
        cluster=cluster_name,
        running=state != DEAD,
        paused=state == PAUSED,
        stop_reason=node.stop_reason() if state == DEAD else "",
        api_address=f"{scheme}://{node.plan.http_address}",
    )
