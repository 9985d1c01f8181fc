"""Finds when a failure became inevitable: the last point from which a different continuation could still pass."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from raftsim.bughunt.shrink.branched_run import Branch, RunBranch, RunOutcome
from raftsim.bughunt.shrink.budget import OnProgress
from raftsim.bughunt.shrink.shrinker import DoesNotFail

ATTEMPTS: Final = 8  # number of random continuations per point, each tried with and without the remaining steps
SKIP_STEPS: Final = "nothing more"  # the remaining steps are skipped
RESEED: Final = "other chances"  # the remaining steps run with different random numbers


@dataclass(frozen=True, slots=True)
class BranchPoint:
    """A point in a run, identified by the number of trace events before it.

    `continuation` is the kind of continuation that passes from this point, or empty if none was found.
    """

    events: int
    continuation: str


class Search:
    """Searches the run of the scenario in `text` with `seed`. Raises DoesNotFail if that run has no violation.

    `run_branch` is the function from branched_run.py, possibly from a package with a mutant. `failed` is the result of
    the original run, and `runs` counts the runs so far.
    """

    def __init__(self, text: str, seed: int, run_branch: RunBranch, progress: OnProgress) -> None:
        self._text = text
        self._seed = seed
        self._run_branch = run_branch
        self._progress = progress
        self.runs = 1
        self.failed: RunOutcome = run_branch(text, seed, None)
        if not self.failed.failed_check:
            raise DoesNotFail(f"seed {seed} doesn't cause a violation")

    def run(self) -> tuple[BranchPoint, BranchPoint] | None:
        """Return the last point with a passing continuation, and the next point, which has none.

        Returns None if the run can't pass even from the start. A continuation that passes from one point is also
        available from every earlier point, so this uses binary search.
        """
        last_passing = next((point for point in map(self._probe, self._starting_points()) if point.continuation), None)
        if last_passing is None:
            return None
        upper_bound = self.failed.events
        first_failing = BranchPoint(upper_bound, "")
        while last_passing.events + 1 < upper_bound:
            middle = (last_passing.events + upper_bound) // 2
            probed = self._probe(middle)
            if probed.continuation:
                last_passing = probed
            else:
                upper_bound = middle
                first_failing = probed
        return last_passing, first_failing

    def _starting_points(self) -> Iterator[int]:
        """Yield the points to try first, beginning with the start of the run.

        An assertion on a specific line may depend on the steps before it, so in that case, also yield points that get
        progressively closer to the end.
        """
        yield 0
        events = self.failed.events
        if self.failed.line is not None:
            yield from (events - (events >> shift) for shift in range(1, events.bit_length()))

    def _probe(self, events: int) -> BranchPoint:
        """Look for a passing continuation that branches off at the first turn boundary after `events` events."""
        for attempt in range(1, ATTEMPTS + 1):
            for continuation in (SKIP_STEPS, RESEED):
                branch = Branch(self.failed, events, attempt, skip_steps=continuation == SKIP_STEPS)
                outcome = self._run_branch(self._text, self._seed, branch)
                self.runs += 1
                self._progress(f"run {self.runs}, at event {events:,} of {self.failed.events:,}")
                if outcome.passed:
                    return BranchPoint(outcome.branched_at, continuation)
        return BranchPoint(outcome.branched_at or self.failed.events, "")
