"""`raftsim cluster node` and `raftsim cluster heal`: break and repair the servers of a local cluster."""

from collections.abc import Callable

import click

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.base.phrases import listed
from raftsim.cli.arguments.go_style_options import GoGroup, Lazy, command, option
from raftsim.cli.commands.cluster_shared import (
    explain_blocked_bootstrap,
    name_option,
    node_argument,
    open_cluster,
    show_no_effect,
    warn_of_optional_key,
)
from raftsim.cli.printing.cluster_output import cluster_command
from raftsim.cli.printing.tables import show_hint
from raftsim.faults.catalog import STEP_FAULTS
from raftsim.faults.fault import Needs
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import Isolate
from raftsim.faults.kinds.processes import Crash, Pause, PowerOff, Stop, Wipe
from raftsim.local_cluster.catching_up import await_caught_up
from raftsim.local_cluster.clear_faults import clear_faults
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.local_faults import LocalFaults
from raftsim.local_cluster.select_cluster import Purpose


def _derived_commands() -> dict[str, Lazy]:
    """Return a command for each of the catalog's live faults that doesn't have one in this module."""
    summaries = {
        name: kind.summary().removesuffix(".")
        for name, kind in STEP_FAULTS.items()
        if kind.needs < Needs.SIMULATION and kind not in (Crash, PowerOff, Stop, Wipe, Pause, Isolate)
    }
    summaries[DiskFault.name] = "Inject or clear a disk fault"
    return {name: Lazy(f"raftsim.cli.commands.cluster_server_faults:{name}", text) for name, text in summaries.items()}


# The aliases are the words that scenarios and plans use for the same actions.
@click.group(
    "node",
    cls=GoGroup,
    aliases={"crash": "kill", "power_off": "power-off", "freeze": "pause", "reboot": "restart"},
    lazy={
        "add": Lazy("raftsim.cli.commands.cluster_resize:add", "Start an additional server with an empty disk"),
        "remove": Lazy(
            "raftsim.cli.commands.cluster_resize:remove", "Remove a server from the cluster, and delete its files"
        ),
        **_derived_commands(),
    },
)
def node_group() -> None:
    """Break or repair a single server. NODE is a server name, 'leader', 'follower' (a random one), or 'follower:N'."""


def _node_command(verb: str, example: str, node: str) -> Callable[[Callable[..., None]], click.Command]:
    """Declare a command that takes -name and NODE, with an example that targets `node`."""
    declare = node_group.command(verb, (example, f"raftsim cluster node {verb} {node}"))
    return lambda function: declare(name_option(node_argument(function)))


@_node_command("kill", "Kill the leader", "leader")
def kill(*, name: str | None, node: str) -> None:
    """Kill a server's process (SIGKILL)."""
    _take_down(open_cluster(name), node, Crash, "Killed")


@_node_command("power-off", "Lose the leader's host", "leader")
def power_off(*, name: str | None, node: str) -> None:
    """Simulate a power loss on a server's host.

    The server goes silent, without refusing or resetting any connection, until you restart it. Its process is suspended
    (SIGSTOP) and never runs again.
    """
    _take_down(open_cluster(name), node, PowerOff, "Powered off")


@_node_command("stop", "Shut down a follower", "follower")
def stop_node(*, name: str | None, node: str) -> None:
    """Shut down a server gracefully (SIGTERM)."""
    _take_down(open_cluster(name), node, Stop, "Stopped")


def _take_down(local: LocalCluster, node: str, kind: type[Crash | PowerOff | Stop], done: str) -> None:
    server = local.select(node)
    if server.state() == DEAD:
        show_no_effect(f"{server.plan.name} is not running")
    else:
        print(f"{done} {LocalFaults(local).inject(kind, server.plan.name)}")


@_node_command("start", "Start a server that you stopped", "n2")
def start_node(*, name: str | None, node: str) -> None:
    """Start a server that's down."""
    local = open_cluster(name)
    server = local.select(node)
    if server.state() != DEAD:
        show_no_effect(f"{server.plan.name} is already running")
    else:
        print(f"Started {local.restart(server.plan.name)}")


@_node_command("restart", "Bring a server back up", "n2")
@option("wait", help="Wait until the server has caught up and has its vote, so that it's safe to restart the next one.")
def restart(*, name: str | None, node: str, wait: bool) -> None:
    """Restart a server with its existing data.

    If the server is running, it's stopped first.
    """
    local = open_cluster(name)
    server = local.restart(node)
    print(f"Restarted {server}", flush=True)
    warn_of_optional_key(local)
    explain_blocked_bootstrap(local)
    if wait:
        await_caught_up(local, server)


@_node_command("wipe", "Simulate losing a server's disk", "n2")
def wipe(*, name: str | None, node: str) -> None:
    """Kill a server and delete its log and snapshots.

    This simulates a lost disk. The server stays down until you restart it.

    If 'default' exists, but NOMAD_ADDR points at another local cluster that isn't a drill, you must pass -name.
    """
    print(f"Wiped {LocalFaults(open_cluster(name, Purpose.WIPE)).inject(Wipe, node)}")


@_node_command("readdress", "Move a server to a new address", "n2")
def readdress(*, name: str | None, node: str) -> None:
    """Restart a server at a different peer address.

    The server keeps its data. This requires Raft protocol 3.
    """
    local = open_cluster(name)
    moved = local.readdress(node)
    warn_of_optional_key(local)
    print(f"Moved {moved.name}  rpc {moved.rpc_address}")


@_node_command("pause", "Pause the leader", "leader")
def pause(*, name: str | None, node: str) -> None:
    """Pause a server's process (SIGSTOP).

    The server's connections stay open, but it stops responding.
    """
    local = open_cluster(name)
    server = local.select(node)
    if server.state() == PAUSED:
        show_no_effect(f"{server.plan.name} is already paused")
    else:
        print(f"Paused {LocalFaults(local).inject(Pause, server.plan.name)}")


@_node_command("resume", "Resume a server", "n1")
def resume(*, name: str | None, node: str) -> None:
    """Resume a paused server."""
    local = open_cluster(name)
    server = local.select(node)
    if server.state() == RUNNING:
        show_no_effect(f"{server.plan.name} is not paused")
    else:
        print(f"Resumed {local.resume(server.plan.name)}")


@_node_command("isolate", "Isolate the leader", "leader")
def isolate(*, name: str | None, node: str) -> None:
    """Isolate a server from all of its peers.

    Clients can still reach the server. It stays isolated across restarts, until you run 'raftsim cluster heal'.
    """
    local = open_cluster(name)
    server = local.select(node).plan.name
    if len(local.nodes) == 1:
        show_no_effect(f"{server} has no peers")
    elif server in local.isolated():
        show_no_effect(f"{server} is already isolated")
    else:
        print(f"Isolated {local.isolate(server)}")


@command("heal", ("Heal all partitions", "raftsim cluster heal"), ("Clear every fault", "raftsim cluster heal -all"))
@name_option
@option("all", dest="everything", help="Also clear disk, clock, and all other faults, and resume paused servers.")
def heal(*, name: str | None, everything: bool) -> None:
    """Restore all network links, or clear every fault.

    Servers that are down stay down, and start without the cleared faults. With -all, a running server that doesn't
    respond is restarted.
    """
    local = open_cluster(name)
    if not everything:
        running = local.heal()
        print(f"Healed all links on {', '.join(running)}" if running else "Healed all links")
        return
    for server in clear_faults(local):
        print(f"Restarted {local.restart(server)}, which didn't respond")
    print("Cleared all faults")
    if down := [server for server, node in local.nodes.items() if node.state() == DEAD]:
        show_hint(f"to start {listed(down)}, run:\n    {cluster_command(local.directory, 'start')}")
