"""Reads the state of the processes if an address belongs to a local cluster of raftsim servers."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from urllib.parse import urlsplit

from raftsim.agent.process import DEAD, PAUSED
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import Plan, load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names
from raftsim.products.observation import LocalProcess
from raftsim.products.programs import adapter_of


def local_processes(addresses: Sequence[str]) -> tuple[LocalProcess, ...]:
    """Return the processes of the local cluster that has one of these API addresses, or () if there is none."""
    found = local_cluster_at(addresses)
    return () if found is None else processes_in(*found)


def processes_in(directory: Path, plan: Plan) -> tuple[LocalProcess, ...]:
    scheme = "https" if plan.spec.tls else "http"
    name = directory.name if cluster_names()[1:] else ""
    processes = (local_process(node, scheme, name) for node in _nodes(directory, plan))
    # Another product's files and logs have their own formats.
    return tuple(replace(one, lacks_files=False, stop_reason="") if plan.spec.program else one for one in processes)


def local_faults(directory: Path) -> tuple[InjectedFault, ...]:
    with suppress(ClusterError):  # The cluster may have been destroyed in the meantime.
        return tuple(faults_in_effect(LocalCluster.open(directory, adapter_of=adapter_of)))
    return ()


def local_cluster_at(addresses: Sequence[str]) -> tuple[Path, Plan] | None:
    """Prefer a running cluster, because a stopped one may have the same ports."""
    hosts = {urlsplit(address).netloc for address in addresses}
    matches = []
    for name in cluster_names():
        with suppress(ClusterError):
            plan = load_plan(cluster_dir(name))
            if not plan.spec.program and any(node.http_address in hosts for node in plan.nodes):
                matches.append((cluster_dir(name), plan))
    return max(matches, key=lambda match: any(node.state() != DEAD for node in _nodes(*match)), default=None)


def _nodes(directory: Path, plan: Plan) -> list[ClusterNode]:
    return [ClusterNode(node, directory / node.name, tied=False) for node in plan.nodes]


def local_process(node: ClusterNode, scheme: str, cluster_name: str = "") -> LocalProcess:
    state = node.state()
    return LocalProcess(
        id=node.plan.id,
        name=node.plan.name,
        cluster=cluster_name,
        running=state != DEAD,
        paused=state == PAUSED,
        is_powered_off=node.is_powered_off(),
        stop_reason=node.stop_reason() if state == DEAD else "",
        api_address=f"{scheme}://{node.plan.http_address}",
        raft_address=node.plan.rpc_address,
        lacks_files=state != DEAD and not node.has_all_files(),
        was_removed=state == DEAD and node.removal_path.exists(),
    )
