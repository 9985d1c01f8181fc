"""Build the model of a running cluster's state, from the checkers' view of the servers and from recent messages."""

from collections import deque
from typing import Any, Final

from raftsim.check.expected_state import ExpectedState
from raftsim.grader.loading.contract import unpacked
from raftsim.grader.loading.message_forms import Sent, type_name
from raftsim.grader.progress.cluster_state import ClusterState, ServerState, Transmission
from raftsim.grader.progress.diagnosis import UNSTABLE_ELECTIONS
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.host import UserHost
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.raft.roles import LEADER
from raftsim.sim.simulation import Simulation
from raftsim.trace import events
from raftsim.trace.events import Event

RECENT: Final = 30.0  # in election timeouts, which is the second half of the shortest deadline
KEPT_MESSAGES: Final = 10_000


class StateMonitor:
    def __init__(self, world: Simulation[UserHost], cluster: UserCluster, expected: ExpectedState) -> None:
        self._world = world
        self._cluster = cluster
        self._expected = expected
        self._sends: deque[Event] = deque(maxlen=KEPT_MESSAGES)
        self._election_times: deque[float] = deque(maxlen=UNSTABLE_ELECTIONS)
        world.listeners[events.SEND].append(self._sends.append)
        world.listeners[events.ROLE].append(self._on_role)

    def state(self, *, with_messages: bool = False) -> ClusterState:
        """Return the current state. Its logs aren't copies, so it's only valid until the run continues."""
        since = self._world.now - RECENT * self._cluster.timeout_s
        committed = self._expected.committed
        config_index, config = committed.config_at(committed.last)
        return ClusterState(
            servers={name: self._server(host) for name, host in self._world.hosts.items()},
            facts=self._cluster.user.facts,
            config=config or self._cluster.members,
            config_index=config_index,
            recent=self._last_messages(since) if with_messages else (),
            recent_elections=sum(time >= since for time in self._election_times),
        )

    def message_name(self, message: Sent) -> str:
        """Return the implementation's name for a message's type, or "" if it has none."""
        _, content = self._cluster.payloads[id(message)]
        return type_name(unpacked(content))

    def _server(self, host: UserHost) -> ServerState:
        node = self._expected.node(host.name)
        vote_term, vote = node.hard
        return ServerState(
            name=host.name,
            is_up=host.node is not None,
            role=node.role,
            term=node.term,
            vote=vote if vote_term == node.term else None,
            log=node.log,
            commit=node.commit,
            applied=host.applied,
            snapshot=node.snapshot.index if node.snapshot else 0,
            config=node.config or self._cluster.members,
            config_index=node.config_index,
            rejects_commands=host.rejected_last_command,
        )

    def _last_messages(self, since: float) -> tuple[Transmission, ...]:
        last: dict[object, Transmission] = {}
        for event in self._sends:
            if event.time >= since:
                message: Any = event.subject
                name = self.message_name(message)
                last[message.src, message.dst, name, _variety(message)] = Transmission(event.time, message, name)
        return tuple(sorted(last.values(), key=lambda item: item.time))

    def _on_role(self, event: Event) -> None:
        change: Any = event.subject
        if change.role == LEADER:
            self._election_times.append(event.time)


def _variety(message: Sent) -> object:
    """Tell apart the messages of one type, so that a heartbeat can't hide a rejected request, for example."""
    match message:
        case Vote():
            return message.pre
        case VoteReply():
            return message.pre, message.granted
        case Append():
            return bool(message.entries)
        case AppendReply():
            return message.ok
    return None
