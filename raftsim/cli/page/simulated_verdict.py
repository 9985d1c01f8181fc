"""Supplies the web UI with the verdict on a simulated cluster. This also runs in a browser."""

from raftsim.ops.why.simulated import SimulatedMonitor
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.web.cluster_control import LatestVerdict


def watch_verdict(cluster: RewindableCluster) -> LatestVerdict:
    monitor = SimulatedMonitor()
    cluster.between_events = monitor.observe
    return lambda: verdict.plain() if (verdict := monitor.latest()) else None
