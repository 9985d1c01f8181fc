"""Compare successive statuses and describe each change to a cluster's processes, roles, and members in one line."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from typing import Final

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.local_cluster.cluster import LEADER, LocalCluster, leader_of
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.raft.roles import CANDIDATE, FOLLOWER, PRE_CANDIDATE

_SHOWN_ROLES = {LEADER: "LEADER", FOLLOWER: "FOLLOWER", CANDIDATE: "CANDIDATE", PRE_CANDIDATE: "CANDIDATE"}


QUIET_S: Final = 3.0


class StatusChanges:
    """Track changes to a cluster's status, starting from `first`, which the caller has already printed."""

    def __init__(self, cluster: LocalCluster, first: Sequence[NodeStatus]) -> None:
        self._cluster = cluster
        self._processes = {status.name: (status.pid, status.process) for status in first}
        self._roles = {status.name: (_shown(status), status.term) for status in first if status.raft}
        self._members = frozenset(node.id for node in cluster.plan.nodes)
        self._ask_again = 0.0

    def changes(self, *, news: bool = True) -> list[str]:
        """Return one line for each change since the last call.

        Pass `news=False` if the servers haven't reported any change. They're then queried only if a process's state has
        changed or the last status is QUIET_S old, because constant polling costs more than running an idle cluster.
        """
        if not news and time.monotonic() < self._ask_again:
            states = {name: state for name, (_, state) in self._processes.items()}
            if all(node.state() == states.get(name, DEAD) for name, node in list(self._cluster.nodes.items())):
                return []
        statuses = self._cluster.status()
        is_complete = all(status.raft or status.process != RUNNING for status in statuses)
        self._ask_again = time.monotonic() + (QUIET_S if is_complete else 0.0)
        lines = [line for status in statuses for line in (*self._process(status), *self._role(status))]
        return lines + list(self._membership(statuses))

    @property
    def _names(self) -> dict[str, str]:
        return {node.id: node.name for node in self._cluster.plan.nodes}

    def _process(self, now: NodeStatus) -> Iterator[str]:
        if now.name not in self._processes:  # a newly added node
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
        if now.raft is None:  # the server didn't respond, so its role is unknown
            return
        old_role, old_term = self._roles.get(now.name, ("FOLLOWER", now.term))
        role = _shown(now)
        self._roles[now.name] = (role, now.term)
        if role == "LEADER" and (old_role, old_term) != (role, now.term):
            yield _line(now.name, role, f"term {now.term}  commit {now.raft['commit_index']}")
        elif role == "FOLLOWER" and old_role != role:
            leader_id = now.raft["leader"] or ""
            leader = self._names.get(leader_id, leader_id)
            yield _line(now.name, role, f"term {now.term}" + (f"  leader {leader}" if leader else ""))
        elif role != old_role:
            yield _line(now.name, role, f"term {now.term}")

    def _membership(self, statuses: Sequence[NodeStatus]) -> Iterator[str]:
        leader = leader_of(statuses)
        if leader is None or leader.raft is None or not leader.raft["configuration"]["committed"]:
            return
        members = frozenset(server["id"] for server in leader.raft["configuration"]["servers"])
        before, self._members = self._members, members
        size = "1 server" if len(members) == 1 else f"{len(members)} servers"
        for word, ids in (("REMOVED", before - members), ("ADDED", members - before)):
            for id in sorted(ids):
                yield _line(self._names.get(id, id), word, f"the cluster has {size}")


def _shown(status: NodeStatus) -> str:
    return _SHOWN_ROLES.get(status.role or "", "")


def _line(name: str, word: str, detail: str = "") -> str:
    return f"{name:<3} {word:<9} {detail}".rstrip()
