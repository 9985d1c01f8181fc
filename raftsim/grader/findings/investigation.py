"""Turn a group of failing seeds into a finding: shrink one of its runs, record that run, and write its report."""

import sys
from collections.abc import Callable, Sequence
from concurrent.futures import as_completed
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from raftsim.base.worker_pool import processes
from raftsim.check.violation import Violation
from raftsim.grader.findings.finding_files import KINDS, LOG, MARKDOWN, PAGE, TRACE, base_path
from raftsim.grader.findings.sweep import Group
from raftsim.grader.findings.symptoms import Observation, describe_symptom, observe
from raftsim.grader.invariants.rules import LAB_CHECKS
from raftsim.grader.loading.implementation import BadImplementation
from raftsim.grader.results import failure_page
from raftsim.grader.results.failure_page import ReportedRun
from raftsim.grader.results.grading import GraderResult
from raftsim.grader.results.shortest_run import Search
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Run, RunResult

MAX_FINDINGS: Final = 30  # number of groups that get a report
MAX_SHRUNK: Final = 12  # number of groups whose run is shrunk
MAX_SHRINK_CALLS: Final = 40_000  # calls into the implementation for each run, which leaves time for the other groups


@dataclass(frozen=True, slots=True)
class Details:
    """The run that demonstrates a finding. `drawn_faults` is the number of faults that it had before shrinking.

    `is_cut_short` is true if shrinking ran out of budget before the faults were minimal. The finding's files have the
    path `base`, plus a suffix.
    """

    result: GraderResult
    reported: ReportedRun
    observation: Observation
    drawn_faults: int
    is_shrunk: bool
    is_cut_short: bool
    base: Path

    @property
    def violation(self) -> Violation:
        violation = self.observation.ending.violation
        assert violation is not None
        return violation

    @property
    def markdown(self) -> Path:
        return self.base.with_suffix(MARKDOWN)

    @property
    def log(self) -> Path:
        return self.base.with_suffix(LOG)

    @property
    def page(self) -> Path:
        return self.base.with_suffix(PAGE)

    @property
    def trace(self) -> Path:
        return self.base.with_suffix(TRACE)


@dataclass(frozen=True, slots=True)
class Finding:
    """A group of failing seeds. If it has no `details`, then `problem` says why, unless they were simply skipped."""

    group: Group
    details: Details | None = None
    problem: str = ""

    @property
    def description(self) -> str:
        """The checker's description of the violation in the example run."""
        return self.details.violation.sentence if self.details else self.group.example.text

    @property
    def headline(self) -> str:
        """The best one-line explanation of the example run."""
        blockage = self.details.reported.run.ending.blockage if self.details else None
        sentence = blockage.sentence if blockage else self.group.example.blockage
        message = self.details.observation.message if self.details else self.group.example.message
        return describe_symptom(self.group.symptom, sentence, message) or self.description


@dataclass(frozen=True, slots=True)
class Investigation:
    """How to investigate the failures of `subject`. Reports and traces are written to `directory`.

    `shrink_effort` multiplies the budget for shrinking each run, and 0 skips shrinking. If `streams_output` is true,
    the recorded run prints the implementation's output.
    """

    subject: UserRaft
    directory: Path
    shrink_effort: int = 1
    streams_output: bool = False

    @property
    def shrinks(self) -> bool:
        return self.shrink_effort > 0

    def run(self, groups: Sequence[Group], workers: int, on_finding: Callable[[Finding], None]) -> None:
        """Investigate the first groups in `workers` processes, and call `on_finding` as each one is done."""
        jobs = [(group, self.shrinks and rank < MAX_SHRUNK) for rank, group in enumerate(groups[:MAX_FINDINGS])]
        workers = min(workers, len(jobs))
        if workers <= 1:
            for job in jobs:
                on_finding(self._investigate(*job))
            return
        with processes(workers) as pool:
            for future in as_completed([pool.submit(self._investigate, *job) for job in jobs]):
                on_finding(future.result())

    def _investigate(self, group: Group, shrinks: bool) -> Finding:
        try:
            return Finding(group, self._details(group, shrinks=shrinks))
        except BadImplementation as error:  # one failure that doesn't recur mustn't hide the others
            return Finding(group, problem=str(error))

    def _details(self, group: Group, *, shrinks: bool) -> Details:
        example = group.example
        subject = self.subject.reproducing(example)
        run = Run(subject.load(), example.seed, subject.options)
        is_simulated = example.failed_check != LAB_CHECKS
        is_shrunk = shrinks and is_simulated
        plan, is_minimal = self._search(subject, example.seed).shortest() if is_shrunk else (run.plan, False)
        # The recording keeps any earlier deadline, because the rest of a stuck run would be slow and add nothing.
        full_run = Run(subject.load(), example.seed, subject.options, replace(plan, is_impatient=False))
        observation = observe(full_run, subject.library)
        result = GraderResult(subject, [example], example, example.seed, plan)
        base = base_path(self.directory, example.seed)
        for suffix, kind in KINDS.items():  # A file may have appeared during the sweep.
            kind.check(base.with_suffix(suffix))
        trace = str(base.with_suffix(TRACE))
        recorded = result.record(trace, sys.stdout if self.streams_output else None)
        page = failure_page.write_report(base.with_suffix(PAGE), result, recorded, trace, is_shrunk=shrinks)
        if not is_simulated:
            observation = Observation(recorded.ending)
        reported = ReportedRun(recorded, page)
        is_cut_short = is_shrunk and not is_minimal
        return Details(result, reported, observation, len(run.plan.faults), is_shrunk, is_cut_short, base)

    def _search(self, subject: UserRaft, seed: int) -> Search:
        def identify(run: Run) -> tuple[RunResult, object]:
            observation = observe(run, subject.library)
            return observation.ending, observation.symptom

        return Search(subject.load(), seed, subject.options, identify, self.shrink_effort * MAX_SHRINK_CALLS)
