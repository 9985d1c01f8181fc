"""Describes the cluster after a test fails: each server's state, recent faults and elections, and the trace's path."""

import re
import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from itertools import groupby
from operator import attrgetter
from pathlib import Path
from typing import Final, NamedTuple

from raftsim.agent.process import DEAD, RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_status import NodeStatus
from raftsim.local_cluster.merged_events import IDLE_WINDOW_S, MergedEvents
from raftsim.raft.roles import LEADER
from raftsim.testing.cluster import FaultHistory, RaftsimCluster
from raftsim.trace.events import DELIVER, ERROR, FAULT, HALT, OUTCOME, PAUSE, REQUEST_FAULT, RESUME, ROLE, SERVER_EVENTS
from raftsim.trace.file import TraceReader
from raftsim.trace.highlights import highlights
from raftsim.trace.record import Record
from raftsim.trace.sentences import sentence
from raftsim.trace.server_names import Names

EVENTS_SHOWN: Final = 12  # number of recent events to show
_EARLIER_FAULTS_SHOWN: Final = 4  # Otherwise, a series of failed requests would hide the fault that caused it.
EVENT_WAIT_S: Final = 3.0  # time to wait for the servers' last events to arrive
EXIT_WAIT_S: Final = 2.0  # time to wait for an unresponsive server, whose process may be exiting
_FAULTS: Final = {FAULT, PAUSE, RESUME}
_REQUESTS: Final = {OUTCOME, DELIVER}
_REQUEST_ID: Final = re.compile(r" \(request \d+\)$")
# Faults are taken from the test's own history instead of from events, except for the moment at which one strikes a
# request.
_REPORTED: Final = {ERROR, HALT, OUTCOME, ROLE}
# Message deliveries are only reported for unanswered requests.
_REPORTED_IN_VIRTUAL_TIME: Final = {*_REPORTED, *_FAULTS, DELIVER}


class _Event(NamedTuple):
    at_s: float
    text: str
    is_fault: bool
    is_request: bool = False

    def __str__(self) -> str:
        return f"{self.at_s:8.3f}s  {self.text}"


class FailureReport:
    """Collects a cluster's events during a test, and writes them to the file `trace` if the test fails."""

    def __init__(self, cluster: LocalCluster, history: FaultHistory, events: MergedEvents, trace: Path) -> None:
        self._cluster = cluster
        self._history = history
        self._events = events
        self._trace = trace
        self._last_event_s: dict[str, float] = {}  # server name -> time of the last event received from it

    def text(self) -> str:
        """Describe the cluster's current state and save the trace."""
        for status in self._cluster.status():
            if status.raft is None and status.process == RUNNING:
                self._cluster.nodes[status.name].wait(EXIT_WAIT_S)
        statuses = sorted(self._cluster.status(), key=lambda status: status.raft is None)  # reachable servers first
        now_s = self._history.now
        running = [status.name for status in statuses if status.raft is not None]
        deadline = time.monotonic() + EVENT_WAIT_S
        events = self._events_so_far()
        while any(self._last_event_s.get(name, 0.0) < now_s for name in running) and time.monotonic() < deadline:
            time.sleep(IDLE_WINDOW_S)
            events = self._events_so_far()
        faults = [_Event(at_s, text, is_fault=True) for at_s, text in self._history.faults]
        events = sorted([*faults, *events])
        return "\n".join(
            [
                *(self._state(status) for status in statuses),
                *_recent_lines(events),
                f"Full trace: {self._trace}",
                f"To view it, run: raftsim ui {self._trace}",
            ]
        )

    def _state(self, status: NodeStatus) -> str:
        if status.raft is not None:
            return f"{status.name}  {status.role:<9}  term {status.term}  commit {status.raft['commit_index']}"
        if status.process == DEAD:
            reason = self._cluster.nodes[status.name].stop_reason()
            return f"{status.name}  down: {reason}" if reason else f"{status.name}  down"
        return f"{status.name}  {'not responding' if status.process == RUNNING else status.process}"

    def _events_so_far(self) -> list[_Event]:
        """Save all events to the trace, and return the elections, server failures, and failed requests."""
        self._trace.parent.mkdir(parents=True, exist_ok=True)
        with self._trace.open("w", encoding="utf-8") as file:
            for lines in self._events.recorded():
                file.writelines(f"{line.rstrip()}\n" for line in lines)
        with TraceReader(str(self._trace)) as trace:
            records = list(trace)
            self._last_event_s = {record.node: record.time for record in records if record.kind in SERVER_EVENTS}
            return _describe(records, Names(trace.header.servers), _REPORTED)


@contextmanager
def recorded(cluster: RaftsimCluster, trace: Path) -> Iterator[FailureReport]:
    """Record the cluster's events for the duration of the block."""
    local = cluster._local
    with MergedEvents(local) as events:
        yield FailureReport(local, cluster._history, events, trace)


def last_events(trace: str) -> str:
    """Describe the most recent faults, elections, and failed requests in a virtual-time run."""
    with TraceReader(trace) as records:
        return "\n".join(_recent_lines(_describe(records, Names(records.header.servers), _REPORTED_IN_VIRTUAL_TIME)))


def _describe(records: Iterable[Record], names: Names, kinds: Collection[str]) -> list[_Event]:
    return [
        _Event(record.time, sentence(record, names), record.kind in _FAULTS, record.kind in _REQUESTS)
        for record in highlights(records)
        if (record.kind in kinds and (record.kind != ROLE or record.fields["role"] == LEADER))
        or (record.kind == FAULT and record.fields[:1] == [REQUEST_FAULT])
    ]


def _without_repeats(events: list[_Event]) -> Iterator[_Event]:
    """Merge the requests that failed in the same way between two other events, as those of a retry loop do."""
    for is_request, stretch in groupby(events, attrgetter("is_request")):
        if not is_request:
            yield from stretch
            continue
        by_failure = defaultdict(list)
        for event in stretch:
            by_failure[_REQUEST_ID.sub("", event.text)].append(event)
        for text, same in by_failure.items():
            repeats = f"{text} ({len(same):,} times, until {same[-1].at_s:.3f}s)"
            yield same[0]._replace(text=repeats) if same[1:] else same[0]


def _recent_lines(events: list[_Event]) -> list[str]:
    events = list(_without_repeats(events))
    earlier, recent = events[:-EVENTS_SHOWN], events[-EVENTS_SHOWN:]
    lines = ["Recent faults, elections, and failed requests:"]
    if earlier_faults := [event for event in earlier if event.is_fault]:
        lines += [*map(str, earlier_faults[-_EARLIER_FAULTS_SHOWN:]), "      ..."]
    return [*lines, *map(str, recent)]
