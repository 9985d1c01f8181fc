"""Connects the fixtures' methods to the fault table."""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import cached_property
from typing import Any, Final, TypedDict

from raftsim.agent.process import RUNNING
from raftsim.faults.catalog import DISK_FAULTS
from raftsim.faults.fault import EffectCount, Needs
from raftsim.faults.kinds.clocks import Clocks
from raftsim.faults.kinds.disks import Disk, DiskFault, Disks
from raftsim.faults.kinds.links import CuttableLinks
from raftsim.faults.parameters import REPAIR_KEYS
from raftsim.faults.partition_shapes import Link
from raftsim.faults.table import FaultTable
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_faults import LocalFaults
from raftsim.scenario.interactive.live_steps import cluster_of
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.scenario.live.on_product import on_product
from raftsim.scenario.model.scenario_model import Scenario

_DISK_KEYS: Final = (*(key for key, kind in DISK_FAULTS.items() if kind.needs < Needs.SIMULATION), *REPAIR_KEYS)


class DiskOptions(TypedDict, total=False):
    """The keyword arguments to `disk`."""

    stall: Duration
    slow: float
    fail: str
    read_only: bool
    fill: int
    rot: int
    repair: bool
    mend: bool


def change_disk(
    faults: FaultTable[Any], server: str, options: DiskOptions, to_seconds: Callable[[Duration], float]
) -> str:
    """Inject or clear the fault that the keyword arguments to `disk` specify, and describe it.

    Raises ClusterError unless there's exactly one valid fault.
    """
    if len(options) != 1 or not options.keys() <= {*_DISK_KEYS}:
        raise ClusterError(f"specify exactly one disk fault: {', '.join(_DISK_KEYS)}")
    ((key, value),) = options.items()
    if "stall" in options:
        value = to_seconds(options["stall"])
    if key in REPAIR_KEYS:
        faults.repair(DiskFault, server)
    else:
        kind = DISK_FAULTS[key]
        faults.inject(kind(server, **dict.fromkeys(kind.parameters(), value)))
    return key if value is True else f"{key}={value}"


class FixtureFaults(LocalFaults, CuttableLinks, Disks, Clocks):
    """The live fixture's fault table and primitives. It cuts links by making servers block their peers."""

    def __init__(self, cluster: LocalCluster) -> None:
        super().__init__(cluster)
        self._cuts: set[Link] = set()
        self.has_hidden_faults = False  # Disk and clock faults don't show up in a server's status.

    @cached_property
    def scenario(self) -> Scenario:
        """A scenario without steps that describes the cluster."""
        spec = self.cluster.plan.spec
        return on_product(scenario_from_head({"name": "test", "cluster": cluster_of(spec)}, "test"), spec.program)

    @cached_property
    def scenario_faults(self) -> LiveFaults:
        """The primitives that scenario steps use, with the same table."""
        faults = LiveFaults(self.cluster, self.scenario, keeps_settings=True)
        faults.table = self.table
        return faults

    def disk(self, name: str) -> Disk:
        self._note_hidden_fault()
        return self.scenario_faults.disk(name)

    def set_clock(self, name: str, *, rate: float = 1.0, jump_s: float = 0.0) -> EffectCount:
        self._note_hidden_fault()
        return self.scenario_faults.set_clock(name, rate=rate, jump_s=jump_s)

    def _note_hidden_fault(self) -> None:
        if program := self.cluster.plan.spec.program:
            raise ClusterError(f"disk and clock faults require raftsim servers, not {program}")
        self.has_hidden_faults = True

    def cut_links(self, links: Collection[Link]) -> None:
        self._cuts.update(links)
        self.block_peers()

    def heal(self, but: Collection[Link] = ()) -> None:
        self._cuts.intersection_update(but)
        self.block_peers()

    def send_missed_faults(self, name: str) -> None:
        """Send a resumed server the faults that changed while it was paused."""
        self.block_peers()
        if self.has_hidden_faults:
            self.scenario_faults.fault_state.apply_pending(name)

    def block_peers(self) -> None:
        """Send the cuts to the running servers. A server forgets them when it restarts."""
        nodes = self.cluster.nodes
        for name, node in nodes.items():
            if node.state() == RUNNING:
                blocked = [nodes[peer].plan.id for peer in nodes if (name, peer) in self._cuts]
                node.block(blocked, self.cluster.credentials)
