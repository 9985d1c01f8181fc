"""Compare successive statuses and describe each change to a cluster's processes, roles, and members in one line."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from typing import Final

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.local_cluster.cluster import LEADER, LocalCluster, leader_of
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.raft.roles import CANDIDATE, FOLLOWER, PRE_CANDIDATE

_ROLE_LABELS = {LEADER: "LEADER", FOLLOWER: "FOLLOWER", CANDIDATE: "CANDIDATE", PRE_CANDIDATE: "CANDIDATE"}


QUIET_S: Final = 3.0


class StatusChanges:
    """Track changes to a cluster's status, starting from `first`, which the caller has already printed."""

    def __init__(self, cluster: LocalCluster, first: Sequence[NodeStatus]) -> None:
        self._cluster = cluster
        self._processes = {status.name: (status.pid, status.process) for status in first}
        self._roles = {status.name: (_role_label(status), status.term) for status in first if status.raft}
        self._members = frozenset(node.id for node in cluster.plan.nodes)
        self._next_query_s = 0.0

    def changes(self, *, news: bool = True) -> list[str]:
        """Return one line for each change since the last call.

        Pass `news=False` if the servers haven't reported any change. They're then queried only if a process's state has
        changed or the last status is QUIET_S old, because constant polling uses more CPU than the idle cluster itself.
        """
        if not news and time.monotonic() < self._next_query_s:
            states = {name: state for name, (_, state) in self._processes.items()}
            if all(node.state() == states.get(name, DEAD) for name, node in list(self._cluster.nodes.items())):
                return []
        statuses = self._cluster.status()
        is_complete = all(status.raft or status.process != RUNNING for status in statuses)
        self._next_query_s = time.monotonic() + (QUIET_S if is_complete else 0.0)
        lines = [line for status in statuses for line in (*self._process(status), *self._role(status))]
        return lines + list(self._membership(statuses))

    @property
    def _names(self) -> dict[str, str]:
        return {node.id: node.name for node in self._cluster.plan.nodes}

    def _process(self, status: NodeStatus) -> Iterator[str]:
        if status.name not in self._processes:  # a newly added node
            if status.pid is not None:
                self._processes[status.name] = (status.pid, status.process)
                yield _line(status.name, "STARTED", f"pid {status.pid}")
            return
        old_pid, old_state = self._processes[status.name]
        self._processes[status.name] = (status.pid, status.process)
        if status.pid != old_pid:
            self._roles.pop(status.name, None)
            if status.pid is None:
                yield _line(status.name, "DOWN", self._cluster.nodes[status.name].describe_exit())
            else:
                yield _line(status.name, "RESTARTED", f"pid {status.pid}")
        elif (old_state, status.process) == (RUNNING, PAUSED):
            yield _line(status.name, "PAUSED")
        elif (old_state, status.process) == (PAUSED, RUNNING):
            yield _line(status.name, "RESUMED")

    def _role(self, status: NodeStatus) -> Iterator[str]:
        if status.raft is None:  # the server didn't respond, so its role is unknown
            return
        old_role, old_term = self._roles.get(status.name, ("FOLLOWER", status.term))
        role = _role_label(status)
        self._roles[status.name] = (role, status.term)
        if role == "LEADER" and (old_role, old_term) != (role, status.term):
            yield _line(status.name, role, f"term {status.term}  commit {status.raft['commit_index']}")
        elif role == "FOLLOWER" and old_role != role:
            leader_id = status.raft["leader"] or ""
            leader = self._names.get(leader_id, leader_id)
            yield _line(status.name, role, f"term {status.term}" + (f"  leader {leader}" if leader else ""))
        elif role != old_role:
            yield _line(status.name, role, f"term {status.term}")

    def _membership(self, statuses: Sequence[NodeStatus]) -> Iterator[str]:
        leader = leader_of(statuses)
        if leader is None or leader.raft is None or not leader.raft["configuration"]["committed"]:
            return
        members = frozenset(server["id"] for server in leader.raft["configuration"]["servers"])
        before, self._members = self._members, members
        size = "1 server" if len(members) == 1 else f"{len(members)} servers"
        for label, ids in (("REMOVED", before - members), ("ADDED", members - before)):
            for id in sorted(ids):
                yield _line(self._names.get(id, id), label, f"the cluster has {size}")


def _role_label(status: NodeStatus) -> str:
    return _ROLE_LABELS.get(status.role or "", "")


def _line(name: str, label: str, detail: str = "") -> str:
    return f"{name:<3} {label:<9} {detail}".rstrip()
