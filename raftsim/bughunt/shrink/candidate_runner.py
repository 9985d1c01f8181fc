"""Runs candidates in this package, or in a copy of it with a mutant injected. The results are plain data."""

from collections.abc import Callable

from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.shrink.run_candidate import RunCandidate, RunResult


class CandidateRunner:
    """Runs scenarios in the package with `mutant`, or in this package if that's empty."""

    def __init__(self, mutant: str = "") -> None:
        self.mutant = mutant
        self.run: RunCandidate = package(mutant).module("bughunt.shrink.run_candidate").run

    def is_to_blame(self, failed_check: str, run: Callable[[CandidateRunner], RunResult | None]) -> bool:
        """Return whether the mutant causes this failure, meaning that `run` doesn't fail the same check without it.

        If there's no mutant, this returns True without running anything.
        """
        if not self.mutant:
            return True
        baseline = run(CandidateRunner())
        return baseline is None or baseline.failed_check != failed_check
