"""Choose the cluster that a command acts on."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from raftsim.local_cluster.cluster import owner_of
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.state_dir import DEFAULT_NAME, cluster_dir, cluster_names, existing_cluster

_NOMAD_ONLY: Final = ("NOMAD_ADDR",)


def select_cluster(name: str | None, address_variables: Sequence[str] = _NOMAD_ONLY) -> Path:
    """Return the directory of the cluster `name`, or raise ClusterError.

    Without a name, use the drill at the shell's address, `default`, the only cluster, or the only cluster at that
    address. The address comes from the first of `address_variables` that's set.
    """
    if name is None:
        name = drill_at_address(address_variables)
    if name is None and DEFAULT_NAME not in cluster_names():
        name = _only_one_at_address(cluster_names(), address_variables)
    return existing_cluster(name)


def running_drills() -> list[str]:
    """Return the names of the clusters that belong to a running drill."""
    return [name for name in cluster_names() if name.startswith("drill-") and owner_of(cluster_dir(name))]


def drill_at_address(address_variables: Sequence[str] = _NOMAD_ONLY) -> str | None:
    """Return the name of the running drill's cluster at the shell's address, if there is one."""
    return _only_one_at_address(running_drills(), address_variables)


def clusters_at_address(address_variables: Sequence[str]) -> list[str]:
    """Return the names of the clusters with a server at the address in the first of these variables that's set."""
    url = next(filter(None, map(os.environ.get, address_variables)), "")
    address = url.rpartition("://")[2].removesuffix("/")
    return [name for name in cluster_names() if address in _http_addresses(name)]


def _only_one_at_address(names: list[str], address_variables: Sequence[str]) -> str | None:
    matches = [name for name in clusters_at_address(address_variables) if name in names]
    return matches[0] if len(matches) == 1 else None


def _http_addresses(name: str) -> list[str]:
    try:
        return [node.http_address for node in load_plan(cluster_dir(name)).nodes]
    except ClusterError:
        return []
