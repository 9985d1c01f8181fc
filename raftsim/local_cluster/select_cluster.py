"""Choose the cluster that a command acts on."""

from __future__ import annotations

import os
from pathlib import Path

from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.state_dir import DEFAULT_NAME, cluster_dir, cluster_names, existing_cluster


def select_cluster(name: str | None) -> Path:
    """Return the directory of the cluster `name`, or raise ClusterError.

    Without a name, use `default`, the only cluster, or the only cluster that NOMAD_ADDR points to. The last rule lets
    you work on a drill while a demo is running.
    """
    names = cluster_names()
    if name is None and DEFAULT_NAME not in names:
        address = os.environ.get("NOMAD_ADDR", "").rpartition("://")[2].removesuffix("/")
        matches = [candidate for candidate in names if address in _http_addresses(candidate)]
        if len(matches) == 1:
            name = matches[0]
    return existing_cluster(name)


def _http_addresses(name: str) -> list[str]:
    try:
        return [node.http_address for node in load_plan(cluster_dir(name)).nodes]
    except ClusterError:
        return []
