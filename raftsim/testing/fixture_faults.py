"""Adapts the fault primitives of live scenarios to the `raftsim_cluster` fixture."""

from collections.abc import Collection
from dataclasses import replace

from raftsim.agent.process import RUNNING
from raftsim.faults.partition_shapes import Link
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.scenario.model.scenario_model import Scenario, ScenarioCluster


class FixtureFaults(LiveFaults):
    """The primitives for one test. Creating them resets the faults with which the servers next start."""

    def __init__(self, cluster: LocalCluster, scenario: Scenario) -> None:
        self.scenario = scenario
        given, usual = scenario.cluster, ScenarioCluster()
        # The cluster's spec has `autopilot`. Unless the test sets anything else, the servers keep an agent's defaults.
        node_settings = replace(given.node_settings, autopilot=usual.node_settings.autopilot)
        keeps_settings = (given.settings, node_settings) == (usual.settings, usual.node_settings)
        super().__init__(cluster, scenario, keeps_settings=keeps_settings, records_leadership=True)

    def heal(self, but: Collection[Link] = ()) -> None:
        """Also unblock any peers that the test blocked through the HTTP API, which would affect the next test."""
        super().heal(but)
        for node in self.cluster.nodes.values():
            if node.state() == RUNNING and node.blocked(self.cluster.credentials):
                node.block([], self.cluster.credentials)
