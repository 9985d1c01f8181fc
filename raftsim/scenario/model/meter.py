"""Record what a run does to its cluster, and combine that with the leaders' own evidence into the run's figures."""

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

Done = Callable[[Outcome], None]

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
        self._writes: list[tuple[object, TimedRequest]] = []  # each with its ticket
        table.timer = self._timing

    def figures(self, client_requests: Sequence[TimedRequest] = ()) -> Figures:
        """Return the figures so far, for the steps' writes together with `client_requests`."""
        end_s = self._now()
        requests = [*(timing for _, timing in self._writes), *client_requests]
        return measure(self._leadership(end_s), self._interventions, requests, end_s)

    def timed[T](self, request: Command | Query, send: Callable[[Done], T]) -> T:
        """Time a request, and return the ticket from `send`, which receives a callback for the outcome."""
        timing = TimedRequest("write", self._now())
        ticket = send(_Finish(timing, self._now))
        if isinstance(request, Command):
            self._writes.append((ticket, timing))
        return ticket

    def give_up(self, ticket: object) -> None:
        """Record that no client is waiting for this request anymore."""
        timing = next((timing for other, timing in reversed(self._writes) if other is ticket), None)
        if timing is not None and timing.returned_s is None:
            timing.returned_s = self._now()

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

    def __init__(self, timing: TimedRequest, now: Callable[[], float]) -> None:
        self._timing = timing
        self._now = now

    def __call__(self, outcome: Outcome) -> None:
        if self._timing.returned_s is None:  # Otherwise, the client has given up.
            self._timing.ended = outcome.kind
            self._timing.returned_s = self._now()
