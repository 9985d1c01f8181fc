"""Runs a test once without faults, and then again for each of its requests and each fault that can strike it."""

import heapq
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from operator import itemgetter
from typing import Final

from raftsim.faults.request_menu import MENU, Part
from raftsim.local_cluster.errors import ClusterError
from raftsim.scenario.steps.run_context import Ended
from raftsim.scenario.steps.run_report import INVALID
from raftsim.sim.request_faults import SeenRequest
from raftsim.testing.virtual.search_output import Progress
from raftsim.testing.virtual.search_report import Coverage, describe_difference, describe_failure
from raftsim.testing.virtual.search_run import Plan, PlannedFault, SearchRun, parse_plan

MAX_FAULTS: Final = 2  # in one run of a search
MAX_RUNS: Final = 1000  # runs with faults for each seed, by default
_FEWEST_RUNS: Final = 100
_REQUEST_BUDGET: Final = 50_000  # A long program gets fewer runs by default, because each one takes longer.


class NotDeterministic(ClusterError):
    """A rerun differed from the run that it should have repeated."""


class RequestSearch:
    """A search with the arguments of `simulate`, for one or more seeds. Raises ValueError if an argument is invalid.

    `plan` has the faults of the latest run.
    """

    def __init__(self, faults: int | str = 0, max_runs: int | None = None, *, every_request: bool = False) -> None:
        if not isinstance(faults, str) and (type(faults) is not int or not 0 <= faults <= MAX_FAULTS):
            raise ValueError(f"faults must be 0, 1, or 2, or a string such as '3:lose-response', got {faults!r}")
        if max_runs is not None and (type(max_runs) is not int or max_runs < 1):
            raise ValueError(f"max_runs must be a positive integer, got {max_runs!r}")
        if not isinstance(every_request, bool):
            raise ValueError(f"every_request must be True or False, got {every_request!r}")
        self._only_plan = parse_plan(faults) if isinstance(faults, str) else ()
        self._depth = 0 if isinstance(faults, str) else faults
        self._max_runs = max_runs
        self._every_request = every_request
        self._progress = Progress()
        self.plan: Plan = ()
        self.coverage = Coverage(self._depth)

    def run[T](self, run_test: Callable[[SearchRun | None], T], skips: tuple[type[BaseException], ...] = ()) -> T:
        """Search one seed, and return the result of its first run. One of the `skips` only skips a run with faults."""
        self.plan = self._only_plan
        if not self._depth and not self.plan:
            return run_test(None)
        first = SearchRun(self.plan)
        try:
            result = run_test(first)
        except BaseException as error:
            if first.plan:
                error.add_note(describe_failure(first))
            raise
        self.coverage.add_first_run(first, len(first.requests) - len(self._targets(first.requests)))
        limit = self._max_runs or max(_FEWEST_RUNS, min(MAX_RUNS, _REQUEST_BUDGET // (len(first.requests) or 1)))
        parents, runs = [first], 0
        for depth in range(1, self._depth + 1):
            chosen = self._next_runs(parents, limit - runs) if depth > 1 else self._first_runs(first, limit)
            possible = sum(len(self._next_faults(parent)) for parent in parents)
            self.coverage.add_runs_over_limit(possible - len(chosen), limit)
            parents = []
            for number, (parent, planned) in enumerate(chosen):
                self._progress.update(depth, number, len(chosen))
                run = SearchRun((*parent.plan, planned))
                if self._rerun(run, parent, run_test, skips, settles=first.calls_settle) and depth < self._depth:
                    parents.append(run)
            runs += len(chosen)
        return result

    def _rerun(
        self,
        run: SearchRun,
        parent: SearchRun,
        run_test: Callable[[SearchRun], object],
        skips: tuple[type[BaseException], ...],
        *,
        settles: bool,
    ) -> bool:
        """Run the test with one more fault than `parent`, and return whether the run tested that fault."""
        self.plan = run.plan
        try:
            run_test(run)
        except skips:
            self.coverage.skipped += 1
            return False
        except KeyboardInterrupt:
            raise
        except BaseException as error:
            difference = "" if run.is_cut_short else describe_difference(run, parent)
            if not difference and _prevented_a_step(run, error):
                self.coverage.prevented += 1
                return False
            error.add_note(difference or describe_failure(run, settles=settles))
            raise
        if difference := describe_difference(run, parent):
            self.plan = ()  # Only the whole search shows the difference.
            raise NotDeterministic(difference)
        self.coverage.add_rerun(run)
        return not run.missed

    def _first_runs(self, first: SearchRun, count: int) -> list[tuple[SearchRun, PlannedFault]]:
        """Return `count` single faults, in the order of `_next_faults`.

        If there are more, every kind and every fault gets one run, and then every combination, before any gets another.
        """
        kinds = {request.number: request.kind for request in first.requests}
        faults = self._next_faults(first)
        seen: set[object] = set()

        def familiarity(planned: PlannedFault) -> tuple[bool, bool]:
            kind, fault = kinds[planned.number], planned.fault
            rank = kind in seen and fault in seen, (kind, fault) in seen
            seen.update((kind, fault, (kind, fault)))
            return rank

        ranks = {planned: familiarity(planned) for planned in faults}
        chosen = set(sorted(faults, key=ranks.__getitem__)[:count])
        return [(first, planned) for planned in faults if planned in chosen]

    def _next_runs(self, parents: Sequence[SearchRun], count: int) -> list[tuple[SearchRun, PlannedFault]]:
        """Return the parents' next `count` faults. They take turns, so that the first one can't use up all the runs."""
        runs = ((turn, parent, planned) for parent in parents for turn, planned in enumerate(self._next_faults(parent)))
        return [(parent, planned) for _, parent, planned in heapq.nsmallest(count, runs, key=itemgetter(0))]

    def _next_faults(self, parent: SearchRun) -> list[PlannedFault]:
        """Return the faults that can follow a run's own, with the most promising requests and faults first."""
        last = parent.plan[-1] if parent.plan else None
        targets = self._targets(
            [request for request in parent.requests if request.number > (last.number if last else 0)]
        )
        if last is None:  # After a fault, the requests stay in order, which puts the error path first.
            targets = _by_promise(targets)
        elif last.fault.part is Part.SERVERS:
            targets[:0] = (request for request in parent.requests if request.number == last.number)
        ranked = [
            (request_rank * fault_rank, PlannedFault(request.number, fault))
            for request_rank, request in enumerate(targets, 1)
            for fault_rank, fault in enumerate(MENU.values(), 1)
            if parent.allows(request, fault)
            and (request.status or fault.part is not Part.RESPONSE)
            and (last is None or request.number > last.number or fault.part is Part.RESPONSE)
        ]
        return [planned for _, planned in sorted(ranked, key=itemgetter(0))]

    def _targets(self, requests: Sequence[SeenRequest]) -> list[SeenRequest]:
        """Return the first two requests of each kind, and the last one, which is the one that ends a polling loop."""
        if self._every_request:
            return list(requests)
        by_kind = defaultdict(list)
        for request in requests:
            by_kind[request.kind].append(request)
        chosen = {request for same_kind in by_kind.values() for request in (*same_kind[:2], same_kind[-1])}
        return [request for request in requests if request in chosen]


def _by_promise(requests: Sequence[SeenRequest]) -> list[SeenRequest]:
    """Sort the requests so that every kind has its turn before any has a second one, and writes come first."""
    seen: Counter[tuple[str, str]] = Counter()

    def rank(request: SeenRequest) -> tuple[int, bool]:
        seen[request.kind] += 1
        return seen[request.kind], not request.is_write

    ranks = {request: rank(request) for request in requests}
    return sorted(requests, key=ranks.__getitem__)


def _prevented_a_step(run: SearchRun, error: BaseException) -> bool:
    """Return whether an outage made one of the test's own calls impossible, such as `kill("leader")`."""
    return isinstance(error, Ended) and error.verdict == INVALID and run.is_disturbing(run.end_s)
