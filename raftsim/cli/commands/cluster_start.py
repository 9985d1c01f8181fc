"""`raftsim cluster start`: creates a local cluster, or starts the servers that are down."""

import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from raftsim.agent.process import PAUSED, RUNNING
from raftsim.base.errors import Failure
from raftsim.base.phrases import counted
from raftsim.cli.arguments.cluster_machine import custom_machine_settings
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.commands.cluster_resize import resizer
from raftsim.cli.commands.cluster_shared import (
    explain_blocked_bootstrap,
    warn_of_optional_key,
    warn_of_unfinished_recovery,
)
from raftsim.cli.printing.cluster_notices import advise, show_selection
from raftsim.cli.printing.cluster_output import cluster_command, export_line, name_options
from raftsim.cli.printing.results import command_line, suggestion
from raftsim.cli.printing.tables import show_hint
from raftsim.cli.printing.terminal import Style, is_terminal, show, styled
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_lock import cluster_lock
from raftsim.local_cluster.cluster_spec import ClusterSpec, is_incomplete
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.destroy import empty_cluster
from raftsim.local_cluster.live_view import link_live_view
from raftsim.local_cluster.removed_servers import removed_servers
from raftsim.local_cluster.select_cluster import Purpose, select_name
from raftsim.local_cluster.state_dir import DEFAULT_NAME, cluster_dir, cluster_names
from raftsim.products.programs import adapter_of
from raftsim.products.registry import ADDRESS_VARIABLES

_LEADER_WAIT_S = 30.0


@command(
    "start",
    ("Start a three-server cluster", "raftsim cluster start"),
    ("Start a cluster with a custom state machine", "raftsim cluster start -machine=tickets.py:Tickets"),
)
@option(
    "name",
    value="NAME",
    help="The cluster name. Default: 'default', or a running drill's cluster if you pass no other options.",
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

    A server that you removed stays down, once a majority has stored its removal. One that autopilot removed starts and
    is added back. An interrupted 'cluster node add -voter' or 'cluster node remove' is completed or undone.
    """
    if settings["data_dir"]:
        settings["data_dir"] = str(Path(settings["data_dir"]).absolute())
    settings = {key: value for key, value in settings.items() if value is not None}
    if "machine" in settings:
        settings["config"] = custom_machine_settings(settings.pop("machine"))
    selected = select_name(name or None, ADDRESS_VARIABLES, Purpose.CREATE if settings else Purpose.START)
    directory = cluster_dir(selected)
    with ExitStack() as lock:
        lock.enter_context(cluster_lock(directory, makes_directory=True))
        local, is_new = _open_or_create(directory, settings)
        try:
            if local.owner():
                lock.close()  # The owner starts the servers.
            else:
                local.keep()
                local.end_unsettled_processes()  # first, because only a server that's down can stay down
            is_first = is_new and len(cluster_names()) == 1  # There's no local cluster to mistake it for.
            show_selection(local.directory, checks_address=not (name or is_first), is_starting=True)
            if local.owner() and DEFAULT_NAME not in cluster_names():
                advise("For a cluster that keeps its data, run", "raftsim cluster start -http-port=0 -rpc-port=0")
            warn_of_unfinished_recovery(local)
            started = local.start() if is_new else _start_servers(local)
        except BaseException:
            if is_new:
                local.destroy()
            raise
    show(f"==> Cluster {selected}: {_start_summary(local, len(started))}, state in {local.directory}")
    for node in local.plan.nodes:
        print(f"    {node.name:<3} http {node.http_address}  rpc {node.rpc_address}")
    warn_of_optional_key(local)
    leader = local.await_leader(_LEADER_WAIT_S)
    if leader and _settle_membership(local, leader, started):
        leader = local.await_leader(_LEADER_WAIT_S)
    if leader is None and local.is_stopped():
        raise Failure(
            "The servers stopped before they elected a leader",
            f"to see why, run:\n    {cluster_command(local.directory, 'logs')}",
        )
    if leader is None:
        explain_blocked_bootstrap(local)
        raise Failure(
            f"No leader was elected within {_LEADER_WAIT_S:g} s",
            f"restore the quorum:\n    {cluster_command(local.directory, 'recover')}",
        )
    print(f"==> Leader elected: {styled(leader.name, Style.LEADER)}, term {leader.term}")
    print(command_line(export_line(local.environment(leader.http_address)), indent=""))
    if is_new and local.plan.spec.acl:
        print(suggestion("==> ACLs are enabled. To create the initial token, run", "raftsim acl bootstrap"))
    if is_new and is_terminal(sys.stdout):
        attach = " ".join(["raftsim ui -attach", *name_options(local.directory)])
        show_hint(f"to open the dashboard and the web UI, run:\n    {attach}")


def _open_or_create(directory: Path, settings: dict[str, Any]) -> tuple[LocalCluster, bool]:
    """Return the cluster and whether it was just created.

    Raises Failure if the cluster already exists with different options.
    """
    if is_incomplete(directory):
        empty_cluster(directory)
        local = LocalCluster.create(directory, ClusterSpec(**settings, faults=True))
        link_live_view(directory)
        return local, True
    local = LocalCluster.open(directory, adapter_of=adapter_of)
    if changed := [key for key, value in settings.items() if getattr(local.plan.spec, key) != value]:
        flags = ["-machine" if key == "config" else f"-{key.replace('_', '-')}" for key in changed]
        raise Failure(
            f"Cluster {directory.name} already exists with different options ({', '.join(flags)})",
            "start it without these options, or delete it along with its data:\n"
            f"    raftsim cluster destroy -name={directory.name}",
        )
    return local, False


def _start_servers(local: LocalCluster) -> list[str]:
    removed = removed_servers(local)
    for name in removed:
        command = cluster_command(local.directory, "node start", name)
        advise(f"{name} stays down, because it was removed. To start it anyway, run", command)
    return local.start_stopped(skip=removed)


def _settle_membership(local: LocalCluster, leader: NodeStatus, started: list[str]) -> bool:
    """Finish interrupted changes, and add back the servers that autopilot removed. Return whether there may be any."""
    members = {server["id"] for server in leader.raft["configuration"]["servers"]} if leader.raft else set()
    plan = local.plan
    outsiders = [node.name for node in plan.nodes if node.name in started and node.id not in members]
    if plan.spec.program or not (outsiders or plan.joining or plan.leaving or plan.deleted):
        return False
    changes = resizer(local)
    if added := changes.finish_changes():
        print(f"==> Finished adding {added.name} as a voter")
    if plan.leaving and not local.plan.leaving:
        print(f"==> {'Cancelled' if plan.leaving in local.nodes else 'Finished'} the removal of {plan.leaving}")
    for name in outsiders:
        if name in local.nodes and changes.rejoin(name):
            print(f"==> Added {name} back as a non-voter, because autopilot had removed it")
    return True


def _start_summary(local: LocalCluster, started: int) -> str:
    states = [node.state() for node in local.nodes.values()]
    counts = {"started": started, "already up": states.count(RUNNING) - started, "paused": states.count(PAUSED)}
    return ", ".join(f"{counted(count, 'server')} {state}" for state, count in counts.items() if count > 0)
