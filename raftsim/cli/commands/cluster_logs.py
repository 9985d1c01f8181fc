"""`raftsim cluster logs`: prints the logs of a local cluster's servers."""

from functools import cache

import click

from raftsim.base.errors import Failure
from raftsim.cli.arguments import cluster_arguments
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.commands.cluster_shared import name_option, open_cluster
from raftsim.cli.printing.terminal import in_server_color
from raftsim.local_cluster.merged_logs import merged_logs


@command(
    "logs",
    ("Follow every server's log", "raftsim cluster logs -f"),
    ("Show the leader's log", "raftsim cluster logs leader"),
)
@name_option
@option("follow", "f", help="Keep printing new lines, until you press Ctrl-C or the cluster is destroyed.")
@click.argument("nodes", metavar="[NODE...]", nargs=-1, shell_complete=cluster_arguments.nodes)
def logs(*, name: str | None, follow: bool, nodes: tuple[str, ...]) -> None:
    """Print the servers' logs, merged by time.

    NODE is a server name, 'leader', or 'follower'. The default is every server, including those that are added while
    you follow the logs. Each line starts with its server's name, unless you specify a single server.
    """
    local = open_cluster(name)
    selected = [local.select(node) for node in nodes]
    if len(selected) == 1 and not follow and not selected[0].log_path.exists():
        raise Failure(f"{nodes[0]} has no log yet")
    positions = {server: position for position, server in enumerate(local.nodes)}
    width = max(map(len, positions))

    @cache
    def prefix(server: str) -> str:
        position = positions.setdefault(server, len(positions))
        return "" if len(selected) == 1 else in_server_color(f"{server:<{width}} |", position) + " "

    for lines in merged_logs(local.directory, [node.plan.name for node in selected], follow=follow):
        print("".join(f"{prefix(line.server)}{line.text}\n" for line in lines), end="", flush=True)
