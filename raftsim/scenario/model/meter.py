"""Record what a run does to its cluster, and combine that with the leaders' own evidence into the run's figures."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Final
from urllib.parse import parse_qsl

from raftsim.faults.fault import AnyFault
from raftsim.faults.table import FaultTable
from raftsim.scenario.model.operator_calls import Call
from raftsim.server.requests import Command, Outcome, Query
from raftsim.trace.timeline.figures import Figures, InjectedFault
from raftsim.trace.timeline.leader_watch import Window
from raftsim.trace.timeline.measurement import Intervention, Leadership, measure
from raftsim.trace.timeline.write_stalls import TimedRequest

# The operator's requests that can move the leadership, by path.
_DISRUPTIVE_CALLS: Final = {
    "/v1/operator/raft/peer": "remove",
    "/v1/operator/raft/transfer-leadership": "transfer",
    "/v1/raftsim/members": "change",
}


class Meter:
    """Measures one cluster. `leadership` returns the leaders' evidence up to a given time, or None if there is none."""

    def __init__(
        self, now: Callable[[], float], table: FaultTable[Any], leadership: Callable[[float], Leadership | None]
    ) -> None:
        self._now = now
        self._leadership = leadership
        self._interventions: list[Intervention] = []
        self._writes: list[TimedRequest] = []
        table.timer = self._timing

    def figures(self, client_requests: Sequence[TimedRequest] = ()) -> Figures:
        """Return the figures so far, for the steps' writes together with `client_requests`."""
        end_s = self._now()
        return measure(self._leadership(end_s), self._interventions, [*self._writes, *client_requests], end_s)

    def timed(
        self, request: Command | Query, done: Callable[[Outcome], None] | None = None
    ) -> Callable[[Outcome], None]:
        """Record that a request is being sent. Return a callback for its outcome, which also calls `done`."""
        timing = TimedRequest("write", self._now())
        if isinstance(request, Command):
            self._writes.append(timing)
        return _Finish(timing, self._now, done)

    def note_fault(self, name: str, server: str = "") -> None:
        """Record a fault that doesn't go through the fault table."""
        now = self._now()
        self._interventions.append(Intervention(Window(now, now), InjectedFault(name, server, now)))

    def note_call(self, call: Call, ids: Mapping[str, str]) -> None:
        """Record an operator's request if it can move the leadership. `ids` has the servers' IDs by name."""
        path, _, query = call.target.partition("?")
        if call.method != "GET" and (name := _DISRUPTIVE_CALLS.get(path)):
            target = dict(parse_qsl(query)).get("id")
            self.note_fault(name, next((server for server, id in ids.items() if id == target), ""))

    @contextmanager
    def _timing(self, fault: AnyFault | None) -> Iterator[None]:
        start_s = self._now()
        yield
        server = getattr(fault, "server", "")
        injected = None if fault is None else InjectedFault(fault.label, server, start_s)
        self._interventions.append(Intervention(Window(start_s, self._now()), injected))


class _Finish:
    """Records a request's outcome. Unlike a closure, it can be part of a pickled simulation."""

    def __init__(self, timing: TimedRequest, now: Callable[[], float], done: Callable[[Outcome], None] | None) -> None:
        self._timing = timing
        self._now = now
        self._done = done

    def __call__(self, outcome: Outcome) -> None:
        self._timing.returned_s = self._now()
        self._timing.ended = outcome.kind
        if self._done is not None:
            self._done(outcome)
