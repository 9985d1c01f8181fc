"""Runs candidates in this package, or in a copy of it with a mutant injected. The results are plain data."""

from __future__ import annotations

from collections.abc import Callable

from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.shrink.run_candidate import RunCandidate, RunResult
from raftsim.bughunt.shrink.swarm_recording import Record
from raftsim.bughunt.shrink.swarm_replay import Replay, ReplayResult


class CandidateRunner:
    """The functions that run candidates, taken from the package with `mutant`, or from this package if that's empty."""

    def __init__(self, mutant: str = "") -> None:
        target_package = package(mutant)
        self.mutant = mutant
        self.record: Record = target_package.module("bughunt.shrink.swarm_recording").record
        self.run: RunCandidate = target_package.module("bughunt.shrink.run_candidate").run
        self.replay: Replay = target_package.module("bughunt.shrink.swarm_replay").replay

    def is_to_blame(self, failed_check: str, run: Callable[[CandidateRunner], RunResult | ReplayResult | None]) -> bool:
        """Return whether the mutant causes this failure, meaning that `run` doesn't fail the same check without it.

        If there's no mutant, this returns True without running anything.
        """
        if not self.mutant:
            return True
        baseline = run(CandidateRunner())
        return baseline is None or baseline.failed_check != failed_check
