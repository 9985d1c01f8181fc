"""Runs `raftsim test -keep-going`: sweeps the seeds, investigates the failures, and prints the findings."""

import json
import shutil
import sys
from concurrent.futures import BrokenExecutor
from pathlib import Path
from typing import Final

from raftsim.base.errors import Failure
from raftsim.base.phrases import counted
from raftsim.base.report_kinds import REPORT_DATA, data_file
from raftsim.cli.arguments.output_files import announce_file, announce_trace
from raftsim.cli.printing import findings_output, grader_output
from raftsim.cli.printing.progress import Progress
from raftsim.cli.signals import interruptible
from raftsim.grader.findings.baseline import Baseline
from raftsim.grader.findings.directories import findings_directory
from raftsim.grader.findings.investigation import MAX_FINDINGS, Finding, Investigation
from raftsim.grader.findings.sweep import Sweep
from raftsim.grader.findings.sweep_report import SweepReport
from raftsim.grader.findings.symptoms import Symptom
from raftsim.grader.results import failure_page
from raftsim.grader.results.sweep_subject import UserRaft

PASS: Final = 0
VIOLATED: Final = 1
UNDECIDED: Final = 3
WORKERS_FAILED: Final = 4
INTERRUPTED: Final = 130


class FindingsSweep:
    """One sweep of `subject`. If `streams_output` is true, the implementation's output is printed for the only seed."""

    def __init__(
        self, subject: UserRaft, seeds: range, progress: Progress, streams_output: bool, baseline: Baseline | None
    ) -> None:
        self._sweep = Sweep(subject, seeds)
        self._baseline = baseline
        self._progress = progress
        self._streams_output = streams_output
        self._investigated: dict[int, Finding] = {}  # keyed by the example's seed
        self._announced_count = 0
        self._has_chosen_directory = False
        self._stop_code = 0  # the exit code, if the sweep stopped early

    def run(self, workers: int, executor: str, directory: str, *, shrink_effort: int) -> None:
        """Run the seeds and investigate the failures, until that's done or interrupted. Raises BadImplementation."""
        sweep = self._sweep
        self._show_seeds()
        sweep.subject.check()
        self._has_chosen_directory = bool(directory)
        path = findings_directory(directory, sweep.subject.name, sweep.seeds)
        try:
            with interruptible():
                sweep.run(workers, executor, self._on_result)
                self._investigate(Investigation(sweep.subject, path, shrink_effort, self._streams_output), workers)
        except KeyboardInterrupt:
            self._stop_code = INTERRUPTED
        except BrokenExecutor as error:
            message = f"the workers failed: {error}"
            if not sweep.results:
                raise Failure(message, code=WORKERS_FAILED) from None
            self._progress.note(message)
            self._stop_code = WORKERS_FAILED
        self._progress.erase()

    def report(self, *, trace: str, junit: str, as_json: bool) -> int:
        """Write the files, print the result, and return the exit code."""
        sweep = self._sweep
        if not sweep.results:
            return self._stop_code
        found = [self._investigated.get(group.example.seed) or Finding(group) for group in sweep.groups()]
        report = SweepReport(sweep, found, self._baseline)
        findings = report.findings
        report.write_files()
        written_trace = ""
        if findings:
            if trace and findings[0].details:
                written_trace = shutil.copyfile(findings[0].details.trace, trace)
        elif (trace or self._streams_output) and not self._stop_code:
            failure_page.record(report.result, trace, sys.stdout if self._streams_output else None)
            written_trace = trace
        if junit:
            Path(junit).write_text(grader_output.junit(report.result), encoding="utf-8")
        if as_json:
            print(json.dumps(report.document()))
        else:
            findings_output.show(report)
        for finding in findings:
            if self._has_chosen_directory and finding.details:  # The output has named its Markdown file and its page.
                announce_file(REPORT_DATA.label, data_file(finding.details.page))
                announce_file("log", finding.details.log)
                announce_trace(finding.details.trace)
        announce_trace(written_trace)
        announce_file("JUnit results", junit)
        if self._stop_code or findings:
            return self._stop_code or VIOLATED
        return UNDECIDED if report.result.undecided else PASS

    def _investigate(self, investigation: Investigation, workers: int) -> None:
        groups = [group for group in self._sweep.groups() if self._is_new(group.symptom)]
        total = min(len(groups), MAX_FINDINGS)
        action = "shrinking" if investigation.shrinks else "recording"

        def show_progress() -> None:
            done = len(self._investigated)
            if self._streams_output:
                self._progress.erase()
            else:
                self._progress.show_bar(done, total, f"{action} findings, {done}/{total} done", always=True)

        def collect(finding: Finding) -> None:
            self._investigated[finding.group.example.seed] = finding
            show_progress()

        if groups:
            show_progress()
            investigation.run(groups, workers, collect)

    def _on_result(self) -> None:
        """Announce any new symptom, because the full report can be many minutes away."""
        if len(self._sweep.seeds) > 1:
            for symptom, result in [*self._sweep.first_failures.items()][self._announced_count : MAX_FINDINGS]:
                if self._is_new(symptom):
                    self._progress.note(findings_output.announcement(symptom, result))
                self._announced_count += 1
        self._show_seeds()

    def _is_new(self, symptom: Symptom) -> bool:
        return self._baseline is None or not self._baseline.has(symptom)

    def _show_seeds(self) -> None:
        sweep = self._sweep
        done, total = len(sweep.results), len(sweep.seeds)
        counts = f"{sweep.failure_count:,} failed, {counted(sweep.symptom_count, 'finding')}"
        self._progress.show_bar(done, total, f"{done:,}/{total:,} seeds, {counts}")
