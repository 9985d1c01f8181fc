"""Finds the active faults of links, disks and clocks in a local cluster, and the changes since the last look.

Changes are told in the words of a `fault` event (trace/events.py).
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.local_cluster.cluster import LEADER, LocalCluster, leader_of
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.local_node import ClusterNode, faults_file_of
from raftsim.raft.roles import CANDIDATE, FOLLOWER, PRE_CANDIDATE
from raftsim.server.faults.clock_model import TRUE, ClockModel
from raftsim.server.faults.fault_json import difference, model_of

CUT: Final = "cut"
_PERFECT: Final = model_of({})
_EVER_S: Final = 1e9  # a stall that lasts longer has no end
LinkFaults = Mapping[tuple[str, str], str]  # by the names of source and target: CUT, or how the link differs


@dataclass(frozen=True, slots=True)
class ServerFaults:
    """Faults of one server's disk, clock and state machine, in force now and after its next start."""

    disk: Mapping[str, Any] = field(default_factory=dict)
    dial: ClockModel = TRUE
    apply_s: float = 0.0


def link_faults(cluster: LocalCluster) -> LinkFaults:
    """The faults of all links, in force now and after the next start of the servers."""
    nodes = list(cluster.nodes.values())
    names = {node.plan.id: node.plan.name for node in nodes}
    by_ids = {link: fault for node in nodes for link, fault in _links_of(node, cluster)}
    return {(names[src], names[dst]): fault for (src, dst), fault in by_ids.items() if src in names and dst in names}


def link_changes(before: LinkFaults, now: LinkFaults) -> Iterator[list[str]]:
    """The `fault` events that lead from `before` to `now`. A trace can only heal all cuts at once."""
    cuts = {link for link, fault in now.items() if fault == CUT}
    cut_before = {link for link, fault in before.items() if fault == CUT}
    if cut_before - cuts:
        yield ["heal"]
        cut_before = set()
    yield from ([CUT, *link] for link in sorted(cuts - cut_before))
    for link in sorted(before.keys() | now.keys()):
        was, is_now = (None if faults.get(link) == CUT else faults.get(link) for faults in (before, now))
        if was != is_now:
            yield ["link", *link, str(is_now)]


def server_faults(node: ClusterNode) -> ServerFaults:
    faults = faults_file_of(node)
    clock = faults.get("clock")
    return ServerFaults(faults.get("disk", {}), ClockModel(**clock) if clock else TRUE, faults.get("apply_s", 0.0))


def server_changes(
    name: str, before: ServerFaults, now: ServerFaults, since: float, time: float
) -> Iterator[list[str]]:
    """The `fault` events that lead from `before` to `now` on server `name`.

    `since` is when the trace began, `time` is now; both are times of the monotonic clock.
    """
    was, is_now = (list(_disk_faults(faults.disk, time)) for faults in (before, now))
    if any(fault not in is_now for fault in was):
        yield ["disk", name, "mend"]
        was = []
    yield from (["disk", name, *fault] for fault in is_now if fault not in was)
    if now.dial != before.dial:
        seen = max(now.dial.set_at, since)
        jump_s = round(now.dial.shows(seen) - before.dial.shows(seen), 6)
        yield ["clock", name, str(now.dial.rate), str(jump_s)]
    if now.apply_s != before.apply_s:
        yield ["slow apply", name, str(now.apply_s)]


def _links_of(node: ClusterNode, cluster: LocalCluster) -> Iterator[tuple[tuple[str, str], str]]:
    """The link faults set at this server, by server ids. Of several for one link the last counts: cuts come last."""
    links, id = faults_file_of(node).get("links", {}), node.plan.id
    models = {peer: difference(model_of(model), _PERFECT) for peer, model in links.get("models", {}).items()}
    yield from (((id, peer), words) for peer, words in models.items() if words)
    yield from (((src, dst), CUT) for src, dst in links.get("cuts", []))
    if node.state() == RUNNING:
        for peer in node.blocked(cluster.credentials):
            yield from (((id, peer), CUT), ((peer, id), CUT))


def _disk_faults(disk: Mapping[str, Any], time: float) -> Iterator[list[str]]:
    if (left_s := disk.get("stalled_until", 0.0) - time) > 0:
        yield ["stall", f"{left_s:.3f}" if left_s < _EVER_S else "inf"]
    if "slow" in disk:
        yield ["slow", str(disk["slow"])]
    failing = disk.get("failing", {})
    if "EROFS" in failing.values():
        yield ["read-only"]
    yield from (["fail", operation, error] for operation, error in failing.items() if error != "EROFS")
    if "room" in disk:
        yield ["full", str(disk["room"])]


# Describes changes of a cluster's processes, roles and members, one line each, by comparing successive statuses.

_SHOWN_ROLES = {LEADER: "LEADER", FOLLOWER: "FOLLOWER", CANDIDATE: "CANDIDATE", PRE_CANDIDATE: "CANDIDATE"}


QUIET_S: Final = 3.0


class StatusChanges:
    """Reports changes since the last status, first since `first`, which the caller has printed already."""

    def __init__(self, cluster: LocalCluster, first: Sequence[NodeStatus]) -> None:
        self._cluster = cluster
        self._processes = {status.name: (status.pid, status.process) for status in first}
        self._roles = {status.name: (_shown(status), status.term) for status in first if status.raft}
        self._members = frozenset(node.id for node in cluster.plan.nodes)
        self._ask_again = 0.0

    def changes(self, *, news: bool = True) -> list[str]:
        """The changes since the last call, one line each.

        Without `news` the servers have reported no change. They are not asked, unless a process has changed or the
        last status is QUIET_S old: to ask them all the time costs more than an idle cluster.
        """
        if not news and time.monotonic() < self._ask_again:
            states = {name: state for name, (_, state) in self._processes.items()}
            if all(node.state() == states.get(name, DEAD) for name, node in list(self._cluster.nodes.items())):
                return []
        statuses = self._cluster.status()
        is_complete = all(status.raft or status.process != RUNNING for status in statuses)
        self._ask_again = time.monotonic() + QUIET_S * is_complete
        lines = [line for status in statuses for line in (*self._process(status), *self._role(status))]
        return lines + list(self._membership(statuses))

    @property
    def _names(self) -> dict[str, str]:
        return {node.id: node.name for node in self._cluster.plan.nodes}

    def _process(self, now: NodeStatus) -> Iterator[str]:
        if now.name not in self._processes:  # it joins
            if now.pid is not None:
                self._processes[now.name] = (now.pid, now.process)
                yield _line(now.name, "STARTED", f"pid {now.pid}")
            return
        old_pid, old_state = self._processes[now.name]
        self._processes[now.name] = (now.pid, now.process)
        if now.pid != old_pid:
            self._roles.pop(now.name, None)
            if now.pid is None:
                yield _line(now.name, "DOWN", self._cluster.nodes[now.name].ending())
            else:
                yield _line(now.name, "RESTARTED", f"pid {now.pid}")
        elif (old_state, now.process) == (RUNNING, PAUSED):
            yield _line(now.name, "PAUSED")
        elif (old_state, now.process) == (PAUSED, RUNNING):
            yield _line(now.name, "RESUMED")

    def _role(self, now: NodeStatus) -> Iterator[str]:
        if now.raft is None:  # without a response the role is unknown
            return
        old_role, old_term = self._roles.get(now.name, ("FOLLOWER", now.term))
        role = _shown(now)
        self._roles[now.name] = (role, now.term)
        if role == "LEADER" and (old_role, old_term) != (role, now.term):
            yield _line(now.name, role, f"term {now.term}  commit {now.raft['commit_index']}")
        elif role == "FOLLOWER" and old_role != role:
            leader = self._names.get(now.raft["leader"], now.raft["leader"])
            yield _line(now.name, role, f"term {now.term}" + (f"  leader {leader}" if leader else ""))
        elif role != old_role:
            yield _line(now.name, role, f"term {now.term}")

    def _membership(self, statuses: Sequence[NodeStatus]) -> Iterator[str]:
        leader = leader_of(statuses)
        if leader is None or leader.raft is None or not leader.raft["configuration"]["committed"]:
            return
        members = frozenset(server["id"] for server in leader.raft["configuration"]["servers"])
        before, self._members = self._members, members
        for word, ids in (("REMOVED", before - members), ("ADDED", members - before)):
            for id in sorted(ids):
                yield _line(self._names.get(id, id), word, f"the cluster has {len(members)} servers")


def _shown(status: NodeStatus) -> str:
    return _SHOWN_ROLES.get(status.role or "", "")


def _line(name: str, word: str, detail: str = "") -> str:
    return f"{name:<3} {word:<9} {detail}".rstrip()
