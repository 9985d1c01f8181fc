"""Detect changes to the link, disk, and clock faults in a local cluster.

Changes are reported in the format of a `fault` event (see trace/events.py).
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.fault_file import faults_file_of
from raftsim.local_cluster.faults_in_effect import INDEFINITE_S
from raftsim.local_cluster.link_fault_groups import CUT, LinkFaults
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.node_faults import read_faults
from raftsim.server.faults.clock_model import TRUE_CLOCK, ClockModel
from raftsim.server.faults.fault_json import difference, parse_model

_NO_FAULTS: Final = parse_model({})


@dataclass(frozen=True, slots=True)
class ServerFaults:
    """The faults on a server's disk, clock, and state machine. They stay in effect across restarts."""

    disk: Mapping[str, Any] = field(default_factory=dict)
    clock: ClockModel = TRUE_CLOCK
    apply_s: float = 0.0


def link_faults(cluster: LocalCluster) -> LinkFaults:
    """Return the faults on all links, including those that will take effect when a server next starts."""
    nodes = list(cluster.nodes.values())
    names = {node.plan.id: node.plan.name for node in nodes}
    by_ids = {link: fault for node in nodes for link, fault in _links_of(node, cluster)}
    return {(names[src], names[dst]): fault for (src, dst), fault in by_ids.items() if src in names and dst in names}


def link_changes(before: LinkFaults, now: LinkFaults) -> Iterator[list[str]]:
    """Yield the `fault` events that turn `before` into `now`. A trace can only heal all cuts at once."""
    cuts = {link for link, fault in now.items() if fault == CUT}
    cut_before = {link for link, fault in before.items() if fault == CUT}
    if cut_before - cuts:
        yield ["heal"]
        cut_before = set()
    yield from ([CUT, *link] for link in sorted(cuts - cut_before))
    for link in sorted(before.keys() | now.keys()):
        old, new = (None if faults.get(link) == CUT else faults.get(link) for faults in (before, now))
        if old != new:
            yield ["link", *link, str(new)]


def server_faults(node: ClusterNode) -> ServerFaults:
    faults = faults_file_of(node)
    clock = faults.get("clock")
    return ServerFaults(
        faults.get("disk", {}), ClockModel(**clock) if clock else TRUE_CLOCK, faults.get("apply_s", 0.0)
    )


def server_changes(
    name: str, before: ServerFaults, now: ServerFaults, since: float, time: float
) -> Iterator[list[str]]:
    """Yield the `fault` events that turn `before` into `now` on server `name`.

    `since` is the start of the trace and `time` is the current time, both on the monotonic clock.
    """
    old = list(_disk_faults(before.disk, time))
    new = list(_disk_faults(now.disk, time))
    if any(fault not in new for fault in old):
        yield ["disk", name, "repair"]
        old = []
    yield from (["disk", name, *fault] for fault in new if fault not in old)
    if now.clock != before.clock:
        changed_at = max(now.clock.set_at, since)
        jump_s = round(now.clock.reading_at(changed_at) - before.clock.reading_at(changed_at), 6)
        yield ["clock", name, str(now.clock.rate), str(jump_s)]
    if now.apply_s != before.apply_s:
        yield ["slow apply", name, str(now.apply_s)]


def _links_of(node: ClusterNode, cluster: LocalCluster) -> Iterator[tuple[tuple[str, str], str]]:
    """Yield the link faults set on this server, keyed by server IDs.

    If a link has several faults, the last one wins, so cuts are yielded last.
    """
    faults = read_faults(node, cluster.credentials)
    links = faults.get("links", {})
    id = node.plan.id
    models = {peer: difference(parse_model(model), _NO_FAULTS) for peer, model in links.get("models", {}).items()}
    yield from (((id, peer), description) for peer, description in models.items() if description)
    yield from (((src, dst), CUT) for src, dst in links.get("cuts", []))
    for peer in faults.get("blocked", ()):
        yield from (((id, peer), CUT), ((peer, id), CUT))


def _disk_faults(disk: Mapping[str, Any], time: float) -> Iterator[list[str]]:
    remaining_s = disk.get("stalled_until", 0.0) - time
    if remaining_s > 0:
        yield ["stall", f"{remaining_s:.3f}" if remaining_s < INDEFINITE_S else "inf"]
    if "slow" in disk:
        yield ["slow", str(disk["slow"])]
    failing = disk.get("failing", {})
    if "EROFS" in failing.values():
        yield ["read-only"]
    yield from (["fail", operation, error] for operation, error in failing.items() if error != "EROFS")
    if "room" in disk:
        yield ["full", str(disk["room"])]
