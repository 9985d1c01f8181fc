"""Add a voter to a local cluster, or remove and delete a server, through the operator API.

Each change takes several steps, so the plan names the server before the first one (`Plan.joining` and `Plan.leaving`).
If the process is killed, the same command continues the change, and `finish_changes` completes or undoes it. Neither
overrides a change that an operator has made to the server since.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Final

from raftsim.agent.process import DEAD, poll_until
from raftsim.agent.server_files import FAULTS, NODE_ID
from raftsim.base.mount_points import remove_directory
from raftsim.http.nomad_errors import NOT_IN_CONFIGURATION
from raftsim.local_cluster.api_requests import Outcome, Result, change_request, removal_request, send
from raftsim.local_cluster.cluster import SELECTORS, LocalCluster, leader_of, require_unowned
from raftsim.local_cluster.cluster_spec import NodePlan, Plan
from raftsim.local_cluster.cluster_status import Membership, NodeStatus
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.history import archive_logs, was_member
from raftsim.local_cluster.interrupted_changes import CHANGING_STATE, is_marked
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.product_node import ApiRequest
from raftsim.local_cluster.removed_servers import removal_causes
from raftsim.server.membership_planner import DEAD as REMOVED_AS_DEAD
from raftsim.server.membership_planner import REQUESTED

LEADER_WAIT_S: Final = 10.0
JOIN_WAIT_S: Final = 60.0
_POLL_S: Final = 0.1
_UNCONFIRMED: Final = "a majority hasn't confirmed the change"
_OUTSIDE: Final = (Membership.REMOVED, Membership.NONE)


class Resizer:
    """Changes a cluster's size. `on_request` is called before each request, but not again for a retry.

    Methods raise ClusterError.
    """

    def __init__(self, cluster: LocalCluster, on_request: Callable[[ClusterNode, ApiRequest], None]) -> None:
        self._cluster = cluster
        self._on_request = on_request
        self._last_sent: tuple[ClusterNode, ApiRequest] | None = None

    def add_server(self, *, is_joining: bool = False) -> NodePlan:
        """Start a new server. If that fails, delete it, because it would also make every later start fail."""
        cluster = self._cluster
        require_unowned(cluster.directory)
        with cluster.locked():
            earlier = set(cluster.nodes)
            try:
                return cluster.add(is_joining=is_joining)
            except ClusterError as error:
                name = next(iter(cluster.nodes.keys() - earlier), "")
                # With -data-dir, the server may have found the data of an earlier cluster's member.
                if not name or cluster.plan.spec.program or cluster.nodes[name].has_data():
                    raise
                self._delete(name)
                raise ClusterError(f"{error}. No server was added, and the next one will have other ports") from None

    def add_voter(self) -> NodePlan:
        """Start a new server and make it a voter, or continue with the one whose addition is unfinished."""
        cluster = self._cluster
        self._require_supported()
        with cluster.locked():
            self._leader()
            self._drop_overridden_joining()
            if not cluster.plan.joining:
                self.add_server(is_joining=True)
            return self._finish_joining()

    def remove(self, selector: str) -> NodePlan:
        """Remove a server from the configuration, stop it, and delete its files."""
        cluster = self._cluster
        self._require_supported()
        with cluster.locked():
            self._delete_files()
            if deleted := self._deleted(selector):
                return deleted
            self._leader()
            if (unfinished := cluster.plan.leaving) and selector.partition(":")[0] in SELECTORS:
                # If the removal has taken effect, or still may, the role would select a second server.
                self._settle_leaving()
                if deleted := self._deleted(unfinished):
                    return deleted
                selector = cluster.plan.leaving or selector
            node = cluster.select(selector).plan
            if cluster.plan.leaving != node.name:
                self._settle_leaving()
            self._save(replace(cluster.plan, leaving=node.name))
            self._request_removal(node)
            self._delete(node.name)
            return node

    def finish_changes(self) -> NodePlan | None:
        """Complete an interrupted removal if it's committed, or else drop it. Complete and return an addition."""
        with self._cluster.locked():
            self._delete_files()
            self._settle_leaving()
            self._drop_overridden_joining()
            return self._finish_joining() if self._cluster.plan.joining else None

    def rejoin(self, name: str) -> bool:
        """Add a server back as a non-voter if autopilot removed it, and return whether it did."""
        node = self._cluster.nodes[name].plan
        is_outside = self._settled_membership(name) in _OUTSIDE
        if not is_outside or self._removal_cause(name) != REMOVED_AS_DEAD:
            return False
        outcome, reason = self._send(change_request(node, "non-voter"))
        if outcome is not Outcome.OK:
            raise ClusterError(f"can't add {name} back: {reason}")
        return True

    def _require_supported(self) -> None:
        require_unowned(self._cluster.directory)
        if program := self._cluster.plan.spec.program:
            raise ClusterError(f"this command only works with raftsim's own servers, but this cluster runs {program}")

    def _drop_overridden_joining(self) -> None:
        """Give up an unfinished addition if an operator has since removed or demoted the server."""
        cluster = self._cluster
        if not (name := cluster.plan.joining):
            return
        membership = self._settled_membership(name)
        if membership is Membership.NON_VOTER:
            raft = self._leader().raft
            index = raft["configuration"]["index"] if raft else 0
            is_overridden = was_member(cluster.directory, cluster.plan, name, index, as_voter=True)
        else:
            is_overridden = membership is Membership.REMOVED and self._removal_cause(name) != REMOVED_AS_DEAD
        if is_overridden:
            self._save(replace(cluster.plan, joining=""))

    def _finish_joining(self) -> NodePlan:
        cluster = self._cluster
        node = cluster.nodes[cluster.plan.joining]
        name = node.plan.name
        if node.state() == DEAD or is_marked(node, CHANGING_STATE):
            node.kill()
            cluster.start_together([name])
        deadline, reason = time.monotonic() + JOIN_WAIT_S, _UNCONFIRMED
        while (membership := self._membership(name)) is not Membership.VOTER:
            if membership is not Membership.UNKNOWN:  # The leader refuses a promotion until the server has caught up.
                op = "voter" if membership is Membership.NON_VOTER else "non-voter"
                reason = self._send(change_request(node.plan, op)).message
            if time.monotonic() > deadline:
                raise ClusterError(
                    f"{name} isn't a voter after {JOIN_WAIT_S:g} s: {reason}. To keep trying, run this command again. "
                    f"To give up, run 'raftsim cluster node remove -name={cluster.directory.name} {name}'"
                )
            time.sleep(_POLL_S)
        self._save(replace(cluster.plan, joining=""))
        return node.plan

    def _request_removal(self, node: NodePlan) -> None:
        """Return once the server is proven not to be a member."""
        request, term = removal_request(replace(node, id=self._id_of(node))), self._leader().term
        results = [self._send(request)]
        with suppress(ClusterError):  # Without a leader, the first outcome stands.
            if results[0].outcome is not Outcome.OK and self._leader().term > term:  # It had just lost its majority.
                results.append(self._send(request))
        reason = results[-1].message
        if all(result.outcome is Outcome.REFUSED for result in results) and NOT_IN_CONFIGURATION not in reason:
            self._save(replace(self._cluster.plan, leaving=""))
            raise ClusterError(f"can't remove {node.name}: {reason}")
        if not poll_until(lambda: self._membership(node.name) in _OUTSIDE, LEADER_WAIT_S, _POLL_S):
            raise ClusterError(
                f"the removal of {node.name} has an unknown outcome, so its files were kept: {reason}. To continue, "
                f"run 'raftsim cluster node remove -name={self._cluster.directory.name} {node.name}'"
            )

    def _id_of(self, node: NodePlan) -> str:
        """Return the ID of the member at the server's address. A server that lost its disk may have a new one."""
        raft = self._leader().raft
        servers = raft["configuration"]["servers"] if raft else []
        return next((server["id"] for server in servers if server["address"] == node.rpc_address), node.id)

    def _settle_leaving(self) -> None:
        """A server that a recovery left out is kept, because it may have the only copy of the latest writes."""
        if name := self._cluster.plan.leaving:
            membership = self._settled_membership(name)
            is_done = membership in _OUTSIDE and self._removal_cause(name) == REQUESTED
            if is_done or (membership is Membership.NONE and not self._cluster.nodes[name].has_data()):
                self._delete(name)
            elif membership is not Membership.UNKNOWN:
                self._save(replace(self._cluster.plan, leaving=""))

    def _removal_cause(self, name: str) -> str | None:
        return removal_causes(self._cluster.status()).get(self._cluster.nodes[name].plan.id)

    def _deleted(self, name: str) -> NodePlan | None:
        return next((node for node in self._cluster.plan.deleted if node.name == name), None)

    def _delete(self, name: str) -> None:
        if self._cluster.nodes[name].state() != DEAD:
            self._cluster.stop_node(name)
        self._cluster.nodes[name].kill()  # A server that has lost power still has a process.
        self._save(self._cluster.plan.without(name))
        self._delete_files()

    def _delete_files(self) -> None:
        """Delete whatever is left of the servers that the plan lists as deleted."""
        directory = self._cluster.directory
        for plan in self._cluster.plan.deleted:
            node = ClusterNode(plan, directory / plan.name, tied=False)
            if node.directory.is_dir():
                try:
                    archive_logs(directory, plan.name)
                    _delete_data(node)
                    with suppress(FileNotFoundError):  # It may have been the data directory.
                        remove_directory(node.directory)
                except OSError as error:
                    raise ClusterError(f"can't delete {error.filename or node.directory}: {error.strerror}") from None

    def _save(self, plan: Plan) -> None:
        try:
            plan.save(self._cluster.directory)
        except OSError as error:
            raise ClusterError(f"{error.filename or self._cluster.directory}: {error.strerror}") from None
        self._cluster.adopt(plan)

    def _membership(self, name: str) -> Membership:
        """Return the server's membership, or UNKNOWN while a change is in progress."""
        statuses = self._cluster.status()
        leader = _confirmed_leader(statuses)
        if not (leader and leader.raft and leader.raft["configuration"]["committed"]):
            return Membership.UNKNOWN
        return next(status.membership for status in statuses if status.name == name)

    def _settled_membership(self, name: str) -> Membership:
        poll_until(lambda: self._membership(name) is not Membership.UNKNOWN, LEADER_WAIT_S, _POLL_S)
        return self._membership(name)

    def _leader(self) -> NodeStatus:
        deadline = time.monotonic() + LEADER_WAIT_S
        while (leader := _confirmed_leader(statuses := self._cluster.status())) is None:
            if all(status.process == DEAD for status in statuses):
                command = f"raftsim cluster start -name={self._cluster.directory.name}"
                raise ClusterError(f"the cluster isn't running. To start it, run '{command}'")
            if time.monotonic() > deadline:
                raise ClusterError("the cluster has no leader to make the change. For the cause, run 'raftsim why'")
            time.sleep(_POLL_S)
        return leader

    def _send(self, request: ApiRequest) -> Result:
        leader = self._cluster.nodes[self._leader().name]
        if (leader, request) != self._last_sent:
            self._last_sent = leader, request
            self._on_request(leader, request)
        return send(self._cluster, leader, request, _UNCONFIRMED)


def _delete_data(node: ClusterNode) -> None:
    """Delete the server's own files from its data directory. With -data-dir, that may also hold the user's files."""
    node.wipe()
    server_dir = node.raft_dir.parent
    for name in (NODE_ID, FAULTS):
        (server_dir / name).unlink(missing_ok=True)
    with suppress(OSError):
        server_dir.rmdir()
        server_dir.parent.rmdir()


def _confirmed_leader(statuses: list[NodeStatus]) -> NodeStatus | None:
    """Return the leader if it's a member of a configuration that a majority confirms."""
    leader = leader_of(statuses)
    return leader if leader and leader.membership.is_member else None
