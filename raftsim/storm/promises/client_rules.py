"""Follows each request from its arrival at a server to its outcome, and checks every promise about it."""

from collections import defaultdict

from raftsim.check.violation import Violation
from raftsim.raft.roles import LEADER
from raftsim.server.requests import OK, Outcome, Query, ReadIndex, ReadState, Relay, RelayReply, Request
from raftsim.sim.world import World
from raftsim.storm.promises.leases import Leases
from raftsim.storm.promises.membership_responses import MembershipResponses
from raftsim.storm.promises.proposals import Proposals
from raftsim.storm.promises.reads import Reads
from raftsim.storm.promises.received import Promises, Received
from raftsim.storm.promises.streams import Streams
from raftsim.storm.promises.waiting import Waiting
from raftsim.storm.promises.write_results import WriteResults
from raftsim.storm.rules import Rules
from raftsim.trace.events import CRASH, DELIVER, OUTCOME, READ, REQUEST, Event


class ClientRules(Rules):
    """Unlike other rules, these are reported under the name of the broken promise."""

    def __init__(self, world: World) -> None:
        super().__init__(world, "")
        self._pending: defaultdict[str, dict[int, Received]] = defaultdict(dict)  # by server and request number
        self._relayed: Request | None = None  # the forwarded request that a leader is about to receive
        self._asked_at: dict[tuple[str, int], float] = {}  # when a leader got a ReadIndex, by sender and relay ID
        self._waiting = Waiting(world, self._broken)
        self._promises: defaultdict[type, list[Promises]] = defaultdict(list)
        kinds = (Proposals, WriteResults, Reads, Leases, MembershipResponses)
        for promises in (*(kind(world, self._broken) for kind in kinds), self._waiting):
            for request_type in promises.request_types:
                self._promises[request_type].append(promises)
        Streams(world, self._broken)
        world.listeners[REQUEST].append(self._on_request)
        world.listeners[OUTCOME].append(self._on_outcome)
        world.listeners[DELIVER].append(self._on_deliver)
        world.listeners[READ].append(self._on_read)
        world.listeners[CRASH].append(self._on_crash)

    def _broken(self, check: str, server: str, problem: str) -> None:
        if self.violation is None:
            self.violation = Violation(check, self._world.now, server, f"{server} {problem}")
            self.on_violation(self.violation)

    def _on_request(self, event: Event) -> None:
        number, request = event.subject
        node = self._world.hosts[event.node].node
        assert node is not None
        received = Received(event.node, node, number, request, request is self._relayed, event.time, node.clock.now())
        self._relayed = None
        self._pending[event.node][number] = received
        for promises in self._promises[type(request)]:
            promises.on_request(received)

    def _on_outcome(self, event: Event) -> None:
        number, outcome = event.subject
        if received := self._pending[event.node].pop(number, None):
            for promises in self._promises[type(received.request)]:
                promises.on_outcome(received, outcome)

    def _on_deliver(self, event: Event) -> None:
        pending, message = self._pending[event.node], event.subject
        if pending:
            self._waiting.check(pending.values())
        if type(message) is Relay:
            if self._raft(event.node).role == LEADER:
                self._relayed = message.request
            if isinstance(message.request, ReadIndex):  # A candidate may hold it, and confirm it once it leads.
                self._asked_at[message.src, message.id] = event.time
        elif type(message) is RelayReply and (message.dst, message.id) in self._asked_at:
            self._on_read_index(event.node, self._asked_at.pop((message.dst, message.id)), message.outcome)

    def _on_read_index(self, follower: str, asked_at: float, outcome: Outcome) -> None:
        for received in self._pending[follower].values():
            if outcome.kind == OK and received.time <= asked_at and isinstance(received.request, (Query, ReadState)):
                received.read_indexes += (outcome.value,)

    def _on_read(self, event: Event) -> None:
        number, index = event.subject
        if received := self._pending[event.node].get(number):
            received.read_indexes += (index,)

    def _on_crash(self, event: Event) -> None:
        self._pending[event.node].clear()
