"""Reads the state of the processes if an address belongs to a local cluster of raftsim servers."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from urllib.parse import urlsplit

from raftsim.agent.process import DEAD, PAUSED
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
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
                cluster = LocalCluster(cluster_dir(name), plan, tied=False)
                return tuple(_process(cluster, node.name, name if names[1:] else "") for node in plan.nodes)
    return ()


def _process(cluster: LocalCluster, name: str, cluster_name: str) -> LocalProcess:
    node = cluster.nodes[name]
    state = node.state()
    return LocalProcess(
        id=node.plan.id,
        name=name,
        cluster=cluster_name,
        running=state != DEAD,
        paused=state == PAUSED,
        stop_reason=node.stop_reason() if state == DEAD else "",
        api_address=cluster.environment(node.plan.http_address)["NOMAD_ADDR"],
    )
