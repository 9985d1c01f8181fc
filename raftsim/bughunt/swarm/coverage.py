"""Counts the rare events in a run. If an event never occurs across many runs, those runs don't test it.

The event names are JSON keys in the output of `raftsim sweep`, and LABELS holds their display text.
"""

from collections import Counter
from typing import Any, Final

from raftsim.raft.messages import Append, AppendReply, Vote
from raftsim.raft.roles import LEADER, PRE_CANDIDATE
from raftsim.server.requests import UNKNOWN, Query, ReadIndex, Relay
from raftsim.sim.server_config import Topic
from raftsim.trace import events
from raftsim.trace.events import Event

DEPOSED: Final = "leader deposed"
TWO_LEADERS: Final = "two leaders at once, in different terms"
PRE_VOTE: Final = "pre-vote asked for"
FORCED: Final = "vote asked for by force"
TRUNCATED: Final = "entries cut off"
FROM_SNAPSHOT: Final = "started from a snapshot"
INSTALLED: Final = "snapshot installed"
JOINT_ENTERED: Final = "joint configuration entered"
JOINT_LEFT: Final = "joint configuration left"
TRANSFERRED: Final = "leadership transferred"
BY_LEASE: Final = "read answered by lease"
DUPLICATED: Final = "message doubled"
PAUSED: Final = "server paused"
HALTED: Final = "stopped by its disk"
TORN: Final = "torn write cut at a start"
CORRUPT_LOG: Final = "damaged log refused at a start"
WIPED: Final = "disk wiped"
LOST_DISK_DETECTED: Final = "lost disk recognised"
STALE_DATA: Final = "restarted with data from an earlier cluster"
KILLED_PERMANENTLY: Final = "server killed for good"
SLOW_FAILOVER: Final = "failover on a slow network"
SLOW_CATCH_UP: Final = "catch-up on a slow link"
VOTE_RESTORED: Final = "vote given back"
UNKNOWN_OUTCOME: Final = "outcome unknown to a client"
AUTOPILOT_PROMOTED: Final = "server promoted by autopilot"
AUTOPILOT_REMOVED: Final = "server removed by autopilot"
LOCK_PASSED_ON: Final = "lock passed to another client"
LOCK_EXPIRED: Final = "abandoned lock expired"
RESTORED: Final = "snapshot restored by an operator"
SNAPSHOT_FAILED: Final = "snapshot failed to save"

RARE: Final = (FROM_SNAPSHOT, INSTALLED, JOINT_ENTERED, JOINT_LEFT, TRANSFERRED, HALTED, WIPED, VOTE_RESTORED)
SCENARIO_FACTS: Final = (
    DEPOSED,
    TWO_LEADERS,
    PRE_VOTE,
    FORCED,
    TRUNCATED,
    *RARE,
    BY_LEASE,
    DUPLICATED,
    PAUSED,
    TORN,
    CORRUPT_LOG,
    LOST_DISK_DETECTED,
    UNKNOWN_OUTCOME,
    STALE_DATA,
    KILLED_PERMANENTLY,
    SLOW_FAILOVER,
    SLOW_CATCH_UP,
)
FACTS: Final = (
    *SCENARIO_FACTS,
    AUTOPILOT_PROMOTED,
    AUTOPILOT_REMOVED,
    LOCK_PASSED_ON,
    LOCK_EXPIRED,
    RESTORED,
    SNAPSHOT_FAILED,
)
LABELS: Final = {
    DEPOSED: "leader deposed",
    TWO_LEADERS: "two simultaneous leaders in different terms",
    PRE_VOTE: "pre-vote requested",
    FORCED: "forced vote requested",
    TRUNCATED: "log truncated",
    FROM_SNAPSHOT: "server started from a snapshot",
    INSTALLED: "snapshot installed",
    JOINT_ENTERED: "joint consensus started",
    JOINT_LEFT: "joint consensus completed",
    TRANSFERRED: "leadership transferred",
    HALTED: "server halted by a disk error",
    WIPED: "disk wiped",
    VOTE_RESTORED: "voter status restored",
    BY_LEASE: "read served under a lease",
    DUPLICATED: "message duplicated",
    PAUSED: "server paused",
    TORN: "torn write truncated at startup",
    CORRUPT_LOG: "corrupt log rejected at startup",
    LOST_DISK_DETECTED: "data loss detected",
    UNKNOWN_OUTCOME: "client request with an unknown outcome",
    STALE_DATA: "server restarted with data from a previous cluster",
    KILLED_PERMANENTLY: "server killed permanently",
    SLOW_FAILOVER: "failover on a slow network",
    SLOW_CATCH_UP: "catch-up on a slow link",
    AUTOPILOT_PROMOTED: "server promoted by autopilot",
    AUTOPILOT_REMOVED: "server removed by autopilot",
    LOCK_PASSED_ON: "lock passed to another client",
    LOCK_EXPIRED: "abandoned lock expired",
    RESTORED: "snapshot restored by an operator",
    SNAPSHOT_FAILED: "snapshot failed to save",
}


class Coverage:
    """Counts how often each of the FACTS occurs, in `seen`. Pass `observe` every event, or those in `topics`.

    TORN, CORRUPT_LOG, KILLED_PERMANENTLY, SLOW_FAILOVER, and SLOW_CATCH_UP have no trace event, so the swarm counts
    them itself. It also counts the facts that aren't in SCENARIO_FACTS.
    """

    def __init__(self) -> None:
        self.seen: Counter[str] = Counter()
        self._started: dict[str, float] = {}
        self._read_arrived: dict[str, float] = {}  # server -> when its last read arrived
        self._resumed: dict[str, float] = {}
        self._slowed: set[str] = set()
        self._leader_terms: dict[str, int] = {}  # leader -> its term
        self._last_index: dict[str, int] = {}  # server -> its last log index, based on its writes
        self._configs: dict[str, Any] = {}
        self._on: dict[str, Any] = {
            events.CONFIG: self._config,
            events.CRASH: self._crash,
            events.DELIVER: self._delivered,
            events.DUPLICATE: lambda *_: self._count(DUPLICATED),
            events.FAULT: self._fault,
            events.HALT: lambda *_: self._count(HALTED),
            events.OUTCOME: self._outcome,
            events.PAUSE: lambda *_: self._count(PAUSED),
            events.READ: self._read,
            events.REQUEST: self._request,
            events.RESTORE: self._restore,
            events.RESUME: self._resume,
            events.ROLE: self._role,
            events.SEND: self._send,
            events.START: self._start,
            events.WIPE: lambda *_: self._count(WIPED),
            events.WRITE: self._write,
        }
        kinds = [kind for kind in self._on if kind not in (events.SEND, events.DELIVER)]
        self.topics: list[Topic] = [*kinds, (events.SEND, Vote), (events.DELIVER, Relay)]

    def observe(self, event: Event) -> None:
        subject = event.subject
        if (type(subject) is Append or type(subject) is AppendReply) and event.kind != events.DUPLICATE:
            return  # Most events are routine replication.
        handler = self._on.get(event.kind)
        if handler is not None:
            handler(event.node, event.time, subject)

    def _count(self, fact: str, happened: bool = True) -> None:
        if happened:
            self.seen[fact] += 1

    def _start(self, node: str, now: float, restored: Any) -> None:
        self._started[node] = now
        self._last_index[node] = restored.base_index + len(restored.entries)
        self._configs.pop(node, None)
        self._count(FROM_SNAPSHOT, restored.snapshot is not None)

    def _crash(self, node: str, _: float, __: Any) -> None:
        self._leader_terms.pop(node, None)

    def _fault(self, _: str, __: float, fault: Any) -> None:
        self._count(STALE_DATA, fault[0] == "stale data")
        if fault[0] == "slow apply":
            self._slowed.add(fault[1])

    def _restore(self, node: str, now: float, _: Any) -> None:
        self._count(INSTALLED, now > self._started[node])  # a restore at startup is the server's own snapshot

    def _send(self, _: str, __: float, message: Any) -> None:
        self._count(FORCED, type(message) is Vote and message.force)

    def _role(self, node: str, _: float, change: Any) -> None:
        self._count(PRE_VOTE, change.role == PRE_CANDIDATE)
        if change.role == LEADER:
            self._leader_terms[node] = change.term
            self._count(TWO_LEADERS, len(self._leader_terms) > 1)
        elif self._leader_terms.pop(node, None) is not None:
            self._count(DEPOSED)

    def _config(self, node: str, _: float, change: Any) -> None:
        before, config = self._configs.get(node), change.config
        self._configs[node] = config
        was_joint = before is not None and before.joint
        self._count(JOINT_ENTERED if config.joint else JOINT_LEFT, was_joint != config.joint)
        if before is not None:
            self._count(LOST_DISK_DETECTED, any(before.is_voter(id) for id in config.returning))
            self._count(VOTE_RESTORED, any(config.is_voter(id) for id in before.returning))

    def _write(self, node: str, _: float, write: Any) -> None:
        if write.entries:
            self._count(TRUNCATED, write.first_index <= self._last_index[node])
            self._last_index[node] = write.first_index + len(write.entries) - 1

    def _delivered(self, node: str, now: float, message: Any) -> None:
        if isinstance(message, Relay) and isinstance(message.request, ReadIndex):
            self._read_arrived[node] = now

    def _request(self, node: str, now: float, subject: Any) -> None:
        if isinstance(subject[1], (Query, ReadIndex)):
            self._read_arrived[node] = now

    def _read(self, node: str, now: float, _: Any) -> None:
        """Count a read that was served without a round of messages.

        A round always takes time, unless the cluster has a single voter or the server is processing a backlog
        because it has just resumed or is slow.
        """
        config = self._configs.get(node)
        single_voter = config is None or len(config.voters) == 1
        took_no_time = self._read_arrived.get(node) == now
        has_backlog = self._resumed.get(node) == now or node in self._slowed
        self._count(BY_LEASE, not single_voter and took_no_time and not has_backlog)

    def _resume(self, node: str, now: float, _: None) -> None:
        self._resumed[node] = now

    def _outcome(self, _: str, __: float, subject: Any) -> None:
        outcome = subject[1]
        self._count(UNKNOWN_OUTCOME, outcome.kind == UNKNOWN)
        if isinstance(outcome.value, dict):
            self._count(TRANSFERRED, outcome.value.get("noop") is False)
