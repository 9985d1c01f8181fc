"""Implements `raftsim sweep -report`, which writes an index of failures and a report on each failure's lowest seed."""

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import zip_longest
from pathlib import Path
from typing import Final

from raftsim.base.derived_files import FileKind
from raftsim.base.report_kinds import REPORT_DATA, REPORT_PAGE
from raftsim.base.worker_pool import processes
from raftsim.bughunt.plans.plan_file import PlanFile, plan_text
from raftsim.bughunt.single_run.plan_run import run_plan_file
from raftsim.bughunt.single_run.scenario_report import run_with_report
from raftsim.bughunt.sweep.subjects import EXCEPTION, ScenarioSubject, Swarm
from raftsim.bughunt.sweep.sweep_output import LABELS
from raftsim.report.report_files import save_report, write_report
from raftsim.report.report_model import Run
from raftsim.report.sweep_page import comparison_index, index
from raftsim.report.sweep_result import ComparisonResult, SweepResult
from raftsim.scenario.language.load import parse
from raftsim.scenario.run_options import RunOptions

REPORT_LIMIT: Final = 20  # matches the number of failures that the terminal shows


def endangered_reports(file: str, paths: Iterable[Path], seeds: range, designs: int) -> Iterator[tuple[Path, FileKind]]:
    """Yield the `paths` that a failure's report could write, each with the kind that it would write."""
    prefixes = "|".join(map(re.escape, _prefixes(file, designs)))
    pattern = re.compile(rf"(?:{prefixes})-seed-(0|[1-9][0-9]*)\.(html|json)")
    for path in paths:
        if (match := pattern.fullmatch(path.name)) and int(match[1]) in seeds:
            yield path, REPORT_PAGE if match[2] == "html" else REPORT_DATA


def write_sweep_report(file: str, subject: Swarm | ScenarioSubject, result: SweepResult) -> list[Path]:
    """Write the reports, and return the failures' pages. Raises Failure or OSError.

    `result` is the sweep's result in the format that `-json` prints.
    """
    names = _write_failures(file, [subject], [result])
    save_report(file, index(result, names[0], LABELS), result)
    return _paths(file, names)


def write_comparison_report(file: str, subjects: Sequence[ScenarioSubject], result: ComparisonResult) -> list[Path]:
    """Like `write_sweep_report`, for a sweep that compared the values in `-set`."""
    names = _write_failures(file, subjects, result["designs"])
    save_report(file, comparison_index(result, names), result)
    return _paths(file, names)


def _prefixes(file: str, designs: int) -> list[str]:
    stem = Path(file).stem
    return [stem] if designs == 1 else [f"{stem}-design-{row}" for row in range(1, designs + 1)]


def _paths(file: str, names: Sequence[Mapping[int, str]]) -> list[Path]:
    return [Path(file).with_name(name) for by_seed in names for name in by_seed.values()]


def _write_failures(
    file: str, subjects: Sequence[Swarm | ScenarioSubject], results: Sequence[SweepResult]
) -> list[dict[int, str]]:
    """Write the failures' reports, and return each design's file names by seed."""
    failures = (
        [(design, each["first_seed"]) for each in result["failures"] if each["failed_check"] != EXCEPTION]
        for design, result in enumerate(results)
    )
    # The designs take turns, so that one with many failures doesn't use up the limit.
    runs = [run for turn in zip_longest(*failures) for run in turn if run is not None][:REPORT_LIMIT]
    prefixes = _prefixes(file, len(subjects))
    names: list[dict[int, str]] = [{} for _ in subjects]
    if not runs:
        return names
    with processes(min(os.cpu_count() or 1, len(runs))) as pool:
        pages = pool.map(_run_seed, [subjects[design] for design, _ in runs], [seed for _, seed in runs])
        for (design, seed), page in zip(runs, pages, strict=True):
            path = Path(file).with_name(f"{prefixes[design]}-seed-{seed}.html")
            REPORT_PAGE.check(path)
            write_report(str(path), [page])
            names[design][seed] = path.name
    return names


def _run_seed(subject: Swarm | ScenarioSubject, seed: int) -> Run:
    """Rerun this seed in a worker process."""
    return _scenario_report(subject, seed) if isinstance(subject, ScenarioSubject) else _swarm_report(subject, seed)


def _scenario_report(subject: ScenarioSubject, seed: int) -> Run:
    options = RunOptions(seed, mutant=subject.mutant, report="", flags=subject.flags)
    run = run_with_report(parse(subject.text, subject.file), seed, options, lambda _: None).page
    assert isinstance(run, Run)
    return run


def _swarm_report(subject: Swarm, seed: int) -> Run:
    plan = subject.plan(seed)
    file = f"{subject.name}.yaml"
    saved = subject.saved or PlanFile(file, plan_text(plan, file, subject.machine), plan, subject.machine)
    run = run_plan_file(saved, RunOptions(seed, mutant=subject.mutant, report="")).page
    assert isinstance(run, Run)
    source = saved.file if subject.saved else f"generated from seed {seed}"
    return replace(run, facts=replace(run.facts, file=source, replay=subject.replay(seed)))
