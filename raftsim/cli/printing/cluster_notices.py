"""Tells the user which local cluster a command acts on. Everything goes to stderr, because scripts read stdout."""

import sys
from contextlib import suppress
from pathlib import Path

from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.terminal import show
from raftsim.local_cluster.cluster import is_temporary, owner_command, owner_of
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.shell_address import address_variable, clusters_at_address, is_address_elsewhere
from raftsim.local_cluster.state_dir import cluster_names
from raftsim.products.registry import ADDRESS_VARIABLES


def show_selection(directory: Path, *, checks_address: bool, is_starting: bool = False) -> None:
    """Name the cluster if there are several, and warn if it may not be the one that the user means."""
    name = directory.name
    has_others = len(cluster_names()) > 1
    if has_others:
        show(f"Using cluster {name}", stream=sys.stderr)
    if is_temporary(directory) and (has_others or is_starting):
        show(f"Warning: cluster {name} is temporary. {_fate(directory)}", stream=sys.stderr)
    variable = address_variable(ADDRESS_VARIABLES)
    if checks_address and variable and is_address_elsewhere(name, ADDRESS_VARIABLES):
        at_address = clusters_at_address(ADDRESS_VARIABLES)
        warning = f"Warning: cluster {name} isn't the one at {variable}."
        if len(at_address) != 1:
            show(warning, stream=sys.stderr)
        elif is_starting:
            advise(f"{warning} To start that one, run", f"raftsim cluster start -name={at_address[0]}")
        else:
            show(f"{warning} To act on that one, add -name={at_address[0]}.", stream=sys.stderr)


def advise(introduction: str, command: str) -> None:
    print(suggestion(introduction, command, stream=sys.stderr), file=sys.stderr)


def _fate(directory: Path) -> str:
    command = owner_command(directory)
    moment = f"the {command} exits" if owner_of(directory) else f"the next {command} starts"
    with suppress(ClusterError):  # `cluster destroy` also accepts a cluster without a readable plan.
        if data_dir := load_plan(directory).spec.data_dir:
            return f"It's deleted when {moment}, but its data stays in {data_dir}."
    return f"Its data is deleted when {moment}."
