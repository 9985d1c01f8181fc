"""Adapts the fault primitives of live scenarios to the `raftsim_cluster` fixture."""

from collections.abc import Collection

from raftsim.agent.process import RUNNING
from raftsim.faults.partition_shapes import Link
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import ProductNode
from raftsim.scenario.interactive.live_steps import cluster_of
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.live.fault_state import write_fault_file
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.scenario.live.on_product import on_product


def reset_fault_file(node: ClusterNode) -> None:
    """Make a server's next process start without faults, and with the leadership log that `figures` needs."""
    node.faults_path.unlink(missing_ok=True)
    if not isinstance(node, ProductNode):
        write_fault_file(node, {}, records_leadership=True)


class FixtureFaults(LiveFaults):
    """The primitives for servers that are already running. `scenario` describes the cluster, and has no steps."""

    def __init__(self, cluster: LocalCluster) -> None:
        spec = cluster.plan.spec
        head = {"name": "test", "cluster": cluster_of(spec)}
        self.scenario = on_product(scenario_from_head(head, "test"), spec.program)
        super().__init__(cluster, self.scenario, keeps_settings=True, records_leadership=True)
        self.fault_state.counts_effects = False  # Otherwise, `kill` would first wait for the server to respond.

    def heal(self, but: Collection[Link] = ()) -> None:
        """Also unblock any peers that the test blocked through the HTTP API, which would affect the next test."""
        super().heal(but)
        for node in self.cluster.nodes.values():
            if node.state() == RUNNING and node.blocked(self.cluster.credentials):
                node.block([], self.cluster.credentials)
