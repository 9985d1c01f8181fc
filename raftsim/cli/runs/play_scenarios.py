"""Plays scenarios, one after the other or many at once on all cores, and writes the pages of `-report`."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from raftsim import __version__
from raftsim.cli.arguments.go_style_options import BAD_INPUT, Failure
from raftsim.cli.runs import run_output
from raftsim.cli.runs.scenario_arguments import RunOptions, is_lecture

if TYPE_CHECKING:
    from raftsim.cli.runs.run_story import RunStory
    from raftsim.experiments.swarm.swarm_run import Ending
    from raftsim.experiments.sweep.subjects import Story, Swarm
    from raftsim.scenario.model.observed_state import View
    from raftsim.scenario.model.scenario_model import Scenario
    from raftsim.scenario.runner import Play, Tell
    from raftsim.scenario.steps.run_context import Line, Look
    from raftsim.scenario.steps.run_report import Report
    from raftsim.sim.server_config import Observer
    from raftsim.web.report.report_model import Facts, Run


def play(
    scenario: Scenario, seed: int, options: RunOptions, tell: Callable[[Line], None], look: Look | None = None
) -> Report:
    """Play one run. `tell` gets each line of its output at once."""
    if options.report is None:
        return _play(scenario, seed, options, tell, look)
    return _play_for_report(scenario, seed, options, tell, look)


def _play_for_report(
    scenario: Scenario, seed: int, options: RunOptions, tell: Callable[[Line], None], look: Look | None
) -> Report:
    """Play one run and set `report.page`, for which a simulated run writes a trace."""
    from tempfile import TemporaryDirectory

    lines: list[Line] = []

    def keep(line: Line) -> None:
        lines.append(line)
        tell(line)

    with TemporaryDirectory(prefix="raftsim-") as folder:
        if not (options.live or options.trace):
            options = replace(options, trace=f"{folder}/trace.jsonl.gz")
        report = _play(scenario, seed, options, keep, look)
        report.page = page_of(scenario, report, options, lines)
    return report


def _play(
    scenario: Scenario, seed: int, options: RunOptions, tell: Callable[[Line], None], look: Look | None
) -> Report:
    from raftsim.cli.runs.run_story import RunStory

    story = RunStory()
    report = _observed(scenario, seed, options, tell, look, story)
    report.story = story.tell(report)
    return report


def _observed(
    scenario: Scenario, seed: int, options: RunOptions, tell: Callable[[Line], None], look: Look | None, story: RunStory
) -> Report:
    from raftsim.scenario.runner import play_live, play_traced

    def look_too(now_s: float, line: int, view: View) -> None:
        story.look(now_s, line, view)
        if look is not None:
            look(now_s, line, view)

    if options.live:
        from raftsim.scenario.on_product import settings_on

        settings = f" with {settings_on(scenario)}" if scenario.on else ""
        print(f"==> {scenario.name}: starting {scenario.cluster.nodes} servers{settings}", file=sys.stderr)
        return play_live(scenario, seed, options.slack, tell, look_too, options.until_s)
    play = _player(options.mutant)

    def player(
        scenario: Scenario, seed: int, tell: Tell, observers: Iterable[Observer] = (), *more: Any, **named: Any
    ) -> Report:
        return play(scenario, seed, tell, [*observers, story], *more, **named)

    if options.trace is not None:
        try:
            return play_traced(scenario, seed, tell, options.trace, player, options.mutant, look, options.until_s)
        except OSError as error:
            raise Failure(f"the trace {options.trace} cannot be written: {error.strerror}", code=BAD_INPUT) from None
    return player(scenario, seed, tell, (), look, options.until_s, digested=options.digested)


def play_at_once(scenarios: Sequence[Scenario], options: RunOptions) -> Iterator[tuple[Scenario, Report, list[Line]]]:
    """Play simulated runs in one process for each core. The results come in the order of the scenarios."""
    from raftsim.experiments.sweep.process_pool import processes

    with processes(min(os.cpu_count() or 1, len(scenarios))) as pool:
        texts = [(scenario.text, scenario.file) for scenario in scenarios]
        seeds = [options.draw_seed(scenario) for scenario in scenarios]
        runs = pool.map(_play_text, texts, seeds, [options] * len(scenarios))
        for scenario, (report, lines) in zip(scenarios, runs, strict=True):
            yield scenario, report, lines


def _play_text(source: tuple[str, str], seed: int, options: RunOptions) -> tuple[Report, list[Line]]:
    """Play one run in a worker process, which gets the text because a Scenario cannot be pickled."""
    from raftsim.scenario.language.load import parse

    lines: list[Line] = []
    return play(parse(*source), seed, options, lines.append), lines


def _player(mutant: str) -> Play:
    if mutant:  # the catalogue takes time to load
        from raftsim.experiments.mutants.run_with_mutant import player

        return player(mutant)
    from raftsim.scenario.runner import play_simulated

    return play_simulated


# `raftsim run -report=FILE.html`: writes runs as an HTML page, and their data as JSON.


def write_report(file: str, runs: Sequence[Run]) -> None:
    """Write the page of these runs, and their data beside it. Raises Failure."""
    from raftsim.web.report.report_model import document
    from raftsim.web.report.report_page import page

    save_report(file, page(runs), document(runs))


def save_report(file: str, page: str, data: Mapping[str, Any]) -> None:
    """Write `page` to `file`, and `data` to a .json file of the same name. Raises Failure."""
    path = Path(file)
    try:
        path.write_text(page, encoding="utf-8")
        path.with_suffix(".json").write_text(json.dumps(data, ensure_ascii=True, indent=1) + "\n", encoding="utf-8")
    except OSError as error:
        raise Failure(f"-report: {error.filename} cannot be written: {error.strerror}", code=BAD_INPUT) from None


def page_of(scenario: Scenario, report: Report, options: RunOptions, lines: Sequence[Line]) -> Run:
    """The report of one run. The notes of its clients are preferred to their requests in the trace."""
    from raftsim.machine.variables import decode_command
    from raftsim.web.report.read_trace import read_trace
    from raftsim.web.report.report_model import Run
    from raftsim.web.report.report_page import recording
    from raftsim.web.report.requests import clients

    facts = _facts(scenario, report, options, lines)
    if options.trace is None:
        return Run(facts, clients(report.histories, report.judgement, lines[-1].time_s), None)
    trace, traced = read_trace(options.trace, report.violation, decode_command)
    written = clients(report.histories, report.judgement, trace.end_s)
    recorded = recording(options.trace)
    if recorded is not None and is_lecture(scenario):
        recorded = replace(recorded, lecture=run_output.title(scenario))
    return Run(facts, written or traced, trace, recorded)


def _facts(scenario: Scenario, report: Report, options: RunOptions, lines: Sequence[Line]) -> Facts:
    from raftsim.web.report.report_model import Facts, Told
    from raftsim.web.report.sections import scenario_steps

    output = [(line.step, Told(line.time_s, line.text)) for line in lines]
    if report.reason:
        output.append((report.line, Told(lines[-1].time_s if lines else 0.0, report.reason, wrong=True)))
    return Facts(
        name=scenario.name,
        file=scenario.file,
        about=scenario.about,
        paper=scenario.paper,
        scenario=scenario.text,
        verdict=report.verdict,
        word=run_output.WORDS[report.verdict],
        exit_code=run_output.exit_code([report]),
        reason=report.reason,
        judge=report.judge,
        line=report.line,
        seed=report.seed,
        mutant=options.mutant,
        live=options.live,
        version=__version__,
        digest=report.digest,
        replay=options.replay(report),
        summary=run_output.statistics(report),
        steps=tuple(scenario_steps(scenario.text, [step.line for step in scenario.steps], dict(report.taken), output)),
    )


# `raftsim sweep -report=FILE.html`: writes a page of all failures, and a report of each one's smallest seed.

MOST: Final = 20  # reports; the terminal shows as many failures
ABOUT: Final = "Servers, settings, network, disks, clients and faults: all of it was drawn from the seed."


def write_sweep_report(file: str, subject: Swarm | Story, result: Mapping[str, Any]) -> None:
    """Write the reports. `found` is the result of the sweep as `-json` prints it. Raises Failure."""
    from raftsim.experiments.sweep.process_pool import processes
    from raftsim.experiments.sweep.subjects import EXCEPTION
    from raftsim.web.report.report_page import index

    path = Path(file)
    seeds = [failure["first_seed"] for failure in result["failures"][:MOST] if failure["judge"] != EXCEPTION]
    names = {seed: f"{path.stem}-seed-{seed}.html" for seed in seeds}
    if seeds:
        with processes(min(os.cpu_count() or 1, len(seeds))) as pool:
            for seed, run in zip(seeds, pool.map(partial(_play_seed, subject), seeds), strict=True):
                write_report(str(path.with_name(names[seed])), [run])
    save_report(file, index(result, names), result)


def _play_seed(subject: Swarm | Story, seed: int) -> Run:
    """Play the run of this seed again, in a worker process."""
    from raftsim.experiments.sweep.subjects import Story

    return _story(subject, seed) if isinstance(subject, Story) else _swarm(subject, seed)


def _story(subject: Story, seed: int) -> Run:
    from raftsim.cli.runs.scenario_arguments import RunOptions
    from raftsim.experiments.mutants.mutant import flag
    from raftsim.scenario.language.load import parse

    options = RunOptions(seed, mutant=subject.mutant, report="", flags=flag(subject.mutant))
    run = play(parse(subject.text, subject.file), seed, options, lambda _: None).page
    assert run is not None
    return run


def _swarm(subject: Swarm, seed: int) -> Run:
    from tempfile import TemporaryDirectory

    from raftsim.experiments.mutants.run_with_mutant import package
    from raftsim.experiments.sweep.subjects import machine_in
    from raftsim.machine.variables import decode_command
    from raftsim.web.report.read_trace import read_trace
    from raftsim.web.report.report_model import Run
    from raftsim.web.report.report_page import recording

    with TemporaryDirectory(prefix="raftsim-") as folder:
        path = f"{folder}/trace.jsonl.gz"
        there = package(subject.mutant)
        play_traced = there.module("experiments.swarm.swarm_run").play_traced
        machine = machine_in(there, subject.machine)
        ending, violation = play_traced(seed, subject.storm_s, path, subject.mutant, machine)
        trace, clients = read_trace(path, violation, decode_command)
        return Run(_facts_of_swarm(subject, seed, ending), clients, trace, recording(path))


def _facts_of_swarm(subject: Swarm, seed: int, ending: Ending) -> Facts:
    from raftsim.web.report.report_model import Facts

    verdict = {"pass": "pass", "violated": "violated"}.get(ending.verdict, "unknown")
    return Facts(
        name=subject.name,
        file=f"drawn from seed {seed}",
        about=ABOUT,
        paper="",
        scenario=json.dumps(ending.drawn, indent=2),
        verdict=verdict,
        word=run_output.WORDS[verdict],
        exit_code=run_output.EXIT_CODES[verdict],
        reason=f"{ending.judge}, {ending.text}" if ending.judge else "",
        judge=ending.judge,
        line=0,
        seed=seed,
        mutant=subject.mutant,
        live=False,
        version=__version__,
        digest=ending.digest,
        replay=subject.replay(seed),
        summary=f"{ending.operations:,} requests, {ending.events:,} events, {ending.virtual_s:,.0f} virtual s",
        steps=(),
    )
