"""Choose the cluster that a command acts on: the named one, the one at the shell's address, the only one, or `default`.

The exceptions protect scripts that were written for `default`, whatever other clusters exist when they run.
"""

from collections.abc import Sequence
from enum import Enum, auto
from pathlib import Path
from typing import Final

from raftsim.base.phrases import listed
from raftsim.local_cluster.cluster import owner_of
from raftsim.local_cluster.errors import ClusterError, NoCluster
from raftsim.local_cluster.shell_address import address_variable, clusters_at_address, clusters_possibly_at_address
from raftsim.local_cluster.state_dir import DEFAULT_NAME, cluster_dir, cluster_names, existing_cluster

_NOMAD_ONLY: Final = ("NOMAD_ADDR",)


class Purpose(Enum):
    USE = auto()
    WIPE = auto()  # A script that was written for `default` must not delete another cluster's data.
    START = auto()  # This means `default`, except during a drill, whose repair may be to start its servers.
    CREATE = auto()  # a start with options, which can't apply to a drill
    DESTROY = auto()  # This never infers a cluster, so that a cleanup script can't delete the wrong one.


def select_name(name: str | None, address_variables: Sequence[str], purpose: Purpose = Purpose.USE) -> str:
    """Return the name of the cluster to act on, which may not exist.

    The shell's address comes from the first of `address_variables` that's set. Raises ClusterError if the user has to
    specify the name.
    """
    if name is not None:
        return name
    if purpose is Purpose.CREATE:
        return DEFAULT_NAME
    if purpose is Purpose.DESTROY:
        return _default_for_deletion(address_variables)
    names = cluster_names()
    at_address = clusters_at_address(address_variables)
    drills = [other for other in names if other.startswith("drill-") and owner_of(cluster_dir(other))]
    if drill := _only([other for other in drills if other in at_address]):
        return drill
    if purpose is Purpose.START:
        return _only(drills) or DEFAULT_NAME
    if purpose is Purpose.WIPE and DEFAULT_NAME in names:
        return _default_for_deletion(address_variables)
    if len(at_address) > 1 and DEFAULT_NAME not in at_address:
        raise NoCluster(
            f"{address_variable(address_variables)} could point at cluster {listed(at_address, 'or')}. "
            f"Add {_name_options(at_address)}"
        )
    return _only(at_address) or _only(names) or DEFAULT_NAME


def select_cluster(name: str | None, address_variables: Sequence[str] = _NOMAD_ONLY) -> Path:
    """Return the directory of the existing cluster that `select_name` chooses, or raise ClusterError."""
    return existing_cluster(select_name(name, address_variables))


def _default_for_deletion(address_variables: Sequence[str]) -> str:
    """Return `default`, or raise ClusterError if the shell may be using another local cluster."""
    others = [other for other in clusters_possibly_at_address(address_variables) if other != DEFAULT_NAME]
    if not others:
        return DEFAULT_NAME
    choices = [other for other in cluster_names() if other in (*others, DEFAULT_NAME)]
    verb = "points" if others == clusters_at_address(address_variables) else "may point"
    raise ClusterError(
        f"nothing was deleted, because {address_variable(address_variables)} {verb} at cluster {listed(others, 'or')} "
        f"instead of {DEFAULT_NAME}. Add {_name_options(choices)}"
    )


def _only(names: Sequence[str]) -> str:
    return names[0] if len(names) == 1 else ""


def _name_options(names: Sequence[str]) -> str:
    return listed([f"-name={name}" for name in names], "or")
