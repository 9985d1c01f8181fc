"""Summarizes a run in one sentence for the terminal: how long it had no leader, and how long writes stalled."""

from __future__ import annotations

from typing import Any, Final

from raftsim.check.client_history.timed_requests import calls_by_client
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.steps.run_report import Report
from raftsim.server.status_types import ServerStatus
from raftsim.trace import events
from raftsim.trace.event_json import plain
from raftsim.trace.events import Event
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names
from raftsim.trace.timeline.downtime_summary import downtime_summary
from raftsim.trace.timeline.model import Election, Span, Timeline
from raftsim.trace.timeline.read_faults import Faults
from raftsim.trace.timeline.read_roles import LEADER, Roles
from raftsim.trace.timeline.write_stalls import longest_write_stall

_SILENCE_S: Final = 2.0  # maximum time between a healthy follower's responses on a busy machine
_RELEVANT_EVENTS: Final = frozenset(
    {
        *(events.ROLE, events.START, events.CRASH, events.HALT, events.ERROR),
        *(events.PAUSE, events.RESUME, events.WIPE, events.FAULT),
    }
)


def _has_majority(leader: ServerStatus | None) -> bool:
    """Return whether a majority of voters responded to this leader recently. If not, it can't commit anything."""
    if leader is None:
        return False
    voters = {server["id"] for server in leader["configuration"]["servers"] if server["voter"]}
    in_contact = {leader["id"]}
    in_contact.update(
        follower["id"] for follower in leader["followers"] if (follower["last_contact_s"] or 0.0) < _SILENCE_S
    )
    return 2 * len(voters & in_contact) > len(voters)


class RunSummarizer:
    """Observes a run, using events if it's simulated and server statuses if it's live."""

    def __init__(self) -> None:
        self._roles = Roles()
        self._faults = Faults()
        self._servers: dict[str, None] = {}
        self._now = 0.0
        self._leader_since: dict[str, float] = {}  # live runs only: when each current leader was elected
        self._leader_spans: list[Span] = []
        self._missed_failover = False  # whether a whole failover happened between two observations

    def __call__(self, event: Event) -> None:
        self._now = event.time
        if event.kind in _RELEVANT_EVENTS:
            self._servers.setdefault(event.node)
            # Keep only the term from a start event, because the log in the event can be large.
            subject: Any = event.subject
            fields = {"hard": {"term": subject.hard.term}} if event.kind == events.START else plain(subject)
            record = Record(event.time, 0, event.node, event.kind, None, fields)
            self._roles.note(record)
            self._faults.note(record)

    def on_state(self, now_s: float, _line: int, view: ObservedState) -> None:
        """Record which live servers are leaders."""
        previous_s, self._now = self._now, now_s
        leaders = [name for name in view.leaders() if _has_majority(view.statuses[name])]
        # If the successor is already there, the old leader may have failed at any time since the last observation.
        is_missed = bool(leaders and self._leader_since) and self._leader_since.keys().isdisjoint(leaders)
        self._missed_failover |= is_missed
        end_s = previous_s if is_missed else now_s
        for name in leaders:
            self._leader_since.setdefault(name, now_s)
        for name in self._leader_since.keys() - leaders:
            self._leader_spans.append(Span(name, LEADER, "", self._leader_since.pop(name), end_s))

    def summarize(self, report: Report) -> str:
        """Return the summary. Call this after the run has ended."""
        self._now = max(self._now, report.virtual_s or 0.0)  # the run can end long after its last event
        self._roles.finish()
        self._faults.finish()
        leader_spans = [
            *self._leader_spans,
            *(Span(name, LEADER, "", since, None) for name, since in self._leader_since.items()),
        ]
        elections = self._roles.elections(Names({})) or tuple(
            Election(span.from_s, 0, span.server, span.from_s, (), ()) for span in leader_spans
        )
        timeline = Timeline(
            servers=tuple(filter(None, self._servers)),
            end_s=self._now,
            roles=(*self._roles.spans, *leader_spans),
            faults=tuple(self._faults.spans),
            elections=elections,
        )
        stall = longest_write_stall(calls_by_client(report.histories), self._now)
        return downtime_summary(timeline, stall, is_live=report.virtual_s is None, is_bound=self._missed_failover)
