"""Compare successive statuses and report each change to a cluster's processes, links, roles, and members."""

import time
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_faults import link_faults
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.link_fault_groups import CUT, LinkFaultGroup, LinkFaults, group_link_faults
from raftsim.local_cluster.membership import current_configuration
from raftsim.local_cluster.merged_events import IDLE_WINDOW_S, REPORT_DELAY_S, RoleReport
from raftsim.local_cluster.product_node import Member
from raftsim.local_cluster.removed_servers import note_removals
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.server.status_types import ConfigurationStatus

QUIET_S: Final = 3.0
SETTLE_S: Final = REPORT_DELAY_S + IDLE_WINDOW_S  # how long to wait for other servers' earlier reports
_LINK_SETTLE_S: Final = 0.05
_LINK_QUERIES: Final = 5


class Change(NamedTuple):
    """One change. `server` is "" if it affects several servers. A role's `label` is its name in uppercase."""

    server: str
    label: str
    detail: str = ""
    term: int = 0  # only set for a role


class StatusChanges:
    """Track changes to a cluster's status, starting from `first`, which the caller has already printed.

    An election can finish between two queries, so role changes come from `take_roles` if the servers report them.
    `statuses`, `members`, and `link_faults` hold the latest known state. Without `first`, the cluster must be new.
    """

    def __init__(
        self,
        cluster: LocalCluster,
        first: Sequence[NodeStatus],
        take_roles: Callable[[], list[RoleReport]] | None = None,
    ) -> None:
        self._cluster = cluster
        self._take_roles = take_roles
        self._printed_until = time.time() if first else 0.0
        self._processes = {status.name: (status.pid, status.process) for status in first}
        self._roles = {status.name: (status.raft["role"], status.term) for status in first if status.raft}
        self._pending_roles: list[RoleReport] = []
        self._queried_at = 0.0
        self._links: LinkFaults = link_faults(cluster) if first else {}
        self._next_query_s = 0.0
        self.statuses = first
        self.members = [Member(node.id, node.rpc_address, voter=True) for node in cluster.plan.nodes]
        self._are_members_confirmed = True
        if first:
            self._guess_members()
        self.link_faults = group_link_faults(self._links, [status.name for status in first])

    def changes(self, *, news: bool = True) -> list[Change]:
        """Return the changes since the last call, with causes before their effects.

        Pass `news=False` if the servers haven't reported any change. They're then queried only if a process's state has
        changed or the last status is QUIET_S old, because constant polling uses more CPU than the idle cluster itself.
        """
        if not news and not self._pending_roles and time.monotonic() < self._next_query_s:
            states = {name: state for name, (_, state) in self._processes.items()}
            if all(node.state() == states.get(name, DEAD) for name, node in list(self._cluster.nodes.items())):
                return []
        # Take the reports first, so that the status includes whatever caused them.
        self._pending_roles += self._take_roles() if self._take_roles else []
        old_pids = {name: pid for name, (pid, _) in self._processes.items()}
        previous_query, self._queried_at = self._queried_at, time.time()
        self.statuses = self._cluster.status()
        if self._cluster.plan.spec.program:  # Its disks can't be read once it has stopped.
            note_removals(self._cluster, self.statuses)
        is_complete = all(status.raft or status.process != RUNNING for status in self.statuses)
        self._next_query_s = time.monotonic() + (QUIET_S if is_complete else 0.0)
        faults = [change for status in self.statuses for change in self._process(status)] + self._link_changes()
        membership = list(self._membership())
        earlier_roles = self._reported_roles(before=previous_query) if faults or membership else []
        self._forget_old_processes(old_pids)
        roles = self._reported_roles(before=time.time() - SETTLE_S) if self._take_roles else self._polled_roles()
        return [*earlier_roles, *faults, *roles, *membership]

    @property
    def has_pending_roles(self) -> bool:
        """Whether some role changes are being held back, so that they can be reported in order."""
        return bool(self._pending_roles)

    @property
    def _names(self) -> dict[str, str]:
        return {node.id: node.name for node in self._cluster.plan.nodes}

    def _process(self, status: NodeStatus) -> Iterator[Change]:
        if status.name not in self._processes:  # a newly added node
            if status.pid is not None:
                self._processes[status.name] = (status.pid, status.process)
                yield Change(status.name, "STARTED", f"pid {status.pid}")
            return
        old_pid, old_state = self._processes[status.name]
        self._processes[status.name] = (status.pid, status.process)
        if status.pid != old_pid:
            if status.pid is None:
                yield Change(status.name, "DOWN", self._cluster.nodes[status.name].describe_exit())
            else:
                yield Change(status.name, "RESTARTED", f"pid {status.pid}")
        elif (old_state, status.process) == (RUNNING, PAUSED):
            yield Change(status.name, "PAUSED")
        elif (old_state, status.process) == (PAUSED, RUNNING):
            yield Change(status.name, "RESUMED")

    def _settled_links(self, unverified: LinkFaults) -> LinkFaults:
        """Return the link faults. A fault reaches one server at a time, so wait briefly for a change to finish."""
        links = self._links
        for _ in range(_LINK_QUERIES):
            previous, links = links, {**link_faults(self._cluster), **unverified}
            if links == previous:
                break
            time.sleep(_LINK_SETTLE_S)
        return links

    def _link_changes(self) -> list[Change]:
        # A server that's paused or doesn't respond can't report its cuts, but it still has them.
        silent = {status.name for status in self.statuses if status.process != DEAD and status.raft is None}
        unverified = {link: CUT for link, fault in self._links.items() if fault == CUT and silent.intersection(link)}
        self._links = self._settled_links(unverified)
        before = self.link_faults
        self.link_faults = group_link_faults(self._links, [status.name for status in self.statuses])
        healed = [_healed(group) for group in before if not group.is_in_effect(self._links)]
        return healed + [_injected(group) for group in self.link_faults if group not in before]

    def _forget_old_processes(self, old_pids: dict[str, int | None]) -> None:
        """Forget the roles of processes that have exited. A new process starts as a follower."""
        for status in self.statuses:
            if status.pid != old_pids.get(status.name):
                self._roles.pop(status.name, None)
        dead = {status.name for status in self.statuses if status.process == DEAD}
        self._pending_roles = [report for report in self._pending_roles if report.server not in dead]

    def _reported_roles(self, *, before: float) -> list[Change]:
        """Return the changes in the pending reports that were made before a given time."""
        due = sorted((report for report in self._pending_roles if report.time < before), key=lambda report: report.time)
        self._pending_roles = [report for report in self._pending_roles if report.time >= before]
        return [change for report in due if report.time >= self._printed_until for change in self._role(report)]

    def _polled_roles(self) -> list[Change]:
        reports = [
            RoleReport(self._queried_at, status.name, status.raft["role"], status.term, status.raft["leader"])
            for status in self.statuses
            if status.raft is not None  # otherwise, the server didn't respond and its role is unknown
        ]
        return [change for report in reports for change in self._role(report)]

    def _role(self, report: RoleReport) -> Iterator[Change]:
        raft = next((status.raft for status in self.statuses if status.name == report.server), None)
        old_role, old_term = self._roles.get(report.server, (FOLLOWER, report.term))
        self._roles[report.server] = (report.role, report.term)
        if report.role == old_role and (report.term == old_term or report.role == FOLLOWER):
            return
        detail = f"term {report.term}"
        if report.role == LEADER and raft:
            detail += f"  commit {raft['commit_index']}"
        elif report.role == FOLLOWER and report.leader:
            detail += f"  leader {self._names.get(report.leader, report.leader)}"
        yield Change(report.server, report.role.upper(), detail, report.term)

    def _guess_members(self) -> None:
        """Adopt the committed configuration, or else the newest one that any server reports."""
        committed = current_configuration(self.statuses)
        reported = (status.raft["configuration"] for status in self.statuses if status.raft)
        configuration = committed or max(reported, key=lambda configuration: configuration["index"], default=None)
        self.members = _members_of(configuration) if configuration else []
        self._are_members_confirmed = committed is not None

    def _membership(self) -> Iterator[Change]:
        if not self._are_members_confirmed:  # A difference from a guess isn't a change.
            self._guess_members()
            return
        configuration = current_configuration(self.statuses)
        if configuration is None:
            return
        was_voter = {member.id: member.voter for member in self.members}
        servers = configuration["servers"]
        self.members = _members_of(configuration)
        is_voter = {member.id: member.voter for member in self.members}
        size = "the cluster has 1 server" if len(servers) == 1 else f"the cluster has {len(servers)} servers"
        for id in sorted(was_voter.keys() | is_voter.keys()):
            name = self._names.get(id, id)
            if id not in is_voter:
                yield Change(name, "REMOVED", size)
            elif id not in was_voter:
                yield Change(name, "ADDED", size)
            elif is_voter[id] != was_voter[id]:
                yield Change(name, "PROMOTED", "to voter") if is_voter[id] else Change(name, "DEMOTED", "to non-voter")


def _members_of(configuration: ConfigurationStatus) -> list[Member]:
    return [Member(server["id"], server["address"], server["voter"]) for server in configuration["servers"]]


def describe_links(group: LinkFaultGroup) -> str:
    """Return the affected servers, such as `n1`, `n1 n2 | n3 n4`, `n1 <-> n2`, or `n1 -> n2`."""
    separator = " | " if group.kind == "partition" else " <-> " if group.is_two_way else " -> "
    return separator.join(" ".join(side) for side in group.sides)


def _injected(group: LinkFaultGroup) -> Change:
    if group.kind == "isolated":
        return Change(describe_links(group), "ISOLATED", "all peer links cut")
    setting = f"  {group.setting}" if group.kind == "degraded" else ""
    return Change("", group.kind.upper(), describe_links(group) + setting)


def _healed(group: LinkFaultGroup) -> Change:
    if group.kind == "isolated":
        return Change(describe_links(group), "HEALED", "no longer isolated")
    return Change("", "HEALED", describe_links(group))
