"""Find the local clusters that the shell's address variables point to."""

from __future__ import annotations

import os
from collections.abc import Sequence

from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names
from raftsim.network.addresses import LOOPBACK


def address_variable(address_variables: Sequence[str]) -> str:
    """Return the first of these variables that's set, or "" if none is."""
    return next(filter(os.environ.get, address_variables), "")


def clusters_at_address(address_variables: Sequence[str]) -> list[str]:
    """Return the names of the clusters with a server at the address in the first of these variables that's set."""
    url = os.environ.get(address_variable(address_variables), "")
    address = url.rpartition("://")[2].removesuffix("/").replace("localhost:", f"{LOOPBACK}:")
    return [name for name in cluster_names() if address in _http_addresses(name)]


def is_address_elsewhere(name: str, address_variables: Sequence[str]) -> bool:
    """Return whether the shell's address is known not to be this cluster's. A corrupt plan doesn't prove that."""
    at_address = clusters_at_address(address_variables)
    return name not in at_address and bool(at_address or _http_addresses(name))


def _http_addresses(name: str) -> list[str]:
    try:
        return [node.http_address for node in load_plan(cluster_dir(name)).nodes]
    except ClusterError:
        return []
