"""Choose the cluster that a command acts on."""

from __future__ import annotations

import os
from pathlib import Path

from raftsim.local_cluster.cluster import owner_of
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.state_dir import DEFAULT_NAME, cluster_dir, cluster_names, existing_cluster


def select_cluster(name: str | None) -> Path:
    """Return the directory of the cluster `name`, or raise ClusterError.

    Without a name, use the drill at NOMAD_ADDR, `default`, the only cluster, or the only cluster at NOMAD_ADDR.
    """
    if name is None:
        name = drill_at_address()
    if name is None and DEFAULT_NAME not in cluster_names():
        name = _only_one_at_address(cluster_names())
    return existing_cluster(name)


def running_drills() -> list[str]:
    """Return the names of the clusters that belong to a running drill."""
    return [name for name in cluster_names() if name.startswith("drill-") and owner_of(cluster_dir(name))]


def drill_at_address() -> str | None:
    """Return the name of the running drill's cluster that NOMAD_ADDR points to, if there is one."""
    return _only_one_at_address(running_drills())


def _only_one_at_address(names: list[str]) -> str | None:
    address = os.environ.get("NOMAD_ADDR", "").rpartition("://")[2].removesuffix("/")
    matches = [name for name in names if address in _http_addresses(name)]
    return matches[0] if len(matches) == 1 else None


def _http_addresses(name: str) -> list[str]:
    try:
        return [node.http_address for node in load_plan(cluster_dir(name)).nodes]
    except ClusterError:
        return []
