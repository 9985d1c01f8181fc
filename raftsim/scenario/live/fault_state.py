"""Tracks the desired faults of real servers, sends them to the servers, and collects their effect counts.

The faults are also stored in a file that a server reads on startup. A paused server receives them when it resumes.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.agent.process import DEAD, RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import write_whole
from raftsim.server.faults.clock_model import TRUE, ClockModel
from raftsim.server.faults.fault_json import plain_model
from raftsim.server.faults.link_model import Link, NetworkModel

ENDING_S: Final = 10.0  # for a process to end after it has stopped serving
Counts = Counter[tuple[str, ...]]  # (link, src id, dst id, sign), (disk, name, fault), (slow, name), (messages,)


@dataclass(slots=True)
class DesiredFaults:
    """The faults of one server. Links and models use server ids."""

    cuts: set[Link] = field(default_factory=set)
    clogs: dict[Link, float] = field(default_factory=dict)
    models: dict[str, NetworkModel] = field(default_factory=dict)
    holds: dict[str, dict[str, Any]] = field(default_factory=dict)
    disk: dict[str, Any] = field(default_factory=dict)
    dial: ClockModel = TRUE
    apply_s: float = 0.0

    def plain(self) -> dict[str, Any]:
        """The faults as the HTTP API of a server takes them."""
        return {
            "links": {
                "cuts": sorted(map(list, self.cuts)),
                "clogs": [[*link, until] for link, until in sorted(self.clogs.items())],
                "models": {peer: plain_model(model) for peer, model in self.models.items()},
            },
            "holds": self.holds,
            "disk": self.disk,
            "clock": {"set_at": self.dial.set_at, "shown": self.dial.shown, "rate": self.dial.rate},
            "apply_s": self.apply_s,
        }


class LiveFaultState:
    """Methods raise ClusterError if a running server does not accept its faults."""

    def __init__(self, cluster: LocalCluster, settings: Mapping[str, Any]) -> None:
        self._settings = settings  # of every server, from its start
        self.desired: dict[str, DesiredFaults] = {}
        self._cluster = cluster
        self._late: dict[str, set[str]] = {}  # the parts that paused servers have not been told yet
        self._reports: dict[str, dict[str, Any]] = {}  # the last report of every running server
        self._past: Counts = Counter()  # effects in processes that have ended
        self._ended: set[str] = set()  # servers that a step has ended
        self._fallen: Counter[str] = Counter()  # how often a server had ended by itself before its restart

    def tell(self, names: Iterable[str], *parts: str) -> None:
        """Send these parts of the faults to these servers."""
        for name in names:
            self.write(name)
            state = self._cluster.nodes[name].state()
            if state == RUNNING:
                desired = self.desired[name].plain()
                self.ask(name, {part: desired[part] for part in parts})
            elif state != DEAD:
                self._late.setdefault(name, set()).update(parts)

    def apply_pending(self, name: str) -> None:
        """Send a server after a pause the changes that it has missed."""
        self.tell([name], *self._late.pop(name, ()))

    def ask(self, name: str, desired: Mapping[str, Any]) -> None:
        """Send a request to a running server that is not repeated after a restart, and keep its report of effects.

        A server that is ending, as after a failure of its disk, need not respond.
        """
        node = self._cluster.nodes[name]
        try:
            self._reports[name] = node.change_faults(desired, self._cluster.credentials)
        except ClusterError:
            if not node.wait(ENDING_S):
                raise

    def write(self, name: str) -> None:
        """Write the faults to the file that the server reads when it starts."""
        path = self._cluster.nodes[name].faults_path
        path.parent.mkdir(parents=True, exist_ok=True)
        write_whole(path, json.dumps({"settings": self._settings, **self.desired[name].plain()}))

    # starts and ends of processes

    def ends(self, name: str) -> None:
        """Call this before a step ends the server: reads the effects so far."""
        self._look(name)
        self._ended.add(name)

    def starts(self, name: str) -> None:
        """Call this before a server that is down starts again."""
        if name not in self._ended:
            self._fallen[name] += 1
        self._ended.discard(name)
        self._late.pop(name, None)
        self._past += _counts(name, self._reports.pop(name, {}))

    def fallen(self, name: str) -> int:
        """How often this server has ended by itself."""
        if name not in self._ended and self._cluster.nodes[name].state() == DEAD:
            return self._fallen[name] + 1
        return self._fallen[name]

    # effects

    def look(self) -> None:
        """Read the effects from every running server."""
        for name in self.desired:
            self._look(name)

    def counts(self) -> Counts:
        """All effects so far."""
        self.look()
        return sum((_counts(name, report) for name, report in self._reports.items()), self._past.copy())

    def held(self, hold: str) -> dict[str, dict[str, Any]]:
        """The last report of each server on this hold."""
        said = {name: report["holds"].get(hold) for name, report in self._reports.items()}
        return {name: report for name, report in said.items() if report is not None}

    def _look(self, name: str) -> None:
        if self._cluster.nodes[name].state() == RUNNING:
            self.ask(name, {})


def _counts(name: str, report: Mapping[str, Any]) -> Counts:
    """The report of one server as a counter."""
    counts: Counts = Counter()
    if report:
        counts.update({("link", src, dst, sign): count for src, dst, sign, count in report["links"]})
        counts.update({("disk", name, fault): count for fault, count in report["disk"].items()})
        counts.update({("slow", name): report["applied_slowly"], ("messages",): report["messages"]})
    return counts
