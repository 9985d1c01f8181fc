"""The options and notices that the subcommands of `raftsim cluster` share."""

import click

from raftsim.cli.arguments import cluster_arguments
from raftsim.cli.arguments.go_style_options import option
from raftsim.cli.printing.cluster_notices import advise, show_selection
from raftsim.cli.printing.cluster_output import cluster_command
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.gossip_key import accepts_strangers
from raftsim.local_cluster.recovery_journal import is_unfinished
from raftsim.local_cluster.select_cluster import Purpose, select_name
from raftsim.local_cluster.state_dir import existing_cluster
from raftsim.products.programs import adapter_of
from raftsim.products.registry import ADDRESS_VARIABLES

name_option = option(
    "name",
    value="NAME",
    shell_complete=cluster_arguments.clusters,
    help=(
        "The cluster name. Default: the cluster at NOMAD_ADDR, otherwise the only cluster or 'default'. "
        "Without NOMAD_ADDR, another product's address, such as VAULT_ADDR, is used."
    ),
)
node_argument = click.argument("node", metavar="NODE", shell_complete=cluster_arguments.nodes)


def open_cluster(name: str | None, purpose: Purpose = Purpose.USE, *, checks_address: bool = True) -> LocalCluster:
    local = LocalCluster.open(existing_cluster(select_name(name, ADDRESS_VARIABLES, purpose)), adapter_of=adapter_of)
    show_selection(local.directory, checks_address=checks_address and name is None)
    return local


def explain_blocked_bootstrap(local: LocalCluster) -> None:
    holders = ", ".join(local.last_holders_of_data())
    if holders and leader_of(local.status()) is None:
        advise(
            f"The initial servers are wiped, but won't bootstrap a new cluster while there's data on {holders}. "
            f"To start over, wipe {holders} and restart every server. To recover from that data, run",
            cluster_command(local.directory, "recover"),
        )


def warn_of_optional_key(local: LocalCluster) -> None:
    if names := [name for name, node in local.nodes.items() if accepts_strangers(node)]:
        advise(
            f"Warning: a program without the gossip key can join through {', '.join(names)} and read every token. "
            "To require the key, run",
            " && ".join(f"raftsim cluster {verb} -name={local.directory.name}" for verb in ("stop", "start")),
        )


def warn_of_unfinished_recovery(local: LocalCluster) -> None:
    if is_unfinished(local.directory):
        advise("Warning: a recovery is unfinished. To continue it, run", cluster_command(local.directory, "recover"))


def show_no_effect(reason: str) -> None:
    """Report that the cluster was already in the requested state, which isn't an error."""
    print(f"No effect: {reason}")
