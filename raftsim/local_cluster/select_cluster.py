"""Choose the cluster that a command acts on."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto
from pathlib import Path
from typing import Final

from raftsim.local_cluster.cluster import owner_of
from raftsim.local_cluster.shell_address import clusters_at_address
from raftsim.local_cluster.state_dir import DEFAULT_NAME, cluster_dir, cluster_names, existing_cluster

_NOMAD_ONLY: Final = ("NOMAD_ADDR",)


class Purpose(Enum):
    USE = auto()
    START = auto()  # Scripts rely on this to create `default` next to other clusters, and to restart a drill.
    CREATE_OR_DELETE = auto()  # This never infers a cluster, so that a cleanup script can't delete the wrong one.


def select_name(name: str | None, address_variables: Sequence[str], purpose: Purpose = Purpose.USE) -> str:
    """Return the name of the cluster to act on, which may not exist.

    The shell's address comes from the first of `address_variables` that's set.
    """
    if name is not None:
        return name
    if purpose is Purpose.CREATE_OR_DELETE:
        return DEFAULT_NAME
    names = set(cluster_names())
    at_address = set(clusters_at_address(address_variables))
    drills = {other for other in names if other.startswith("drill-") and owner_of(cluster_dir(other))}
    preferences = (
        drills & at_address,
        drills if purpose is Purpose.START else set(),
        names & {DEFAULT_NAME},
        names,
        at_address if purpose is Purpose.USE else set(),
    )
    return next((min(matches) for matches in preferences if len(matches) == 1), DEFAULT_NAME)


def select_cluster(name: str | None, address_variables: Sequence[str] = _NOMAD_ONLY) -> Path:
    """Return the directory of the existing cluster that `select_name` chooses, or raise ClusterError."""
    return existing_cluster(select_name(name, address_variables))
