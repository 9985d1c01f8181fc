"""Let live servers run either of two versions of a state machine."""

from raftsim.agent.import_state_machine import NamedMachine, absolute
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import MACHINE
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.sim.versions import PREVIOUS


class LiveVersions:
    """The servers start with the scenario's `previous_machine`. `latest` is the version for a server that joins."""

    def __init__(self, cluster: LocalCluster, scenario: Scenario) -> None:
        self.latest = PREVIOUS
        self._cluster = cluster
        self._scenario = scenario

    def deploy(self, name: str, version: str) -> None:
        """Choose the version that a server runs from its next start."""
        self.latest = version
        self._cluster.nodes[name].configure(machine_config(self._scenario, version))


def machine_config(scenario: Scenario, version: str = PREVIOUS) -> dict[str, str]:
    """Return the configuration keys that make a server run this version, or the only one that the scenario has."""
    machine = (scenario.previous_machine if version == PREVIOUS else None) or scenario.machine
    return {MACHINE: absolute(machine.name)} if isinstance(machine, NamedMachine) else {}
