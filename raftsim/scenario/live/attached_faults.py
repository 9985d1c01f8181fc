"""Inject faults into a running cluster whose faults other processes also change."""

import os
import time
from collections.abc import Mapping
from dataclasses import fields
from typing import Any

from raftsim.faults.kinds.clocks import ClockFault, SkewClock
from raftsim.faults.kinds.disks import DiskFault
from raftsim.faults.kinds.links import ChangeLinks, ClogLinks, Cut, CutLinks, LinkChange
from raftsim.faults.partition_shapes import Link
from raftsim.faults.table import ActiveFault
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.node_faults import read_faults
from raftsim.scenario.live.fault_state import DesiredFaults
from raftsim.scenario.live.live_faults import LiveFaults
from raftsim.server.faults.link_model import NetworkModel


class AttachedFaults(LiveFaults):
    """Starts from the faults that the servers have, and never changes their settings. Call `reload` to catch up."""

    def _prepare_servers(self) -> None:
        self.fault_state.settings = None
        self.reload()

    def _new_hold_name(self) -> str:
        return f"{super()._new_hold_name()}-{os.getpid()}"  # Another web UI may also hold messages.

    def reload(self) -> None:
        """Adopt the servers' current faults, so that the next change keeps them. Raises ClusterError."""
        for name, node in self.cluster.nodes.items():
            try:
                self._desired[name] = DesiredFaults.parse(read_faults(node, self.cluster.credentials))
            except (AttributeError, TypeError, ValueError) as error:
                raise ClusterError(f"{node.faults_path}: corrupt file: {error}") from None
        names = {node.plan.id: name for name, node in self.cluster.nodes.items()}
        self._adopt_cuts(names)
        self._adopt_clogs(names)
        self._adopt_link_changes(names)
        table = self.table
        for name, desired in self._desired.items():
            if not desired.disk:
                table.forget(table.of(DiskFault, name))
            table.forget(table.of(ClockFault, name))
            if desired.dial.rate != 1:
                table.active.append(ActiveFault(SkewClock(name, desired.dial.rate)))

    def _adopt_cuts(self, names: Mapping[str, str]) -> None:
        by_ids = {link for desired in self._desired.values() for link in desired.cuts}
        cuts = {(names[src], names[dst]) for src, dst in by_ids if src in names and dst in names}
        if cuts != self._cuts:
            self._cuts = cuts
            self.table.forget(self.table.of(Cut))
            if cuts:
                self.table.active.append(ActiveFault(CutLinks(frozenset(cuts))))

    def _adopt_clogs(self, names: Mapping[str, str]) -> None:
        now = time.monotonic()
        self.table.forget(self.table.of(ClogLinks))
        for desired in self._desired.values():
            for (src, dst), until in desired.clogs.items():
                if until > now and src in names and dst in names:
                    self.table.active.append(ActiveFault(ClogLinks(frozenset({(names[src], names[dst])}), until - now)))

    def _adopt_link_changes(self, names: Mapping[str, str]) -> None:
        if all(desired.models == self._models(name) for name, desired in self._desired.items()):
            return
        changes: dict[Link, dict[str, Any]] = {}
        for src, desired in self._desired.items():
            for id, model in desired.models.items():
                if id in names:
                    changes[src, names[id]] = {field.name: getattr(model, field.name) for field in fields(NetworkModel)}
        self._changes = changes
        self.table.forget(self.table.of(LinkChange))
        for link, values in changes.items():
            self.table.active.append(ActiveFault(ChangeLinks(frozenset({link}), values)))
