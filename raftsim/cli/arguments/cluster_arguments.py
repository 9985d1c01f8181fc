"""Arguments of the commands that manage local clusters: cluster names and server names."""

import click

from raftsim.cli.arguments.shell_completion import starting_with
from raftsim.local_cluster.cluster import SELECTORS
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.select_cluster import select_cluster
from raftsim.local_cluster.state_dir import cluster_names
from raftsim.products.registry import ADDRESS_VARIABLES


def clusters(_: click.Context, __: click.Parameter, incomplete: str) -> list[str]:
    """Complete the names of local clusters."""
    return starting_with(incomplete, cluster_names())


def nodes(ctx: click.Context, _: click.Parameter, incomplete: str) -> list[str]:
    """Complete server names, plus `leader` and `follower`.

    The servers come from the cluster specified by -name, or from the only cluster if -name isn't set.
    """
    try:
        plan = load_plan(select_cluster(ctx.params.get("name"), ADDRESS_VARIABLES))
    except ClusterError:
        return []
    return starting_with(incomplete, [*(node.name for node in plan.nodes), *SELECTORS])
