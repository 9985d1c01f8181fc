"""Run every seed, even after failures, and group the failing seeds by symptom."""

from collections.abc import Callable, Mapping
from concurrent.futures import BrokenExecutor
from dataclasses import dataclass, replace
from typing import Any, Final

from raftsim.bughunt.sweep.process_pool import BATCH, distribute_seeds
from raftsim.bughunt.sweep.seed_result import FAILED, VACUOUS, Result
from raftsim.bughunt.sweep.subjects import EXCEPTION
from raftsim.bughunt.sweep.sweep_job import open_executor
from raftsim.grader.findings import isolated_executor
from raftsim.grader.findings.symptoms import Symptom, described_symptom, observe
from raftsim.grader.loading.implementation import BadImplementation
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Run

_UNLOADABLE: Final = "unloadable"  # the verdict from a worker that can't load the implementation


@dataclass(frozen=True, slots=True)
class Group:
    """The results of the seeds that failed with `symptom`, in order of seed."""

    symptom: Symptom
    results: tuple[FailedResult, ...]

    @property
    def seeds(self) -> list[int]:
        return [result.seed for result in self.results]

    @property
    def example(self) -> FailedResult:
        """The seed with the fewest faults and then events, which is the cheapest to shrink and the easiest to read."""
        return min(self.results, key=lambda result: (result.fault_count, result.events))


class Sweep:
    """The seeds of an implementation, and their results so far."""

    def __init__(self, subject: UserRaft, seeds: range) -> None:
        self.subject = subject
        self.seeds = seeds
        self.results: list[Result] = []
        self.failure_count = 0
        self._failures: dict[Symptom, list[FailedResult]] = {}
        self._checked: dict[frozenset[str], Mapping[str, int]] = {}

    @property
    def symptom_count(self) -> int:
        return len(self._failures)

    @property
    def first_failures(self) -> dict[Symptom, FailedResult]:
        """The first result that arrived with each symptom, in order of arrival."""
        return {symptom: results[0] for symptom, results in self._failures.items()}

    def run(self, workers: int, executor: str, on_result: Callable[[], None]) -> None:
        """Run the seeds in `workers` processes, or on the named executor, and call `on_result` after each one.

        The results are kept if this raises KeyboardInterrupt or BrokenExecutor.
        """

        def collect(result: Result) -> None:
            self._add(result)
            on_result()

        subject = _ObservedRaft(self.subject)
        workers = min(workers, len(self.seeds))
        try:
            with open_executor(executor, workers) as pool:
                isolated = isolated_executor.IsolatedExecutor(pool) if executor else pool
                batch_size = isolated_executor.BATCH if executor else BATCH
                distribute_seeds(subject, self.seeds, isolated, workers, collect, batch_size)
        finally:
            self.results.sort(key=_seed_of)

    def groups(self) -> list[Group]:
        """Return a group for each symptom, starting with the most frequent."""
        groups = [Group(symptom, (*sorted(results, key=_seed_of),)) for symptom, results in self._failures.items()]
        return sorted(groups, key=lambda group: (-len(group.results), group.results[0].seed))

    def _add(self, result: Result) -> None:
        if result.verdict == _UNLOADABLE:
            raise BrokenExecutor(result.text)
        if result.failed_check == EXCEPTION:  # not the implementation's fault, so it isn't a finding
            result = replace(
                result, verdict=VACUOUS, failed_check="", text=f"raftsim couldn't finish the run: {result.text}"
            )
        # Most seeds check the same invariants, so a large sweep saves memory by sharing them.
        result = replace(result, facts=self._checked.setdefault(frozenset(result.facts), result.facts))
        self.results.append(result)
        if isinstance(result, FailedResult) and result.symptom:
            self.failure_count += 1
            self._failures.setdefault(result.symptom, []).append(result)


@dataclass(frozen=True, slots=True)
class FailedResult(Result):
    symptom: Symptom | None = None
    fault_count: int = 0  # the faults that started before the violation
    blockage: str = ""  # a sentence, if the final state shows why the cluster is stuck
    message: str = ""  # the crash message or repeating log line, unmasked


@dataclass(frozen=True, slots=True)
class _ObservedRaft:
    """A sweep subject whose failing results include their symptom."""

    subject: UserRaft

    def run(self, seed: int) -> Result:
        try:
            user = self.subject.load()
        except BadImplementation as error:
            return Result(seed, _UNLOADABLE, text=str(error))
        observation = observe(Run(user, seed, self.subject.options), self.subject.library)
        result = self.subject.result(seed, observation.ending)
        if result.verdict != FAILED:
            return result
        if (subject := self.subject.reproducing(result)) != self.subject:  # the failure is from a rerun without the log
            observation = observe(Run(subject.load(), seed, subject.options), subject.library)
        values: dict[str, Any] = {name: getattr(result, name) for name in Result.__dataclass_fields__}
        symptom = observation.symptom or described_symptom(result.failed_check, result.text)
        ending = observation.ending
        blockage = ending.blockage.sentence if ending.blockage else ""
        return FailedResult(
            **values,
            symptom=symptom,
            fault_count=len(ending.plan.faults),
            blockage=blockage,
            message=observation.message,
        )


def _seed_of(result: Result) -> int:
    return result.seed
