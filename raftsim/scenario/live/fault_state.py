"""Track the desired faults of live servers, send them to the servers, and collect their effect counts.

The faults are also stored in a file that each server reads on startup. A paused server receives them when it resumes.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from contextlib import nullcontext
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.agent.process import DEAD, RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.fault_file import Sections, replace_fault_file, store_faults
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.node_faults import EXIT_TIMEOUT_S, change_faults, interceptions_in
from raftsim.network.leadership_log import write_stalls
from raftsim.server.faults.clock_model import TRUE_CLOCK, ClockModel
from raftsim.server.faults.fault_json import parse_model, plain_model
from raftsim.server.faults.link_model import Link, NetworkModel
from raftsim.trace.timeline.cluster_watch import LOG_OPERATIONS

FOREVER_S: Final = 1e12  # JSON has no infinity
# Keys are (link, src ID, dst ID, effect), (disk, name, fault), (slow, name), and (messages,).
Counts = Counter[tuple[str, ...]]


@dataclass(slots=True)
class DesiredFaults:
    """The faults of one server. Links and models identify servers by ID."""

    cuts: set[Link] = field(default_factory=set)
    clogs: dict[Link, float] = field(default_factory=dict)
    models: dict[str, NetworkModel] = field(default_factory=dict)
    holds: dict[str, dict[str, Any]] = field(default_factory=dict)
    disk: dict[str, Any] = field(default_factory=dict)
    dial: ClockModel = TRUE_CLOCK
    apply_s: float = 0.0

    @classmethod
    def parse(cls, sections: Sections) -> DesiredFaults:
        """Reverse `plain`. Raises AttributeError, TypeError, or ValueError for malformed sections."""
        links, clock = sections.get("links", {}), sections.get("clock")
        return cls(
            cuts={(src, dst) for src, dst in links.get("cuts", ())},
            clogs={(src, dst): until for src, dst, until in links.get("clogs", ())},
            models={peer: parse_model(model) for peer, model in links.get("models", {}).items()},
            holds=dict(sections.get("holds", {})),
            disk=dict(sections.get("disk", {})),
            dial=ClockModel(**clock) if clock else TRUE_CLOCK,
            apply_s=sections.get("apply_s", 0.0),
        )

    def plain(self) -> dict[str, Any]:
        """Return the faults in the format that a server's HTTP API accepts."""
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
    """The fault state of a live cluster. Methods raise ClusterError if a running server rejects its faults."""

    def __init__(self, cluster: LocalCluster, settings: Mapping[str, Any]) -> None:
        # The settings that every server applies at startup, or None if another process owns the servers' files.
        self.settings: Mapping[str, Any] | None = settings
        self.desired: dict[str, DesiredFaults] = {}
        self.counts_effects = True  # whether to query the servers for their counts
        self.records_leadership = False  # whether the servers that start from now on keep a leadership log
        self.interceptions = interceptions_in(cluster.directory)
        self._cluster = cluster
        self._reports: dict[str, dict[str, Any]] = {}  # the latest report from each running server
        self._past_counts: Counts = Counter()  # effects counted by processes that have exited
        self._stopped_by_step: set[str] = set()  # servers that a step killed or stopped
        self._exit_counts: Counter[str] = Counter()  # each server's unexpected exits, as of its last restart

    def push(self, names: Collection[str], *sections: str) -> None:
        """Send the given sections of the desired faults to the given servers."""
        if "disk" in sections:
            self._share_stalls()
        # Other commands also change the files of an attached cluster.
        with self._cluster.locked() if self.settings is None else nullcontext():
            nodes = self._cluster.nodes
            desired = {nodes[name]: self.desired[name].plain() for name in names if name in nodes}
            changes = {node: {section: plain[section] for section in sections} for node, plain in desired.items()}
            self._reports |= change_faults(changes, self._cluster.credentials)

    def _share_stalls(self) -> None:
        if not self.records_leadership:
            return
        nodes = self._cluster.nodes
        disks = {nodes[name].plan.id: faults.disk for name, faults in self.desired.items() if name in nodes}
        stalls = {id: disk["stalled_until"] for id, disk in disks.items() if "stalled_until" in disk}
        failing = [id for id, disk in disks.items() if disk.get("failing", {}).keys() & LOG_OPERATIONS]
        for node in nodes.values():
            write_stalls(node.leadership_path, stalls, failing)

    def send(self, name: str, desired: Mapping[str, Any]) -> None:
        """Send a one-off request to a running server, and store the effect report that it returns.

        The request isn't repeated after a restart. A server that is exiting, such as after a disk failure, doesn't have
        to respond.
        """
        node = self._cluster.nodes[name]
        try:
            self._reports[name] = node.change_faults(desired, self._cluster.credentials)
        except ClusterError:
            if not node.wait(EXIT_TIMEOUT_S):
                raise

    def write(self, name: str) -> None:
        """Write the faults to the file that the server reads on startup."""
        self._share_stalls()
        node, sections = self._cluster.nodes[name], self.desired[name].plain()
        if self.settings is None:
            store_faults(node, sections)
        else:
            document = {"settings": self.settings, "interceptions": str(self.interceptions.directory), **sections}
            write_fault_file(node, document, records_leadership=self.records_leadership)

    # Process lifecycle

    def before_stop(self, name: str) -> None:
        """Collect a server's effect counts. Call this before a step kills or stops the server."""
        self._refresh_server(name)
        self._stopped_by_step.add(name)

    def before_restart(self, name: str) -> None:
        """Carry over the counts from a server's previous process. Call this before restarting a server that is down."""
        if name not in self._stopped_by_step:
            self._exit_counts[name] += 1
        self._stopped_by_step.discard(name)
        self._past_counts += _counts(name, self._reports.pop(name, {}))

    def unexpected_exits(self, name: str) -> int:
        """Return how many times this server has exited on its own."""
        if name not in self._stopped_by_step and self._cluster.nodes[name].state() == DEAD:
            return self._exit_counts[name] + 1
        return self._exit_counts[name]

    # Effects

    def refresh(self) -> None:
        """Fetch the effect counts from every running server."""
        for name in self.desired:
            self._refresh_server(name)

    def counts(self) -> Counts:
        """Return the counts of all effects so far."""
        self.refresh()
        return sum((_counts(name, report) for name, report in self._reports.items()), self._past_counts.copy())

    def held(self, hold: str) -> dict[str, dict[str, Any]]:
        """Return each server's latest report for this hold."""
        reports = {name: report["holds"].get(hold) for name, report in self._reports.items()}
        return {name: report for name, report in reports.items() if report is not None}

    def _refresh_server(self, name: str) -> None:
        if self.counts_effects and self._cluster.nodes[name].state() == RUNNING:
            self.send(name, {})


def write_fault_file(node: ClusterNode, document: Mapping[str, Any], *, records_leadership: bool) -> None:
    """Write the file that a server reads on startup."""
    log = {"leadership_log": str(node.leadership_path.absolute())} if records_leadership else {}
    replace_fault_file(node, {**document, **log})


def _counts(name: str, report: Mapping[str, Any]) -> Counts:
    """Convert one server's report to a counter."""
    counts: Counts = Counter()
    if report:
        counts.update({("link", src, dst, effect): count for src, dst, effect, count in report["links"]})
        counts.update({("disk", name, fault): count for fault, count in report["disk"].items()})
        counts.update({("slow", name): report["applied_slowly"], ("messages",): report["messages"]})
    return counts
