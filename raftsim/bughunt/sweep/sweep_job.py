"""Runs the seeds of one sweep, tallies the results, and saves them so that the sweep can resume."""

import time
from collections.abc import Callable, Iterator
from concurrent.futures import Executor
from contextlib import contextmanager
from typing import Final

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.worker_pool import processes
from raftsim.bughunt.sweep.named_executors import BadExecutor, create_executor
from raftsim.bughunt.sweep.process_pool import Inline, distribute_seeds
from raftsim.bughunt.sweep.saved_state import BadState, SweepDirectory
from raftsim.bughunt.sweep.seed_result import PASS, Result
from raftsim.bughunt.sweep.subjects import Subject, Swarm
from raftsim.bughunt.sweep.tally import Tally

SAVE_EVERY_S: Final = 5.0


class SweepJob:
    """A single sweep, with its subject, seeds, results so far, and output directory.

    `keep` selects which results are saved as files: "failures", "all", or "none". `flags` holds the options that a
    replay with `raftsim sweep` must repeat.
    """

    def __init__(self, subject: Subject, seeds: range, folder: SweepDirectory, *, keep: str, flags: str) -> None:
        self.subject = subject
        self.seeds = seeds
        self.folder = folder
        self.tally = Tally()
        self.single_result: Result | None = None  # the result, if the sweep has only one seed
        self._keep = keep
        self._flags = flags
        self._started_at = time.monotonic()
        self._saved_at = self._started_at
        self._resumed_seeds = 0

    def prepare(self, *, resume: bool) -> None:
        """Create the directory, or load the results of an interrupted sweep from it. Raises Failure."""
        if not resume:
            try:
                self.folder.begin()
            except OSError as error:
                reason = f"can't write to {self.folder.path}: {error.strerror}"
                raise Failure(f"{reason}. Use -dir to choose a different directory.", code=BAD_INPUT) from None
            return
        with failing(BadState, code=BAD_INPUT):
            self.tally = self.folder.load()
        self._resumed_seeds = len(self.tally.done)

    def run(self, executor: Executor, workers: int, on_result: Callable[[], None]) -> None:
        """Run the remaining seeds, and call `on_result` after each one. Raises BrokenExecutor."""

        def handle_result(result: Result) -> None:
            self.add(result)
            on_result()
            if time.monotonic() - self._saved_at > SAVE_EVERY_S:
                self.save()

        remaining = (seed for seed in self.seeds if seed not in self.tally.done)
        distribute_seeds(self.subject, remaining, executor, workers, handle_result)

    def save(self) -> None:
        """Save the results so far, so that the sweep can resume from here."""
        self._saved_at = time.monotonic()
        self.folder.save(self.tally)

    def replay(self, seed: int) -> str:
        """Return the command that repeats one seed."""
        line = self.subject.replay(seed)
        return line + self._flags if isinstance(self.subject, Swarm) and self.subject.saved is None else line

    @property
    def remaining_seeds(self) -> int:
        """The number of seeds that haven't run yet."""
        return len(self.seeds) - len(self.tally.done)

    @property
    def seeds_per_s(self) -> float:
        return (len(self.tally.done) - self._resumed_seeds) / max(time.monotonic() - self._started_at, 0.001)

    def add(self, result: Result) -> None:
        """Count a result, and save it if `keep` selects it."""
        self.tally.add(result)
        self.single_result = result if len(self.seeds) == 1 else None
        if self._keep == "all" or (self._keep == "failures" and result.verdict != PASS):
            self.folder.keep(result)


@contextmanager
def open_executor(name: str, workers: int) -> Iterator[Executor]:
    """Open the executor that `-executor` specifies, or local worker processes if `name` is empty. Raises Failure."""
    if not name:
        with Inline() if workers == 1 else processes(workers) as executor:
            yield executor
        return
    with failing(BadExecutor, "-executor", code=BAD_INPUT), create_executor(name) as executor:
        yield executor
