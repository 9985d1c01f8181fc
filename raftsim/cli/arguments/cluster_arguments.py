"""Arguments of the commands that manage local clusters: cluster names, server names, and `-machine`."""

from __future__ import annotations

import click

from raftsim.agent import ConfigError
from raftsim.agent.import_state_machine import absolute, import_state_machine
from raftsim.base.errors import BAD_INPUT, failing
from raftsim.cli.arguments.machine_arguments import check_machine
from raftsim.cli.arguments.shell_completion import starting_with
from raftsim.local_cluster.cluster import SELECTORS
from raftsim.local_cluster.cluster_spec import MACHINE, load_plan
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


def custom_machine_settings(name: str) -> dict[str, str]:
    """Return the settings that make every server in a local cluster run this state machine.

    The state machine is imported here so that any error is raised immediately, as a Failure. Its path is made absolute
    so that the servers can find it from any directory.
    """
    if not name:
        return {}
    check_machine(name)
    with failing(ConfigError, code=BAD_INPUT):
        import_state_machine(name)
    return {MACHINE: absolute(name)}
