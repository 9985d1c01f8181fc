"""Adapts the fault primitives of live scenarios to the `raftsim_cluster` fixture."""

from __future__ import annotations

from collections.abc import Collection

from raftsim.agent.process import RUNNING
from raftsim.faults.partition_shapes import Link
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.scenario.interactive.live_steps import cluster_of
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.scenario.live.on_product import on_product


class FixtureFaults(LiveFaults):
    """The primitives for servers that are already running. `scenario` describes the cluster, and has no steps."""

    def __init__(self, cluster: LocalCluster) -> None:
        spec = cluster.plan.spec
        head = {"name": "test", "cluster": cluster_of(spec)}
        self.scenario = on_product(scenario_from_head(head, "test"), spec.program)
        super().__init__(cluster, self.scenario, keeps_settings=True)
        self.fault_state.counts_effects = False  # Otherwise, `kill` would first wait for the server to respond.

    def heal(self, but: Collection[Link] = ()) -> None:
        """Also unblock any peers that the test blocked through the HTTP API, which would affect the next test."""
        super().heal(but)
        for node in self.cluster.nodes.values():
            if node.state() == RUNNING and node.blocked(self.cluster.credentials):
                node.block([], self.cluster.credentials)
