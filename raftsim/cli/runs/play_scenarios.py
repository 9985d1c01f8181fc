"""Plays scenarios, one after the other or many at once on all cores, and writes the pages of `-report`.

This module imports the simulator, so commands import it after `use_compiled_form`.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, Final

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.cli.printing import run_output
from raftsim.cli.runs.scenario_arguments import RunOptions, is_lecture
from raftsim.machine.variable_commands import decode_command
from raftsim.report.client_results import calls_of, clients
from raftsim.report.client_waits import standstill
from raftsim.report.read_faults import Faults
from raftsim.report.read_roles import LEADER, Roles
from raftsim.report.read_trace import read_trace
from raftsim.report.report_model import Election, Facts, Run, Span, Told, Trace, Traffic, document
from raftsim.report.scenario_steps import scenario_steps
from raftsim.report.story import summary
from raftsim.scenario.language.load import parse
from raftsim.scenario.model.observed_state import View
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import Status
from raftsim.scenario.record_replay import play_traced
from raftsim.scenario.runner import Play, Tell, play_live, play_simulated
from raftsim.scenario.steps.run_context import Line, Look
from raftsim.scenario.steps.run_report import Report
from raftsim.sim.server_config import Observer
from raftsim.trace import events
from raftsim.trace.event_json import plain
from raftsim.trace.events import Event
from raftsim.trace.file import Record
from raftsim.trace.server_names import Names

if TYPE_CHECKING:
    from raftsim.bughunt.swarm.swarm_run import Ending
    from raftsim.bughunt.sweep.subjects import Story, Swarm


def play(
    scenario: Scenario, seed: int, options: RunOptions, tell: Callable[[Line], None], look: Look | None = None
) -> Report:
    """Play one run. `tell` gets each line of its output at once.

    With `options.report` it sets `report.page`, for which a simulated run writes a trace.
    """
    if options.report is None:
        return _play(scenario, seed, options, tell, look)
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
    story = RunStory()
    report = _observed(scenario, seed, options, tell, look, story)
    report.story = story.tell(report)
    return report


def _observed(
    scenario: Scenario, seed: int, options: RunOptions, tell: Callable[[Line], None], look: Look | None, story: RunStory
) -> Report:
    def look_too(now_s: float, line: int, view: View) -> None:
        story.look(now_s, line, view)
        if look is not None:
            look(now_s, line, view)

    if options.live:
        from raftsim.scenario.live.on_product import settings_on

        settings = f" with {settings_on(scenario)}" if scenario.on else ""
        print(f"==> {scenario.name}: starting {scenario.cluster.nodes} servers{settings}", file=sys.stderr)
        return play_live(scenario, seed, options.slack, tell, look_too, options.until_s)
    play: Play = play_simulated
    if options.mutant:  # the catalogue takes time to load
        from raftsim.bughunt.mutants import run_with_mutant

        play = run_with_mutant.player(options.mutant)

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
    from raftsim.bughunt.sweep.process_pool import processes

    with processes(min(os.cpu_count() or 1, len(scenarios))) as pool:
        texts = [(scenario.text, scenario.file) for scenario in scenarios]
        seeds = [options.draw_seed(scenario) for scenario in scenarios]
        runs = pool.map(_play_text, texts, seeds, [options] * len(scenarios))
        for scenario, (report, lines) in zip(scenarios, runs, strict=True):
            yield scenario, report, lines


def _play_text(source: tuple[str, str], seed: int, options: RunOptions) -> tuple[Report, list[Line]]:
    """Play one run in a worker process, which gets the text because a Scenario cannot be pickled."""
    lines: list[Line] = []
    return play(parse(*source), seed, options, lines.append), lines


# Sums up a run in one sentence for the terminal, as the report does: how long there was no leader, and no write.

_SILENCE_S: Final = 2.0  # of a follower on a busy machine
_NOTED: Final = frozenset(
    {
        *(events.ROLE, events.START, events.CRASH, events.HALT, events.ERROR),
        *(events.PAUSE, events.RESUME, events.WIPE, events.FAULT),
    }
)


def _has_majority(leader: Status | None) -> bool:
    """Whether a majority of the voters has answered this leader lately. Without it, the leader commits nothing."""
    if leader is None:
        return False
    voters = {server["id"] for server in leader["configuration"]["servers"] if server["voter"]}
    heard = {one["id"] for one in leader["followers"] if (one["last_contact_s"] or 0.0) < _SILENCE_S} | {leader["id"]}
    return 2 * len(voters & heard) > len(voters)


class RunStory:
    """Observes one run: a simulated one by its events, one of real servers by their statuses."""

    def __init__(self) -> None:
        self._roles = Roles()
        self._faults = Faults()
        self._servers: dict[str, None] = {}
        self._now = 0.0
        self._leading: dict[str, float] = {}  # real servers: since when each leader has led
        self._led: list[Span] = []

    def __call__(self, event: Event) -> None:
        self._now = event.time
        if event.kind in _NOTED:
            self._servers.setdefault(event.node)
            # Of a start only the term matters, and the log can be long.
            subject: Any = event.subject
            fields = {"hard": {"term": subject.hard.term}} if event.kind == events.START else plain(subject)
            record = Record(event.time, 0, event.node, event.kind, None, fields)
            self._roles.note(record)
            self._faults.note(record)

    def look(self, now_s: float, _line: int, view: View) -> None:
        """Note which real servers lead."""
        self._now = now_s
        leaders = [name for name in view.leaders() if _has_majority(view.statuses[name])]
        for name in leaders:
            self._leading.setdefault(name, now_s)
        for name in self._leading.keys() - leaders:
            self._led.append(Span(name, LEADER, "", self._leading.pop(name), now_s))

    def tell(self, report: Report) -> str:
        """The sentence, once the run has ended."""
        self._roles.finish()
        self._faults.finish()
        led = [*self._led, *(Span(name, LEADER, "", since, None) for name, since in self._leading.items())]
        elections = self._roles.elections(Names({})) or tuple(
            Election(span.from_s, 0, span.server, span.from_s, (), ()) for span in led
        )
        trace = Trace(
            servers=tuple(filter(None, self._servers)),
            end_s=self._now,
            events=0,
            roles=(*self._roles.spans, *led),
            faults=tuple(self._faults.spans),
            elections=elections,
            traffic=Traffic({}, {}, 0, 0, 0),
        )
        text = summary(trace, standstill(calls_of(report.histories), self._now))
        return text.replace("\N{NO-BREAK SPACE}", " ")


# `raftsim run -report=FILE.html`: writes runs as an HTML page, and their data as JSON.


def write_report(file: str, runs: Sequence[Run]) -> None:
    """Write the page of these runs, and their data beside it. Raises Failure."""
    from raftsim.report.report_page import page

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
    from raftsim.report.recording import recording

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
    from raftsim.bughunt.sweep.process_pool import processes
    from raftsim.bughunt.sweep.subjects import EXCEPTION
    from raftsim.report.sweep_page import index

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
    from raftsim.bughunt.sweep.subjects import Story

    return _story(subject, seed) if isinstance(subject, Story) else _swarm(subject, seed)


def _story(subject: Story, seed: int) -> Run:
    from raftsim.bughunt.mutants.mutant import flag

    options = RunOptions(seed, mutant=subject.mutant, report="", flags=flag(subject.mutant))
    run = play(parse(subject.text, subject.file), seed, options, lambda _: None).page
    assert run is not None
    return run


def _swarm(subject: Swarm, seed: int) -> Run:
    from raftsim.bughunt.mutants.run_with_mutant import package
    from raftsim.bughunt.sweep.subjects import machine_in
    from raftsim.report.recording import recording

    with TemporaryDirectory(prefix="raftsim-") as folder:
        path = f"{folder}/trace.jsonl.gz"
        there = package(subject.mutant)
        play_traced = there.module("bughunt.swarm.swarm_run").play_traced
        machine = machine_in(there, subject.machine)
        ending, violation = play_traced(seed, subject.storm_s, path, subject.mutant, machine)
        trace, clients = read_trace(path, violation, decode_command)
        return Run(_facts_of_swarm(subject, seed, ending), clients, trace, recording(path))


def _facts_of_swarm(subject: Swarm, seed: int, ending: Ending) -> Facts:
    verdict = {"pass": "pass", "violated": "violated"}.get(ending.verdict, "unknown")
    return Facts(
        name=subject.name,
        file=f"drawn from seed {seed}",
        about=ABOUT,
        scenario=json.dumps(ending.drawn, indent=2),
        verdict=verdict,
        word=run_output.WORDS[verdict],
        exit_code=run_output.EXIT_CODES[verdict],
        reason=f"{ending.judge}, {ending.text}" if ending.judge else "",
        judge=ending.judge,
        seed=seed,
        mutant=subject.mutant,
        digest=ending.digest,
        replay=subject.replay(seed),
        summary=f"{ending.operations:,} requests, {ending.events:,} events, {ending.virtual_s:,.0f} virtual s",
    )
