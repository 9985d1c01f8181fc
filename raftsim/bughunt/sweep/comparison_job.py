"""Runs several designs, which are one scenario with different values, on the same seeds and the same workers."""

import time
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from raftsim.bughunt.sweep import sweep_output
from raftsim.bughunt.sweep.breakdown import by_design
from raftsim.bughunt.sweep.process_pool import distribute_seeds
from raftsim.bughunt.sweep.saved_state import SweepDirectory
from raftsim.bughunt.sweep.seed_result import Result
from raftsim.bughunt.sweep.subjects import ScenarioSubject, run_seeds
from raftsim.bughunt.sweep.sweep_job import SAVE_EVERY_S, SweepJob
from raftsim.report.sweep_result import FIGURES, ComparisonResult

SCHEMA: Final = "raftsim.comparison/1"


@dataclass(frozen=True, slots=True)
class _Runs:
    """Numbers the runs seed by seed, so that the designs of an interrupted comparison have run about the same seeds."""

    subjects: Sequence[ScenarioSubject]

    def locate(self, number: int) -> tuple[int, int]:
        """Return a run's seed, and the index of its design."""
        return divmod(number, len(self.subjects))

    def run(self, seed: int) -> Result:
        """Run by number. The result has that number in place of its seed."""
        own_seed, design = self.locate(seed)
        (result,) = run_seeds(self.subjects[design], [own_seed])
        return replace(result, seed=seed)


class ComparisonJob:
    """One sweep for each design. Each has its own subdirectory of `path`, which is named after its row."""

    def __init__(self, subjects: Sequence[ScenarioSubject], seeds: range, path: Path, *, keep: str) -> None:
        self._subjects = subjects
        self._seeds = seeds
        self.jobs: list[SweepJob] = []
        compared = [subject.settings for subject in subjects]
        for row, subject in enumerate(subjects, 1):
            folder = SweepDirectory(path / f"design-{row}", subject, seeds, compared)
            job = SweepJob(subject, seeds, folder, keep=keep, flags="")
            job.tally.costs = {name: {} for name in FIGURES}
            self.jobs.append(job)

    def run(self, executor: Executor, workers: int, on_result: Callable[[], None]) -> None:
        """Do the remaining runs, and call `on_result` after each one. Raises BrokenExecutor."""
        runs = _Runs(self._subjects)
        saved_at = time.monotonic()

        def handle_result(result: Result) -> None:
            nonlocal saved_at
            seed, design = runs.locate(result.seed)
            self.jobs[design].add(replace(result, seed=seed))
            on_result()
            if time.monotonic() - saved_at > SAVE_EVERY_S:
                for job in self.jobs:
                    job.save()
                saved_at = time.monotonic()

        remaining = (
            seed * len(self.jobs) + design
            for seed in self._seeds
            for design, job in enumerate(self.jobs)
            if seed not in job.tally.done
        )
        distribute_seeds(runs, remaining, executor, workers, handle_result)

    def plain(self, wall_s: float) -> ComparisonResult:
        """Return the result as JSON data for `-json`."""
        return {
            "schema": SCHEMA,
            "subject": self._subjects[0].name,
            "seeds": [self._seeds.start, self._seeds.stop - 1],
            "comparison": by_design(self._subjects, [job.tally for job in self.jobs]),
            "designs": [sweep_output.plain(job.subject, job.seeds, job.tally, wall_s) for job in self.jobs],
            "wall_s": round(wall_s, 3),
        }
