"""Pass servers' events to a `LeaderWatch` for each leader, and collect the periods in which they could commit."""

from collections.abc import Callable, Collection, Mapping, Sequence
from math import inf
from typing import Final

from raftsim.trace import events
from raftsim.trace.active_faults import ActiveFaults, FaultChange
from raftsim.trace.events import Event
from raftsim.trace.timeline.leader_watch import RESOLUTION_S, LeaderWatch, Window, WorkingPeriod
from raftsim.trace.timeline.measurement import Leadership
from raftsim.trace.timeline.read_roles import LEADER

TRANSFER_REQUEST: Final = "TransferLeadership"
STOPS: Final = (events.CRASH, events.HALT, events.ERROR)
LOG_OPERATIONS: Final = ("write", "sync")  # Every entry needs these. A full disk may still have preallocated space.
_FAILING: Final = frozenset({("read-only",), *(("fail", operation) for operation in LOG_OPERATIONS)})


class ClusterWatch:
    """An observer of a running cluster. `listeners` has a faster one for each kind of event that matters.

    `leaders` has the watch of each server that is currently a leader.
    """

    def __init__(self, heartbeat_s: float = RESOLUTION_S) -> None:
        self._resolution_s = max(RESOLUTION_S, heartbeat_s)
        self.leaders: dict[str, LeaderWatch] = {}
        self.ended: list[WorkingPeriod] = []
        self.elections = 0
        self.listeners: Mapping[str, Callable[[Event], None]] = {
            events.START: self._on_start,
            events.ROLE: self._on_role,
            events.CONFIG: self._on_config,
            events.WRITE: self._on_write,
            events.COMMIT: self._on_commit,
            events.SEND: self._on_send,
            events.DELIVER: self._on_deliver,
            events.REQUEST: self._on_request,
            events.OUTCOME: self._on_outcome,
            events.PAUSE: self._on_pause,
            events.RESUME: self._on_resume,
            events.FAULT: self._on_fault,
            **dict.fromkeys(STOPS, self._on_stop),
        }
        self._configs: dict[str, tuple[Collection[str], Collection[str]]] = {}
        self._commits: dict[str, int] = {}
        self._apply_s: dict[str, float] = {}
        self._faults = ActiveFaults()
        self._stalls: Mapping[str, float] = {}
        self._stalled_since_s: dict[str, float] = {}
        self._failing: Collection[str] = ()
        self._names: dict[str, str] = {}  # by server ID

    def __call__(self, event: Event) -> None:
        if listener := self.listeners.get(event.kind):
            listener(event)

    def leadership(self, now: float) -> Leadership:
        current = [watch.current(now) for watch in self.leaders.values()]
        return Leadership((*self.ended, *filter(None, current)), self.elections, self._resolution_s)

    # The inputs that need more than one leader's watch

    def role_changed(self, now: float, name: str, role: str, term: int, leader_id: str | None) -> None:
        self.stopped(now, name)
        if role == LEADER:
            self.elections += 1
            watch = self.leaders[name] = LeaderWatch(name, leader_id or name, term, self.ended.append)
            watch.configured(*self._configs.get(name, ((), ())))
            watch.disk_stalled(now, self._stalled_until_s(watch.id, name))
            watch.has_failing_disk = self._is_failing(watch.id, name)

    def configured(self, name: str, voters: Collection[str], outgoing: Collection[str]) -> None:
        self._configs[name] = voters, outgoing
        if watch := self.leaders.get(name):
            watch.configured(voters, outgoing)

    def committed(self, now: float, name: str, index: int) -> None:
        if watch := self.leaders.get(name):
            watch.committed(now, index)
            # No event shows that a simulated server is busy, and it may have nothing outstanding in the meantime.
            if self._apply_s.get(name, 0.0) * (index - self._commits.get(name, 0)) > RESOLUTION_S:
                watch.stopped(Window(now, now))
        self._commits[name] = index

    def paused(self, now: float, name: str) -> None:
        if watch := self.leaders.get(name):
            watch.stopped(Window(now, now))

    def resumed(self, now: float, name: str) -> None:
        if watch := self.leaders.get(name):
            watch.resumed(now)

    def stopped(self, now: float, name: str) -> None:
        self.paused(now, name)
        self.leaders.pop(name, None)

    def replied(self, name: str, id: str) -> None:
        """Learn a follower's ID, because faults refer to it by name."""
        self._names[id] = name

    def acknowledged(self, now: float, watch: LeaderWatch, follower_id: str, round: int, match_index: int) -> None:
        if self._failing and self._is_failing(follower_id, self._names.get(follower_id, "")):
            return
        if not (self._stalls and self._is_stalled(now, follower_id)):
            watch.acknowledged(now, follower_id, round, match_index)

    def fault_injected(self, now: float, words: Sequence[str]) -> FaultChange:
        match tuple(words):
            case "slow apply", name, apply_s:
                self._apply_s[name] = float(apply_s)
        change = self._faults.note(now, words)
        stalls = {fault.target[0]: fault.until for fault in self._faults.unrepaired if fault.name == "disk stall"}
        self.disks_stalled(now, stalls)
        lasting = (fault for fault in self._faults.unrepaired if fault.family == "disk" and fault.until == inf)
        self.disks_failing({fault.target[0] for fault in lasting if fault.variant in _FAILING})
        return change

    def disks_failing(self, servers: Collection[str]) -> None:
        """Replace the names or IDs of the servers whose disks would fail the next write to the log."""
        self._failing = servers
        for name, watch in self.leaders.items():
            watch.has_failing_disk = self._is_failing(watch.id, name)

    def _is_failing(self, id: str, name: str) -> bool:
        return id in self._failing or name in self._failing

    def disks_stalled(self, now: float, stalls: Mapping[str, float]) -> None:
        """Replace the times until which disks are stalled. The keys are server names or IDs."""
        if stalls != self._stalls:
            continued = {key: self._stalled_since_s[key] for key, until_s in self._stalls.items() if until_s >= now}
            self._stalled_since_s = dict.fromkeys(stalls, now) | continued
            self._stalls = stalls
            for name, watch in self.leaders.items():
                watch.disk_stalled(now, self._stalled_until_s(watch.id, name))

    def _is_stalled(self, now: float, id: str) -> bool:
        """Return whether a follower's disk is in a stall that's longer than ordinary latency."""
        key = id if id in self._stalls else self._names.get(id, "")
        until_s = self._stalls.get(key, 0.0)
        return until_s > now and until_s > self._stalled_since_s[key] + RESOLUTION_S

    def _stalled_until_s(self, id: str, name: str) -> float:
        return self._stalls.get(id, self._stalls.get(name, 0.0))

    # Listeners. A mutant's copy of the package has its own classes, so they compare the names of types.

    def _on_start(self, event: Event) -> None:
        self.stopped(event.time, event.node)
        if (snapshot := event.subject.snapshot) is not None:  # A CONFIG event only follows if the log has a newer one.
            self.configured(event.node, snapshot.config.voters, snapshot.config.outgoing)

    def _on_role(self, event: Event) -> None:
        self.role_changed(event.time, event.node, event.subject.role, event.subject.term, event.subject.leader)

    def _on_config(self, event: Event) -> None:
        self.configured(event.node, event.subject.config.voters, event.subject.config.outgoing)

    def _on_write(self, event: Event) -> None:
        if event.node in self.leaders and (write := event.subject).entries:
            self.leaders[event.node].appended(event.time, write.first_index + len(write.entries) - 1)

    def _on_commit(self, event: Event) -> None:
        self.committed(event.time, event.node, event.subject.index)

    def _on_send(self, event: Event) -> None:
        kind = type(message := event.subject).__name__
        if kind == "AppendReply":
            self.replied(event.node, message.src)
        elif kind == "Append" and event.node in self.leaders:
            self.leaders[event.node].sent_heartbeat(event.time, message.round)

    def _on_deliver(self, event: Event) -> None:
        if event.node in self.leaders and type(reply := event.subject).__name__ == "AppendReply":
            watch = self.leaders[event.node]
            if reply.ok and reply.term == watch.term:
                self.acknowledged(event.time, watch, reply.src, reply.round, reply.index)

    def _on_request(self, event: Event) -> None:
        if event.node in self.leaders and type(event.subject[1]).__name__ == TRANSFER_REQUEST:
            self.leaders[event.node].transfer_requested(event.time, event.subject[0])

    def _on_outcome(self, event: Event) -> None:
        if event.node in self.leaders:
            self.leaders[event.node].request_ended(event.time, event.subject[0])

    def _on_pause(self, event: Event) -> None:
        self.paused(event.time, event.node)

    def _on_resume(self, event: Event) -> None:
        self.resumed(event.time, event.node)

    def _on_stop(self, event: Event) -> None:
        self.stopped(event.time, event.node)

    def _on_fault(self, event: Event) -> None:
        self.fault_injected(event.time, event.subject)
