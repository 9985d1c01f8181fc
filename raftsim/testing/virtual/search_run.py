"""One run of a search: the faults that it aims at the program's requests, and the requests that it saw."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple

from raftsim.faults.request_menu import MENU, NOTICE_S, Part, RequestFault
from raftsim.sim.request_faults import SeenRequest, Strike

_PLANNED_FAULT: Final = re.compile(r"([1-9][0-9]{0,8}):(.*)")


class PlannedFault(NamedTuple):
    """A run repeats its parent up to its last fault, so a request's number identifies it."""

    number: int
    fault: RequestFault

    def __str__(self) -> str:
        return f"{self.number}:{self.fault.name}"


type Plan = tuple[PlannedFault, ...]


def format_plan(plan: Plan) -> str:
    return ",".join(map(str, plan))


def parse_plan(text: str) -> Plan:
    """Parse the result of `format_plan`. Raises ValueError."""
    plan: dict[tuple[int, Part], PlannedFault] = {}
    for item in text.split(","):
        match = _PLANNED_FAULT.fullmatch(item.strip())
        if match is None:
            raise ValueError(f"expected a request's number and a fault, as in '3:lose-response', got {item!r}")
        if match[2] not in MENU:
            raise ValueError(f"unknown fault {match[2]!r}. The faults are {', '.join(sorted(MENU))}")
        planned = PlannedFault(int(match[1]), MENU[match[2]])
        if (other := plan.setdefault((planned.number, planned.fault.part), planned)) is not planned:
            raise ValueError(f"{other} and {planned} can't strike the same request")
    return tuple(plan.values())


class SearchRun:
    """Pass each of the program's requests to `choose`. Those that follow `settle` belong to the test's own checks.

    A server has at most one outage in a run. To a program that only looks now and then, two would seem like a long one.
    """

    def __init__(self, plan: Plan = ()) -> None:
        self.plan = plan
        self.requests: list[SeenRequest] = []
        self.strikes: dict[PlannedFault, Strike] = {}
        self.spared = 0  # requests that came before the search began or after it was settled
        self.has_begun = True
        self.is_settled = False
        self.calls_settle = False  # whether the test itself settled the run
        self.end_s = 0.0
        self.is_cut_short = True  # by a real-time event such as a timeout, or because it never started
        self._victims: set[str] = set()
        self._running_steps = 0
        self._during_steps: set[int] = set()

    def choose(self, request: SeenRequest) -> None:
        if self.is_settled or not self.has_begun:
            self.spared += 1
            return
        self.requests.append(request)
        if self._running_steps:
            self._during_steps.add(request.number)
        for planned in self.plan:
            if planned.number == request.number and self.allows(request, planned.fault):
                self.strikes[planned] = request.add_strike(planned.fault)
                if victim := request.victim_of(planned.fault):
                    self._victims.add(victim)

    def allows(self, request: SeenRequest, fault: RequestFault) -> bool:
        return (
            request.allows(fault)
            and request.victim_of(fault) not in self._victims
            and not (fault.part is Part.SERVERS and request.number in self._during_steps)
        )

    @property
    def missed(self) -> Plan:
        """The faults in the plan that didn't strike."""
        return tuple(each for each in self.plan if each not in self.strikes or not self.strikes[each].has_struck)

    def finish(self, now_s: float, *, is_interrupted: bool) -> None:
        self.is_cut_short = is_interrupted
        self.end_s = now_s
        for request in self.requests:
            for strike in request.strikes:
                strike.undo = None  # A search keeps many runs, which mustn't keep their clusters in memory.

    def settle(self) -> bool:
        """End this run's faults and inject no more. Return whether the servers need time to recover."""
        needs_time = not self.is_settled and bool(self.strikes)
        self.is_settled = True
        for strike in self.strikes.values():
            strike.end()
        return needs_time

    @contextmanager
    def leaving_servers_alone(self) -> Iterator[None]:
        """End the outages, and begin none during the block, in which the test itself changes the cluster.

        The test's step then finds the servers as it left them, and no outage's end can undo the step.
        """
        for strike in self.strikes.values():
            if strike.fault.part is Part.SERVERS:
                strike.end()
        self._running_steps += 1
        try:
            yield
        finally:
            self._running_steps -= 1

    def is_disturbing(self, now_s: float) -> bool:
        """Return whether this run's faults may be the reason why there's no leader, or why a server is down."""
        return not self.is_settled and any(
            strike.fault.part is Part.SERVERS and now_s < self._end_of(planned, strike, now_s) + NOTICE_S
            for planned, strike in self.strikes.items()
        )

    def _end_of(self, planned: PlannedFault, strike: Strike, now_s: float) -> float:
        if strike.outage is None:
            return next(request.time_s for request in self.requests if request.number == planned.number)
        return now_s if strike.outage.end_s is None else strike.outage.end_s
