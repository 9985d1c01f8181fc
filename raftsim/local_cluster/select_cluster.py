"""Choose the cluster that a command acts on."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from raftsim.local_cluster.cluster import owner_of
from raftsim.local_cluster.shell_address import clusters_at_address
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


def _only_one_at_address(names: list[str], address_variables: Sequence[str]) -> str | None:
    matches = [name for name in clusters_at_address(address_variables) if name in names]
    return matches[0] if len(matches) == 1 else None
