"""`raftsim cluster node add` and `raftsim cluster node remove`: grow and shrink a local cluster."""

from functools import partial

from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.commands.cluster_shared import (
    name_option,
    node_argument,
    open_cluster,
    show_no_effect,
    warn_of_optional_key,
)
from raftsim.cli.dashboard.shell_commands import curl_command, wrap_command
from raftsim.cli.printing.cluster_notices import advise
from raftsim.cli.printing.cluster_output import cluster_command
from raftsim.cli.printing.results import command_line, suggestion
from raftsim.cli.printing.terminal import terminal_width
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import ApiRequest
from raftsim.local_cluster.resize import Resizer
from raftsim.local_cluster.shell_address import clusters_at_address, points_at


@command(
    "add",
    ("Add a voter", "raftsim cluster node add -voter"),
    ("Start a server that you'll add yourself", "raftsim cluster node add"),
)
@name_option
@option("voter", help="Also add the server to the Raft configuration, and promote it once it has caught up.")
def add(*, name: str | None, voter: bool) -> None:
    """Start an additional server with an empty disk.

    With -voter, the command prints each request that it sends to the leader. If it's interrupted, run it again to
    continue with the same server. Without -voter, the server waits until you add it to the Raft configuration.
    """
    local = open_cluster(name)
    node = resizer(local).add_voter() if voter else resizer(local).add_server()
    warn_of_optional_key(local)
    addresses = f"http {node.http_address}  rpc {node.rpc_address}"
    if voter:
        print(f"Added {node.name} as a voter  {addresses}")
        return
    if local.directory.name not in clusters_at_address(["NOMAD_ADDR"]):
        advise("First, point your shell at this cluster", _point_shell(local))
    print(f"Started {node.name}  {addresses}")
    print(suggestion("To add it to the cluster, run", f"raftsim operator raft add-peer {node.name}"))


@command("remove", ("Remove a server for good", "raftsim cluster node remove n3"))
@name_option
@node_argument
def remove(*, name: str | None, node: str) -> None:
    """Remove a server from the cluster, and delete its files.

    The command prints the request that it sends to the leader. It only stops the server and deletes its files once the
    removal is committed. If it's interrupted, run it again. A deleted server's name and ports aren't used again.
    """
    local = open_cluster(name)
    was_deleted = any(server.name == node for server in local.plan.deleted)
    removed = resizer(local).remove(node)
    if was_deleted:
        show_no_effect(f"{removed.name} is already deleted")
        return
    print(f"Removed {removed.name} and deleted its files", flush=True)
    if points_at(removed, ["NOMAD_ADDR"]):
        advise(f"NOMAD_ADDR points at {removed.name}. To use another server, run", _point_shell(local))


def resizer(local: LocalCluster) -> Resizer:
    """Return a Resizer that prints each request as a curl command."""
    return Resizer(local, partial(_show_request, local))


def _show_request(local: LocalCluster, server: ClusterNode, request: ApiRequest) -> None:
    words, width = curl_command(local, server, request), terminal_width()
    lines = wrap_command(words, width) if width else [" ".join(words)]
    print("\n".join(command_line(line, indent="") for line in lines), flush=True)


def _point_shell(local: LocalCluster) -> str:
    return f'eval "$({cluster_command(local.directory, "env")})"'
