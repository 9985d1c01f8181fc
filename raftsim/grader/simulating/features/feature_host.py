"""A host for an implementation that declares optional features."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from raftsim.check.all_checkers import Checkers
from raftsim.grader.loading import contract
from raftsim.grader.loading.contract import Node, Output
from raftsim.grader.loading.feature_declaration import MEMBERSHIP, MONOTONIC, ON_APPLY, READS
from raftsim.grader.loading.state_facts import Facts
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.features.configurations import Change
from raftsim.grader.simulating.features.connections import Connection, Connections
from raftsim.grader.simulating.features.monotonic_indexes import MonotonicIndexes
from raftsim.grader.simulating.host import UserHost
from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG
from raftsim.raft.roles import LEADER
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import LINK_LOST, NOT_LEADER, OK, REFUSED, UNKNOWN, Outcome, Query
from raftsim.sim.simulation import PendingOutcome
from raftsim.trace import events


class FeatureHost(UserHost):
    """Adds an operator's requests, reads, and connections. `connections` is None if messages are datagrams."""

    def __init__(
        self, info: PeerInfo, name: str, cluster: UserCluster, connections: Connections | None, checkers: Checkers
    ) -> None:
        super().__init__(info, name, cluster)
        self._connections = connections
        self._reads: dict[int, tuple[int, PendingOutcome]] = {}  # read ID -> (request number, client)
        self._write_place = ""
        self._indexes = MonotonicIndexes(name, checkers)

    def emit(self, kind: str, subject: object) -> None:
        if kind == events.WRITE:
            self._write_place = self.place
        elif kind == events.CONFIG and ON_APPLY not in self._cluster.user.facts:  # reported later than its write
            self.place = self._write_place
        super().emit(kind, subject)

    def _make(self, node: Node, saved: Any) -> None:
        cluster = self._cluster
        node.settings = {**cluster.settings}
        features = cluster.user.declaration.features
        if MEMBERSHIP in features:
            knows_voters = self.name not in cluster.spares or ON_APPLY in features
            node.voters = [*cluster.members.voters] if knows_voters else []
        super()._make(node, saved)

    def crash(self) -> None:
        super().crash()
        self._indexes.forget()
        reads, self._reads = self._reads, {}
        for _, pending in reads.values():
            pending.answer(Outcome(UNKNOWN, reason=LINK_LOST))

    def _report_saved_commit(self, saved: Facts, facts: Facts) -> None:
        if facts.role == LEADER and saved.commit and saved.commit <= self._state.last_index:
            self._report_role(facts)
            self._state.committed(facts, at_most=saved.commit + self._cluster.user.numbering.commit)

    def _process_steps(self, outputs: list[Output], final_facts: Facts) -> Iterator[None]:
        yield from super()._process_steps(outputs, final_facts)
        if self.node is not None and MONOTONIC in self._cluster.user.facts:
            self._indexes.check(self._timeline.now, final_facts, self.node)

    # An operator's requests. They're chosen once the server can handle them, so that they fit its configuration.

    def change_membership(self, choose: Callable[[Config], Sequence[Change]]) -> None:
        self._input(self._change_membership, choose)

    def _change_membership(self, choose: Callable[[Config], Sequence[Change]]) -> None:
        if changes := choose(self._state.configuration.config):
            self._report_fault("change", self.name, *map(" ".join, changes))
            self._call_optional(contract.CHANGE_MEMBERSHIP, [[*change] for change in changes])

    def transfer_leadership(self, candidates: Sequence[str]) -> None:
        """Ask for a transfer to the first of the `candidates` that's another voter."""
        self._input(self._transfer_leadership, candidates)

    def _transfer_leadership(self, candidates: Sequence[str]) -> None:
        voters = self._state.configuration.config.voters
        if target := next((name for name in candidates if name in voters and name != self.name), None):
            self._report_fault("transfer", self.name, target)
            self._call_optional(contract.TRANSFER_LEADERSHIP, target)

    def _call_optional(self, name: str, *args: Any) -> object:
        return self._call(name, getattr(self.node, name), *args)

    # Reads

    def _request(self, pending: PendingOutcome) -> None:
        if READS not in self._cluster.user.facts or not isinstance(pending.request, Query):
            super()._request(pending)
            return
        id = self._cluster.commands.new(pending.request)["id"]
        self._requests += 1
        self._reads[id] = self._requests, pending
        self.emit(events.REQUEST, (self._requests, pending.request))
        if self._call_optional(contract.READ, id) is False and id in self._reads:
            self._finish_read(id, Outcome(REFUSED, reason=NOT_LEADER))

    def _answer_read(self, output: Output) -> None:
        if output.target in self._reads:
            request: Any = self._reads[output.target][1].request
            _, _, key = request.query
            self._finish_read(output.target, Outcome(OK, self._store.result(self.applied, {"key": key})))

    def _finish_read(self, id: int, outcome: Outcome) -> None:
        number, pending = self._reads.pop(id)
        self.emit(events.OUTCOME, (number, outcome))
        pending.answer(outcome)

    # Connections

    def _transmit(self, message: Any) -> None:
        if self._connections is None:
            super()._transmit(message)
        else:
            self._connections.send(message)

    def deliver_on(self, connection: int, message: Any) -> None:
        self._input(self._receive_on, connection, message)

    def _receive_on(self, connection: int, message: Any) -> None:
        self._api.connection = connection
        self._receive(message)

    def stall_connection(self, peer: str, for_s: float, patience_s: float) -> None:
        assert self._connections is not None
        self._report_fault("stall", self.name, peer, repr(for_s), repr(patience_s))
        self._connections.stall((self.name, peer), for_s, patience_s)

    def connection_ended(self, connection: Connection) -> None:
        """Tell the server that one of its connections has ended. Until it knows, it keeps sending on that one."""
        self._input(self._disconnect, connection)

    def _disconnect(self, connection: Connection) -> None:
        assert self._connections is not None
        if self._connections.close(connection) and callable(getattr(self.node, contract.DISCONNECTED, None)):
            self._call_optional(contract.DISCONNECTED, connection.link[1])

    # Calls that commit a membership change

    def _apply(self, output: Output) -> None:
        super()._apply(output)
        if self._state.entry(output.target, output.value).kind == CONFIG:
            self._state.applied_configuration(output.target)

    def _process_outputs(self, outputs: list[Output], facts: Facts) -> Iterator[None]:
        """Handle what a leader can only do in one call if its membership changes.

        It can commit its own removal and then step down, in which case it committed as the leader. It can also append
        a configuration and commit with the new quorum, or append and commit as the only voter. raftsim only sees the
        final commit index, so in those cases the saves have to come first.
        """
        was_leader = self._state.role == LEADER and facts.term == self._state.term
        if MEMBERSHIP not in self._cluster.user.facts or not (was_leader or facts.role == LEADER):
            yield from super()._process_outputs(outputs, facts)
            return
        commits_new_entry = (facts.commit or 0) + self._cluster.user.numbering.commit > self._state.last_index
        if commits_new_entry or self._state.appends_configuration(facts):
            outputs = sorted(outputs, key=lambda output: output.kind != contract.SAVE)
        yield from super()._process_outputs(outputs, facts._replace(role=LEADER))
        if self.node is not None:
            self._report_role(facts)
