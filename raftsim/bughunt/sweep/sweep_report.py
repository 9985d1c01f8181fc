"""Implements `raftsim sweep -report`, which writes an index of failures and a report on each failure's lowest seed."""

import os
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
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
from raftsim.report.sweep_page import index
from raftsim.report.sweep_result import SweepResult
from raftsim.scenario.language.load import parse
from raftsim.scenario.run_options import RunOptions

REPORT_LIMIT: Final = 20  # matches the number of failures that the terminal shows


def endangered_reports(file: str, paths: Iterable[Path], seeds: range) -> Iterator[tuple[Path, FileKind]]:
    """Yield the `paths` that a failure's report could write, each with the kind that it would write."""
    pattern = re.compile(rf"{re.escape(Path(file).stem)}-seed-(0|[1-9][0-9]*)\.(html|json)")
    for path in paths:
        if (match := pattern.fullmatch(path.name)) and int(match[1]) in seeds:
            yield path, REPORT_PAGE if match[2] == "html" else REPORT_DATA


def write_sweep_report(file: str, subject: Swarm | ScenarioSubject, result: SweepResult) -> list[Path]:
    """Write the reports, and return the failures' pages. Raises Failure or OSError.

    `result` is the sweep's result in the format that `-json` prints.
    """
    path = Path(file)
    seeds = [
        failure["first_seed"] for failure in result["failures"][:REPORT_LIMIT] if failure["failed_check"] != EXCEPTION
    ]
    names = {seed: f"{path.stem}-seed-{seed}.html" for seed in seeds}
    if seeds:
        with processes(min(os.cpu_count() or 1, len(seeds))) as pool:
            for seed, run in zip(seeds, pool.map(partial(_run_seed, subject), seeds), strict=True):
                REPORT_PAGE.check(path.with_name(names[seed]))
                write_report(str(path.with_name(names[seed])), [run])
    save_report(file, index(result, names, LABELS), result)
    return [path.with_name(name) for name in names.values()]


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
