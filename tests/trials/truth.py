"""Measure a cluster's real state by writing to it and reading each server's copy."""

import time
from dataclasses import dataclass, field

from tests.trials.cluster import Cluster, Json, Member, Server
from tests.trials.waiting import in_parallel, poll

_REPLICATION_SECONDS = 3


@dataclass(frozen=True)
class Truth:
    """Servers are identified by their index. Without a leader, the members are unknown and the lists are empty."""

    writable: bool
    leader: int | None = None
    members: list[Member] = field(default_factory=list)
    replicating: list[int] = field(default_factory=list)  # The members that received a new log entry.

    @property
    def voters(self) -> list[int | None]:
        return [member.server for member in self.members if member.voter]

    @property
    def tolerance(self) -> int | None:
        """Return how many more voters can fail without losing quorum, or None if there's no leader."""
        if self.leader is None:
            return None
        quorum = len(self.voters) // 2 + 1
        # The entry committed, so a quorum has it even if some of those servers were too slow to say so.
        return max(0, len(set(self.voters) & set(self.replicating)) - quorum)

    @classmethod
    def from_json(cls, document: Json) -> Truth:
        """Invert `dataclasses.asdict`."""
        return cls(**document | {"members": [Member(**member) for member in document["members"]]})


def measure(cluster: Cluster) -> Truth:
    """Try a write through every server, then check which members received it.

    A write through a standalone server doesn't count, because that server's cluster lacks the data.
    """
    key = f"k{time.monotonic_ns()}"
    running = [server for server in cluster.servers if server.running]
    candidates = [server for server in running if not server.standalone]
    acknowledged = in_parallel(lambda server: cluster.write(server, key), candidates)
    writable = any(acknowledged)
    if not writable:
        acknowledged = in_parallel(cluster.commits_without_writing, candidates)
    witnesses = [server for server, succeeded in zip(candidates, acknowledged, strict=True) if succeeded]

    configurations = [members for members in in_parallel(cluster.members, witnesses) if members]
    leaders = {member.server for members in configurations for member in members if member.leader}
    if len(leaders) != 1 or None in leaders:
        return Truth(writable)
    [leader] = leaders
    members = next(members for members in configurations if any(member.leader for member in members))

    def is_replicating(server: Server) -> bool:
        return bool(poll(lambda: cluster.has_replicated(server, key, cluster.servers[leader]), _REPLICATION_SECONDS))

    for member in members:
        if member.server is not None:
            cluster.servers[member.server].remember_id(member.id)
    listed = [server for server in running if any(member.server == server.index for member in members)]
    results = in_parallel(is_replicating, listed)
    replicating = [server.index for server, replicated in zip(listed, results, strict=True) if replicated]
    return Truth(writable, leader, members, replicating)
