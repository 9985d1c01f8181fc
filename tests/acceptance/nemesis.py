"""Injects faults into a cluster of processes and repairs them: kill -9, SIGSTOP and partitions, by turns."""

import asyncio
import time
from collections import Counter
from collections.abc import Sequence
from random import Random

from raftsim.agent.process import DEAD, PAUSED
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.credentials import NO_CREDENTIALS
from tests.polling import wait_until

KINDS = ("kill", "pause", "partition")
TARGETS = ("leader", "follower", "two")
LEADER_BOUND_S = 30.0  # generous: this machine may be busy


class Nemesis:
    """Injects random faults. `faults` counts them by kind and target. `terms` has the first and the last term seen."""

    def __init__(self, cluster: LocalCluster, rng: Random, shortest_s: float, longest_s: float) -> None:
        self.faults: Counter[str] = Counter()
        self.dropped = 0  # messages
        self.terms = (0, 0)
        self._cluster = cluster
        self._rng = rng
        self._lengths_s = shortest_s, longest_s

    async def work(self, until: float) -> None:
        """Inject and repair faults until the monotonic clock reaches `until` and each kind has hit a leader."""
        await self._leader()
        turns = [(kind, "leader") for kind in self._rng.sample(KINDS, len(KINDS))]
        while turns or time.monotonic() < until:
            if not turns:
                turns = [(kind, self._rng.choice(TARGETS)) for kind in self._rng.sample(KINDS, len(KINDS))]
            kind, target = turns.pop(0)
            names = await self._choose(target)
            await asyncio.to_thread(getattr(self, f"_{kind}"), names)
            self.faults[f"{kind} {target}"] += 1
            await asyncio.sleep(self._rng.uniform(*self._lengths_s))  # duration of the fault
            await asyncio.to_thread(self.mend)
            await self._leader()

    def mend(self) -> None:
        """Restart dead servers, resume paused ones and restore all links."""
        for name, node in self._cluster.nodes.items():
            state = node.state()
            if state == DEAD:
                self._cluster.restart(name)
            elif state == PAUSED:
                self._cluster.resume(name)
        for node in self._cluster.nodes.values():
            self.dropped += node.block([], NO_CREDENTIALS)

    def _kill(self, names: Sequence[str]) -> None:
        for name in names:
            self._cluster.kill(name)

    def _pause(self, names: Sequence[str]) -> None:
        for name in names:
            self._cluster.pause(name)

    def _partition(self, names: Sequence[str]) -> None:
        nodes = self._cluster.nodes
        others = [node.plan.id for name, node in nodes.items() if name not in names]
        for name in names:
            nodes[name].block(others, NO_CREDENTIALS)

    async def _choose(self, target: str) -> list[str]:
        """Choose a minority of the servers: the leader, a follower, or any two."""
        leader = await self._leader()
        if target == "two":
            return sorted(self._rng.sample(sorted(self._cluster.nodes), 2))
        followers = sorted(name for name in self._cluster.nodes if name != leader)
        return [leader if target == "leader" else self._rng.choice(followers)]

    async def _leader(self) -> str:
        """Wait for a leader and return its name."""
        leader = await asyncio.to_thread(wait_until, lambda: leader_of(self._cluster.status()), within_s=LEADER_BOUND_S)
        self.terms = (self.terms[0] or leader.term, leader.term)
        return leader.name


async def until_converged(cluster: LocalCluster, within_s: float) -> None:
    """Wait until every server runs and all have the same applied index."""

    def has_converged() -> bool:
        indexes = {status.raft and status.raft["applied_index"] for status in cluster.status()}
        return len(indexes) == 1 and None not in indexes

    await asyncio.to_thread(wait_until, has_converged, within_s=within_s)
