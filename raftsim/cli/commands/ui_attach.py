"""`raftsim ui -attach`: shows a local cluster, and leaves it running."""

from contextlib import suppress

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.agent.process import DEAD
from raftsim.base.errors import failing
from raftsim.cli.commands.attach import attach
from raftsim.cli.commands.cluster_shared import open_cluster
from raftsim.cli.printing.cluster_output import cluster_command
from raftsim.cli.printing.results import announce
from raftsim.cli.printing.tables import show_hint
from raftsim.cli.signals import interruptible
from raftsim.local_cluster.attachment import ClusterDestroyed
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.merged_events import MergedEvents


def attach_to_cluster(name: str | None, *, plain: bool, port: int) -> None:
    """Show a cluster until the user quits or the cluster is destroyed. Raises Failure."""
    with failing(ClusterError):
        cluster = open_cluster(name)
        try:
            with (
                interruptible(),
                suppress(KeyboardInterrupt),
                DeferredSignals() as signals,
                MergedEvents(cluster) as events,
            ):
                announce(f"Attaching to cluster {cluster.directory.name} ({_servers_up(cluster)})")
                attach(cluster, events, signals, plain=plain, port=port)
        except ClusterDestroyed:
            announce(f"Cluster {cluster.directory.name} was destroyed.")
            return
        announce(f"Detached from cluster {cluster.directory.name} ({_servers_up(cluster)})")
        if faults_in_effect(cluster):
            command = cluster_command(cluster.directory, "heal", "-all")
            show_hint(f"faults are still in effect. To clear them, run:\n    {command}")


def _servers_up(cluster: LocalCluster) -> str:
    running = sum(node.state() != DEAD for node in cluster.nodes.values())
    return f"{running}/{len(cluster.nodes)} servers running" if running else "stopped"
