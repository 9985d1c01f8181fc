"""What the dashboard knows about the cluster at one point in time."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.agent.process import DEAD, PAUSED
from raftsim.local_cluster.cluster import leader_of
from raftsim.local_cluster.cluster_spec import NodePlan
from raftsim.local_cluster.cluster_status import Membership, NodeStatus
from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.local_cluster.link_fault_groups import LinkFaultGroup
from raftsim.local_cluster.product_node import Member
from raftsim.ops.why.verdict import Verdict

DOWN: Final = "down"  # DOWN, PAUSED, and UNREACHABLE stand in for the role of a server that can't report one
UNREACHABLE: Final = "unreachable"


@dataclass(frozen=True, slots=True)
class Progress:
    term: int
    commit_index: int
    last_log_index: int


@dataclass(frozen=True, slots=True)
class ServerView:
    """One server. If it isn't responding, `progress` is what it last reported, or None if it never responded."""

    plan: NodePlan
    pid: int | None
    role: str
    progress: Progress | None
    membership: Membership
    is_isolated: bool

    @property
    def name(self) -> str:
        return self.plan.name

    @property
    def is_responding(self) -> bool:
        return self.role not in (DOWN, PAUSED, UNREACHABLE)


@dataclass(frozen=True, slots=True)
class ClusterView:
    """The cluster. If several servers claim leadership, `leader` is the one with the highest term."""

    servers: tuple[ServerView, ...]
    leader: ServerView | None
    voter_count: int  # includes `unknown_peers`
    unknown_peers: tuple[str, ...]  # the addresses of peers that aren't among the cluster's servers
    link_faults: tuple[LinkFaultGroup, ...]
    faults: tuple[InjectedFault, ...]
    verdict: Verdict | None = None  # None while it's loading
    cursor: str = ""  # the name of the selected server, if any

    @property
    def selected(self) -> ServerView | None:
        return next((server for server in self.servers if server.name == self.cursor), None)

    @property
    def quorum(self) -> int:
        return self.voter_count // 2 + 1

    @property
    def voters(self) -> list[ServerView]:
        return [server for server in self.servers if server.membership is Membership.VOTER]

    @property
    def voters_up(self) -> int:
        return sum(server.is_responding for server in self.voters)

    @property
    def is_writable(self) -> bool:
        """False if the verdict says that writes fail."""
        return self.verdict is None or self.verdict.writable is not False

    @property
    def is_stopped(self) -> bool:
        return all(server.role == DOWN for server in self.servers)

    @property
    def dead_peers(self) -> list[ServerView]:
        return [server for server in self.servers if server.role == DOWN and server.membership.is_member]

    @property
    def stopped(self) -> list[ServerView]:
        """The servers that are down or paused, with peers first."""
        stopped = [server for server in self.servers if server.role in (DOWN, PAUSED)]
        return sorted(stopped, key=lambda server: not server.membership.is_member)

    @property
    def waiting_to_vote(self) -> list[ServerView]:
        """The responding servers that aren't voters, with non-voting peers first."""
        waiting = [server for server in self.servers if server.is_responding and server not in self.voters]
        return sorted(waiting, key=lambda server: not server.membership.is_member)

    @property
    def entry_point(self) -> ServerView:
        """The first server that can serve a client, or else the one that's most likely to."""
        return max(
            self.servers,
            key=lambda server: (server.is_responding, server.membership.is_member, not server.is_isolated),
        )

    def lag(self, server: ServerView) -> int | None:
        """Return how far a peer's commit index is behind the highest known one."""
        if server.progress is None or not server.membership.is_member:
            return None
        highest = max(other.progress.commit_index for other in self.servers if other.progress)
        return highest - server.progress.commit_index


def build_view(
    plans: Sequence[NodePlan],
    statuses: Sequence[NodeStatus],
    members: Sequence[Member],
    link_faults: Sequence[LinkFaultGroup] = (),
    faults: Sequence[InjectedFault] = (),
    previous: ClusterView | None = None,
) -> ClusterView:
    """Combine the observations of a cluster.

    `members` is the last known configuration, if any. `previous` supplies what the servers can no longer report.
    """
    plan_of = {plan.name: plan for plan in plans}
    last_progress = {server.name: server.progress for server in previous.servers} if previous else {}
    memberships = {member.id: Membership.VOTER if member.voter else Membership.NON_VOTER for member in members}
    isolated = {group.sides[0][0] for group in link_faults if group.kind == "isolated"}
    leader = leader_of(statuses)
    servers = {
        status.name: ServerView(
            plan=plan_of[status.name],
            pid=status.pid,
            role=status.role or {DEAD: DOWN, PAUSED: PAUSED}.get(status.process, UNREACHABLE),
            progress=_progress(status) or last_progress.get(status.name),
            membership=memberships.get(plan_of[status.name].id) or _non_membership(status, members, previous),
            is_isolated=status.name in isolated,
        )
        for status in statuses
    }
    known_ids = {plan.id for plan in plans}
    return ClusterView(
        servers=tuple(servers.values()),
        leader=servers[leader.name] if leader else None,
        voter_count=sum(member.voter for member in members),
        unknown_peers=tuple(member.address for member in members if member.id not in known_ids),
        link_faults=tuple(link_faults),
        faults=tuple(faults),
    )


def _non_membership(status: NodeStatus, members: Sequence[Member], previous: ClusterView | None) -> Membership:
    """Return whether a server outside the last known configuration was removed, or isn't known to have joined."""
    if not members:
        return Membership.UNKNOWN
    earlier = {server.membership for server in previous.servers if server.name == status.name} if previous else set()
    had_joined = bool(earlier - {Membership.NONE, Membership.UNKNOWN})
    return Membership.REMOVED if had_joined or status.membership is Membership.REMOVED else Membership.NONE


def _progress(status: NodeStatus) -> Progress | None:
    return Progress(status.term, status.raft["commit_index"], status.raft["last_log_index"]) if status.raft else None
