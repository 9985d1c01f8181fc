"""Describes what a passing search covered, and the requests of a run that failed."""

import math
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import zip_longest
from typing import Final

from raftsim.base.phrases import counted, listed
from raftsim.base.terminal_escaping import escape_controls
from raftsim.base.vacuous_warning import warn_vacuous
from raftsim.faults.kinds.processes import Crash
from raftsim.faults.request_menu import OUTAGE_S
from raftsim.sim.request_faults import SeenRequest, ServerOutage, Strike
from raftsim.testing.virtual.safeguard_refusals import SafeguardRefusals
from raftsim.testing.virtual.search_output import OUTPUT
from raftsim.testing.virtual.search_run import Plan, SearchRun, format_plan

_KINDS_SHOWN: Final = 10
_BEFORE_FAULT: Final = 4  # the requests that a report shows around each fault, and at the end
_AFTER_FAULT: Final = 7
_AT_END: Final = 3
_TARGET_CHARS: Final = 120


@dataclass
class Coverage:
    """The totals of a search with up to `depth` faults in a run, over all its seeds."""

    depth: int
    seeds: int = 0
    kinds: Counter[tuple[str, str]] = field(default_factory=Counter)  # of the requests in the runs without faults
    runs: Counter[int] = field(default_factory=Counter)  # by the number of faults
    repeated_requests: int = 0  # left out because they're neither the first two nor the last of their kind
    spared_requests: int = 0  # from fixtures, or after `settle`
    struck_kinds: set[tuple[str, str]] = field(default_factory=set)
    over_limit: int = 0
    limit: int = 0
    missed: int = 0  # runs whose last fault didn't strike
    skipped: int = 0
    prevented: int = 0  # runs in which an outage made one of the test's own calls impossible
    missed_by_hand: list[Plan] = field(default_factory=list)  # for each seed, the given faults that didn't strike
    safeguard_refusals: SafeguardRefusals = field(default_factory=SafeguardRefusals)

    def add_first_run(self, run: SearchRun, repeated_requests: int) -> None:
        self.seeds += 1
        self.kinds.update(request.kind for request in run.requests)
        self.repeated_requests += repeated_requests
        self.spared_requests += run.spared
        self.missed_by_hand.append(run.missed)

    def add_runs_over_limit(self, count: int, limit: int) -> None:
        if count:
            self.over_limit += count
            self.limit = limit

    def add_rerun(self, run: SearchRun) -> None:
        if run.missed:
            self.missed += 1
        else:
            self.runs[len(run.plan)] += 1
            self.struck_kinds.update(request.kind for request in run.requests if request.strikes)

    def report(self, location: tuple[str, int]) -> None:
        """Print the summary of a test that passed, and warn if no fault struck."""
        if self.depth and self.kinds:
            OUTPUT.get().summary(list(self._summary()))
        if refusals := self.safeguard_refusals.summary():
            OUTPUT.get().summary(refusals)
        if problem := self._problem():
            warn_vacuous(problem, location, is_wrong_pass=True)

    def _problem(self) -> str:
        if self.missed_by_hand and all(self.missed_by_hand):
            missed = format_plan(self.missed_by_hand[0])
            return f"{missed} didn't strike, because there was no such request or the fault wasn't possible there"
        if not self.depth or self.runs:
            return ""
        if self.kinds:
            return f"faults={self.depth} tested nothing, because no run with a fault was completed"
        return (
            f"faults={self.depth} tested nothing, because the program sent no request before settle() or the end of "
            "the test. The cluster's own methods, such as write(), and a fixture's setup don't count"
        )

    def _summary(self) -> Iterator[str]:
        runs = f"{counted(self.runs[1], 'run')} with one fault"
        if self.depth > 1:
            runs += f" and {self.runs[2]:,} with two"
        outages = f"Outages lasted up to {OUTAGE_S:g} s{', and no server had two' if self.depth > 1 else ''}."
        seeds = f" over {self.seeds:,} seeds" if self.seeds > 1 else ""
        yield f"{counted(self.kinds.total(), 'request')}{seeds}, {runs}. {outages}"
        kinds = list(self.kinds.items())
        for kind, count in kinds[:_KINDS_SHOWN]:
            yield f"{count:5,}  {_shown(*kind)}"
        if others := kinds[_KINDS_SHOWN:]:
            yield f"{sum(count for _, count in others):5,}  of {counted(len(others), 'other kind')}"
        left_out = (
            (self.repeated_requests, "request", "between the second and the last of a kind. Set every_request=True."),
            (self.spared_requests, "request", "from a fixture's setup or teardown, or after settle()."),
            (len(self.kinds.keys() - self.struck_kinds), "kind", "of request that no fault struck."),
            (self.over_limit, "or more run", f"beyond the limit of {self.limit:,}. Raise max_runs."),
            (self.missed, "run", "whose fault had no chance to strike."),
            (self.prevented, "run", "in which an outage made one of the test's calls to the cluster impossible."),
            (self.skipped, "run", "that the test skipped."),
        )
        lines = [f"Left out: {counted(count, noun)} {text}" for count, noun, text in left_out if count]
        yield from lines or ["Nothing was left out."]


def describe_failure(run: SearchRun, *, settles: bool = True) -> str:
    """Describe a run's faults, and list the requests around them. `settles` is whether the test calls `settle`."""
    struck = [request for request in run.requests if _struck(request)]
    if not struck:
        return f"The run failed before {format_plan(run.plan)} could strike."
    lines = [
        f"Request {request.number}, {_shown(*request.kind)}, "
        f"{listed([strike.fault.description for strike in _struck(request)], 'and it')}."
        for request in struck
    ]
    last_shown = run.requests[0].number - 1
    for request in run.requests:
        is_near_fault = any(-_BEFORE_FAULT <= request.number - each.number <= _AFTER_FAULT for each in struck)
        if is_near_fault or request.number > run.requests[-1].number - _AT_END:
            if hidden := request.number - last_shown - 1:
                lines.append(f"     ({counted(hidden, 'request')} not shown)")
            lines.append(_request_line(request))
            last_shown = request.number
    outages = [strike.outage for request in struck for strike in request.strikes if strike.outage]
    lines += [_describe_outage(outage, run.end_s) for outage in outages]
    if not settles:
        lines.append("This test doesn't call settle(), so its own checks can run into the faults. Call it before them.")
    return "\n".join(lines)


def describe_difference(run: SearchRun, parent: SearchRun) -> str:
    """Return how a run differs from its parent before its last fault, or "" if it doesn't."""
    last = run.plan[-1].number
    starts = ([_start_of(request) for request in each.requests if request.number <= last] for each in (parent, run))
    for expected, actual in zip_longest(*starts, fillvalue="     no such request"):
        if expected != actual:
            return (
                "The program isn't deterministic, so its requests can't be searched. Two runs with the same seed "
                f"differed before the fault:\n{expected}\n{actual}\n"
                "Look for state that outlives a run, such as a global, a shared fixture, or a file in tmp_path."
            )
    return ""


def _struck(request: SeenRequest) -> list[Strike]:
    return [strike for strike in request.strikes if strike.has_struck]


def _start_of(request: SeenRequest) -> str:
    return f"{request.number:4} {request.time_s:8.3f}s  {request.server}  {_shown(request.method, request.target)}"


def _request_line(request: SeenRequest) -> str:
    marks = [
        f"{strike.fault.name} ({strike.detail})" if strike.detail else strike.fault.name for strike in _struck(request)
    ]
    line = f"{_start_of(request)}  {request.status or 'no response'}"
    return f"{line}  <- {', '.join(marks)}" if marks else line


def _describe_outage(outage: ServerOutage, run_end_s: float) -> str:
    state = "down" if isinstance(outage.fault, Crash) else "cut off"
    length_s = (run_end_s if outage.end_s is None else outage.end_s) - outage.start_s
    text = f"{outage.fault.server} was {state} for {length_s:.1f} s, starting at {outage.start_s:.3f}s."
    return text if math.isclose(length_s, OUTAGE_S) else f"{text} The outage would have ended after {OUTAGE_S:g} s."


def _shown(method: str, target: str) -> str:
    return escape_controls(f"{method} {target[:_TARGET_CHARS]}{'...' if target[_TARGET_CHARS:] else ''}")
