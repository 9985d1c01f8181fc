"""A local cluster's fault table, with the process primitives of the faults in raftsim/faults."""

import time
from collections.abc import Callable
from typing import Any

from raftsim.agent.process import DEAD, PAUSED
from raftsim.faults.fault import AnyFault, EffectCount
from raftsim.faults.kinds.processes import PoweredHosts, WipeableProcesses
from raftsim.faults.table import FaultTable
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import FaultRejected


class LocalFaults(WipeableProcesses, PoweredHosts):
    """Methods raise ClusterError if they fail."""

    def __init__(self, cluster: LocalCluster) -> None:
        self.cluster = cluster
        self.table: FaultTable[Any] = FaultTable(self)

    def inject(self, kind: Callable[[str], AnyFault], selector: str) -> str:
        """Inject a fault into the selected server, and return the server's name.

        Raises FaultRejected if the fault's precondition doesn't hold.
        """
        name = self.cluster.select(selector).plan.name
        fault = kind(name)
        if problem := fault.unmet_precondition(self):
            raise FaultRejected(problem)
        self.table.inject_untracked(fault)  # Any process can restart or resume the server.
        return name

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(self.cluster.nodes)

    def is_up(self, name: str) -> bool:
        return self.cluster.nodes[name].state() != DEAD

    def is_paused(self, name: str) -> bool:
        return self.cluster.nodes[name].state() == PAUSED

    def crash(self, name: str) -> None:
        self.cluster.kill(name)

    def power_off(self, name: str) -> None:
        self.cluster.power_off(name)

    def stop(self, name: str) -> None:
        self.cluster.stop_node(name)

    def restart(self, name: str) -> None:
        self.cluster.restart(name)

    def pause(self, name: str) -> EffectCount:
        """Pause a server. This counts as an effect as soon as any time passes."""
        since = time.monotonic()
        if not self.is_paused(name):  # A step can take over a background pause.
            self.cluster.pause(name)
        return lambda: time.monotonic() > since

    def resume(self, name: str) -> None:
        self.cluster.resume(name)

    def wipe(self, name: str) -> EffectCount:
        """Wipe a server's disk. This counts as an effect if the server had a log."""
        had_log = self.cluster.nodes[name].has_data()
        self.cluster.wipe(name)
        return lambda: had_log
