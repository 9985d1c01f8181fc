"""`raftsim cluster`: starts, stops, and injects faults into local clusters, which run in the background."""

from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.base.errors import Failure, failing
from raftsim.base.phrases import counted
from raftsim.cli.arguments import cluster_arguments
from raftsim.cli.arguments.cluster_arguments import custom_machine_settings
from raftsim.cli.arguments.go_style_options import GoGroup, option
from raftsim.cli.printing.cluster_notices import advise, show_selection
from raftsim.cli.printing.cluster_output import cluster_command, export_line, peer_options
from raftsim.cli.printing.fitted_table import Cell, fitted_table
from raftsim.cli.printing.recovery_output import RecoveryDialog
from raftsim.cli.printing.results import announce, command_line, suggestion
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import Style, role_style, show, styled
from raftsim.faults.kinds.processes import Crash, Pause, Stop, Wipe
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_faults import IsolateProcess, LocalFaults
from raftsim.local_cluster.recovery import Recovery
from raftsim.local_cluster.recovery_journal import is_unfinished
from raftsim.local_cluster.replaced_servers import replaced_servers
from raftsim.local_cluster.select_cluster import Purpose, select_name
from raftsim.local_cluster.shell_address import clusters_at_address
from raftsim.local_cluster.state_dir import DEFAULT_NAME, cluster_dir, cluster_names, existing_cluster
from raftsim.products.programs import adapter_of
from raftsim.products.registry import ADDRESS_VARIABLES

_LEADER_WAIT_S = 30.0
_STATUS_COLUMNS = {
    "Name": "name",
    "Pid": "pid",
    "Process": "process",
    "HTTP": "http_address",
    "RPC": "rpc_address",
    "Role": "role",
    "Term": "term",
    "Commit": "commit_index",
    "Applied": "applied_index",
    "Member": "membership",
}


_name_option = option(
    "name",
    value="NAME",
    shell_complete=cluster_arguments.clusters,
    help=(
        "The cluster name. Default: the drill at NOMAD_ADDR, then 'default' if it exists, otherwise the only cluster "
        "or the one at NOMAD_ADDR. Without NOMAD_ADDR, another product's address, such as VAULT_ADDR, is used."
    ),
)
_node_argument = click.argument("node", metavar="NODE", shell_complete=cluster_arguments.nodes)


class ClusterGroup(GoGroup):
    """A command group that reports a ClusterError from any of its subcommands as a Failure."""

    def invoke(self, ctx: click.Context) -> Any:
        with failing(ClusterError):
            return super().invoke(ctx)


@click.group("cluster", cls=ClusterGroup)
def cluster() -> None:
    """Create, start, and inject faults into local clusters."""


@cluster.command(
    "start",
    ("Start a three-server cluster", "raftsim cluster start"),
    ("Start a cluster with a custom state machine", "raftsim cluster start -machine=tickets.py:Tickets"),
)
@option(
    "name",
    value="NAME",
    help=(
        "The cluster name. Default: the cluster of a running drill, then the only cluster if there's just one, "
        "otherwise 'default'. With options that configure a cluster, the default is always 'default'."
    ),
)
@option("nodes", value="N", type=int, help="Number of servers. Default: 3.")
@option("http-port", value="PORT", type=int, help="The first HTTP port, or 0 for any free ports. Default: 4646.")
@option(
    "rpc-port", value="PORT", type=int, help="The first port for peer traffic, or 0 for any free ports. Default: 4647."
)
@option(
    "raft-protocol", value="2|3", type=int, help="The Raft protocol version that the operator API emulates. Default: 2."
)
@option(
    "data-dir",
    value="DIR",
    help="The directory where the servers store their data. Default: inside the cluster's directory.",
)
@option("tls", default=None, help="Generate certificates and use TLS for both client and peer traffic.")
@option("acl", default=None, help="Enable ACLs, so that requests need a token.")
@option("machine", value="NAME", help="Run a custom state machine, such as tickets.py:Tickets, on every server.")
@option("autopilot", default=None, help="Have the leader promote stable servers and remove dead ones.")
def start(*, name: str | None, **settings: Any) -> None:
    """Start a cluster, or any of its servers that are down.

    The cluster is created the first time you start it, and you can't change its options afterward. The servers listen
    on 127.0.0.1. The first server uses the ports you specify, and each additional server adds 10 to them.

    A server that you removed and replaced stays down.
    """
    if settings["data_dir"]:
        settings["data_dir"] = str(Path(settings["data_dir"]).absolute())
    settings = {key: value for key, value in settings.items() if value is not None}
    if "machine" in settings:
        settings["config"] = custom_machine_settings(settings.pop("machine"))
    selected = select_name(name or None, ADDRESS_VARIABLES, Purpose.CREATE_OR_DELETE if settings else Purpose.START)
    local, is_new = _open_or_create(cluster_dir(selected), settings)
    try:
        if not local.owner():
            local.keep()
        is_first = is_new and len(cluster_names()) == 1  # There's no local cluster to mistake it for.
        show_selection(local.directory, checks_address=not (name or is_first), expects_lasting_data=True)
        if local.owner() and DEFAULT_NAME not in cluster_names():
            advise("For a cluster that keeps its data, run", "raftsim cluster start -http-port=0 -rpc-port=0")
        _warn_of_unfinished_recovery(local)
        started = _start_servers(local)
    except BaseException:
        if is_new:
            local.destroy()
        raise
    show(f"==> Cluster {selected}: {_start_summary(local, len(started))}, state in {local.directory}")
    for node in local.plan.nodes:
        print(f"    {node.name:<3} http {node.http_address}  rpc {node.rpc_address}")
    leader = local.await_leader(_LEADER_WAIT_S)
    if leader is None:
        _explain_blocked_bootstrap(local)
        raise Failure(
            f"No leader was elected within {_LEADER_WAIT_S:g} s",
            f"restore the quorum:\n    {cluster_command(local.directory, 'recover')}",
        )
    print(f"==> Leader elected: {styled(leader.name, Style.LEADER)}, term {leader.term}")
    print(command_line(export_line(local.environment(leader.http_address)), indent=""))
    if is_new and local.plan.spec.acl:
        print(suggestion("==> ACLs are enabled. To create the initial token, run", "raftsim acl bootstrap"))


def _start_servers(local: LocalCluster) -> list[str]:
    replaced = replaced_servers(local)
    for name in replaced:
        command = cluster_command(local.directory, "node start", name)
        advise(f"{name} stays down, because it was replaced. To start it anyway, run", command)
    if not local.owner():
        return local.start(skip=replaced)
    # The process that owns the cluster is responsible for restarting its servers.
    return [local.restart(name) for name, node in local.nodes.items() if node.state() == DEAD and name not in replaced]


def _start_summary(local: LocalCluster, started: int) -> str:
    states = [node.state() for node in local.nodes.values()]
    counts = {"started": started, "already up": states.count(RUNNING) - started, "paused": states.count(PAUSED)}
    return ", ".join(f"{counted(count, 'server')} {state}" for state, count in counts.items() if count > 0)


@cluster.command("status", ("Get the status in a script", "raftsim cluster status -json"))
@_name_option
@option("json", dest="as_json", help="Output a JSON list with one object per server.")
def status(*, name: str | None, as_json: bool) -> None:
    """Show the status of every server.

    The table lists each server's process, addresses, role, log indexes, and membership. If it doesn't fit the terminal,
    the Applied, Pid, and Commit columns are omitted in that order. Piped output always has every column.

    The Member column ('membership' in JSON) is voter, non-voter, removed, none (not known to have joined), or unknown
    (no majority confirms a committed configuration).
    """
    statuses = _open(name).status()
    if as_json:
        show_json([status.plain() for status in statuses])
        return
    rows = [[_status_cell(key, server.plain()[key]) for key in _STATUS_COLUMNS.values()] for server in statuses]
    print(fitted_table(rows, headings=[list(_STATUS_COLUMNS)], empty="-", optional=("Applied", "Pid", "Commit")))


def _status_cell(key: str, value: object) -> Cell:
    text = "" if value is None else str(value)
    return Cell(text, role_style(text) if key in ("process", "role") else None)


@cluster.command("stop")
@_name_option
def stop(*, name: str | None) -> None:
    """Stop a cluster but keep its data."""
    local = _open(name)
    local.stop()
    print(f"Stopped cluster {local.directory.name}")


@cluster.command("destroy")
@option("name", value="NAME", shell_complete=cluster_arguments.clusters, help="The cluster name. Default: default.")
def destroy(*, name: str | None) -> None:
    """Stop a cluster and delete it, along with its data.

    If the cluster was started with -data-dir, the data in that directory is kept.
    """
    local = _open(name, Purpose.CREATE_OR_DELETE)
    local.destroy()
    data_note = f" (kept the data in {local.plan.spec.data_dir})" if local.plan.spec.data_dir else ""
    show(f"Destroyed cluster {local.directory.name}{data_note}")


@cluster.command("env", ("Point your shell at the cluster", "eval $(raftsim cluster env)"))
@_name_option
def env(*, name: str | None) -> None:
    """Print the environment variables that clients need.

    They contain the address of a running server and the paths of any TLS files. If possible, the server is a member
    that isn't isolated and has a current leader.
    """
    local = _open(name, checks_address=False)
    line = export_line(local.environment(local.entry_point().http_address))
    # The shell passes the paths on unchanged, so they need the file system's encoding.
    sys.stdout.buffer.write(os.fsencode(f"{line}\n"))


@cluster.command("logs", ("Show the leader's log", "raftsim cluster logs leader"))
@_name_option
@_node_argument
def logs(*, name: str | None, node: str) -> None:
    """Print a server's log.

    NODE is a server name, 'leader', or 'follower'.
    """
    path = _open(name).select(node).log_path
    try:
        with path.open(encoding="utf-8", errors="replace") as log:
            shutil.copyfileobj(log, sys.stdout)
    except FileNotFoundError:
        raise Failure(f"{node} has no log yet") from None


# The aliases are the words that scenarios and plans use for the same actions.
@cluster.group("node", cls=GoGroup, aliases={"crash": "kill", "freeze": "pause", "reboot": "restart"})
def node_group() -> None:
    """Break or repair a single server. NODE is a server name, 'leader', or 'follower'."""


def _node_command(verb: str, example: str, node: str) -> Callable[[Callable[..., None]], click.Command]:
    """Declare a command that takes -name and NODE, with an example that targets `node`."""
    declare = node_group.command(verb, (example, f"raftsim cluster node {verb} {node}"))
    return lambda function: declare(_name_option(_node_argument(function)))


@_node_command("kill", "Kill the leader", "leader")
def kill(*, name: str | None, node: str) -> None:
    """Kill a server's process (SIGKILL)."""
    print(f"Killed {LocalFaults(_open(name)).inject(Crash, node)}")


@_node_command("stop", "Shut down a follower", "follower")
def stop_node(*, name: str | None, node: str) -> None:
    """Shut down a server gracefully (SIGTERM)."""
    print(f"Stopped {LocalFaults(_open(name)).inject(Stop, node)}")


@_node_command("start", "Start a server that you stopped", "n2")
def start_node(*, name: str | None, node: str) -> None:
    """Start a server that's down."""
    local = _open(name)
    server = local.select(node)
    if server.state() != DEAD:
        raise Failure(f"{server.plan.name} is already running")
    print(f"Started {local.restart(server.plan.name)}")


@_node_command("restart", "Bring a server back up", "n2")
def restart(*, name: str | None, node: str) -> None:
    """Restart a server with its existing data.

    If the server is running, it's stopped first.
    """
    local = _open(name)
    print(f"Restarted {local.restart(node)}")
    _explain_blocked_bootstrap(local)


def _explain_blocked_bootstrap(local: LocalCluster) -> None:
    holders = ", ".join(local.last_holders_of_data())
    if holders and leader_of(local.status()) is None:
        advise(
            f"The initial servers are wiped, but won't bootstrap a new cluster while there's data on {holders}. "
            f"To start over, wipe {holders} and restart every server. To recover from that data, run",
            cluster_command(local.directory, "recover"),
        )


@node_group.command("add", ("Start a fourth server", "raftsim cluster node add"))
@_name_option
def add(*, name: str | None) -> None:
    """Start an additional server with an empty disk.

    The new server waits until you add it to the Raft configuration.
    """
    local = _open(name)
    node = local.add()
    if local.directory.name not in clusters_at_address(["NOMAD_ADDR"]):
        advise("First, point your shell at this cluster", f'eval "$({cluster_command(local.directory, "env")})"')
    print(f"Started {node.name}  http {node.http_address}  rpc {node.rpc_address}")
    add_peer = f"raftsim operator raft add-peer {peer_options(node)}"
    print(suggestion("To add it to the cluster, run", add_peer))


@_node_command("wipe", "Simulate losing a server's disk", "n2")
def wipe(*, name: str | None, node: str) -> None:
    """Kill a server and delete its log and snapshots.

    This simulates a lost disk. The server stays down until you restart it.
    """
    print(f"Wiped {LocalFaults(_open(name)).inject(Wipe, node)}")


@_node_command("readdress", "Move a server to a new address", "n2")
def readdress(*, name: str | None, node: str) -> None:
    """Restart a server at a different peer address.

    The server keeps its data. This requires Raft protocol 3.
    """
    moved = _open(name).readdress(node)
    print(f"Moved {moved.name}  rpc {moved.rpc_address}")


@_node_command("pause", "Pause the leader", "leader")
def pause(*, name: str | None, node: str) -> None:
    """Pause a server's process (SIGSTOP).

    The server's connections stay open, but it stops responding.
    """
    print(f"Paused {LocalFaults(_open(name)).inject(Pause, node)}")


@_node_command("resume", "Resume a server", "n1")
def resume(*, name: str | None, node: str) -> None:
    """Resume a paused server."""
    print(f"Resumed {_open(name).resume(node)}")


@_node_command("isolate", "Isolate the leader", "leader")
def isolate(*, name: str | None, node: str) -> None:
    """Isolate a server from all of its peers.

    Clients can still reach the server. It stays isolated until you restart it or run 'raftsim cluster heal'.
    """
    print(f"Isolated {LocalFaults(_open(name)).inject(IsolateProcess, node)}")


@cluster.command("heal", ("Heal all partitions", "raftsim cluster heal"))
@_name_option
def heal(*, name: str | None) -> None:
    """Restore all network links between running servers."""
    print(f"Healed all links on {', '.join(LocalFaults(_open(name)).heal_running())}")


@cluster.command(
    "recover",
    ("Bring back a cluster that has no leader", "raftsim cluster recover"),
    ("Show the steps, and what they may lose", "raftsim cluster recover -dry-run"),
)
@_name_option
@option("dry-run", help="Print the steps without running them.")
@option("yes", help="Don't ask for confirmation before a step that may lose data.")
def recover(*, name: str | None, dry_run: bool, yes: bool) -> None:
    """Recover a cluster from quorum loss.

    This resumes paused servers, clears injected faults, and starts the members that are down, which loses nothing.

    If too few voters still have their data, it compares the logs and asks for confirmation. It then stops every server,
    keeps a backup, recovers the most up-to-date log with peers.json, and adds the other members back.

    If the command is interrupted, run it again. It exits with 0 once the cluster has a quorum.
    """
    local = _open(name)
    dialog = RecoveryDialog(local, asks=not (yes or dry_run))
    recovery = Recovery(local, dialog)
    if dry_run:
        recovery.preview()
        announce("Dry run: nothing was changed")
        return
    try:
        dialog.show_result(recovery.run())
    finally:
        _warn_of_unfinished_recovery(local)


def _warn_of_unfinished_recovery(local: LocalCluster) -> None:
    if is_unfinished(local.directory):
        advise("Warning: a recovery is unfinished. To continue it, run", cluster_command(local.directory, "recover"))


def _open(name: str | None, purpose: Purpose = Purpose.USE, *, checks_address: bool = True) -> LocalCluster:
    local = LocalCluster.open(existing_cluster(select_name(name, ADDRESS_VARIABLES, purpose)), adapter_of=adapter_of)
    show_selection(local.directory, checks_address=checks_address and name is None)
    return local


def _open_or_create(directory: Path, settings: dict[str, Any]) -> tuple[LocalCluster, bool]:
    """Return the cluster and whether it was just created.

    Raises Failure if the cluster already exists with different options.
    """
    if not directory.exists():
        return LocalCluster.create(directory, ClusterSpec(**settings, faults=True)), True
    local = LocalCluster.open(directory, adapter_of=adapter_of)
    if changed := [key for key, value in settings.items() if getattr(local.plan.spec, key) != value]:
        flags = ["-machine" if key == "config" else f"-{key.replace('_', '-')}" for key in changed]
        raise Failure(
            f"Cluster {directory.name} already exists with different options ({', '.join(flags)})",
            "start it without these options, or delete it along with its data:\n"
            f"    raftsim cluster destroy -name={directory.name}",
        )
    return local, False
