"""Runs a scenario and collects the data for its report from its result, output, and trace."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from tempfile import TemporaryDirectory

from raftsim.bughunt.mutants.run_with_mutant import mutant_runner
from raftsim.machine.variable_commands import decode_command
from raftsim.report.client_results import clients, with_write_stall
from raftsim.report.read_trace import read_trace
from raftsim.report.recording import recording
from raftsim.report.report_model import Facts, OutputLine, Run
from raftsim.report.scenario_steps import scenario_steps
from raftsim.scenario import titles, verdicts
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.run_options import RunOptions, is_lecture
from raftsim.scenario.run_statistics import statistics
from raftsim.scenario.single_run import run_scenario
from raftsim.scenario.steps.run_context import Line, OnState
from raftsim.scenario.steps.run_report import Report


def run_with_report(
    scenario: Scenario, seed: int, options: RunOptions, emit: Callable[[Line], None], on_state: OnState | None = None
) -> Report:
    """Call `run_scenario`, and fill in `report.page`. For a simulated run, the page is built from a trace."""
    lines: list[Line] = []

    def record_line(line: Line) -> None:
        lines.append(line)
        emit(line)

    with TemporaryDirectory(prefix="raftsim-") as directory:
        if not (options.live or options.trace):
            options = replace(options, trace=f"{directory}/trace.jsonl.gz")
        report = run_scenario(scenario, seed, options, record_line, on_state, mutant_runner(options.mutant))
        report.page = _build_report(scenario, report, options, lines)
    return report


def _build_report(scenario: Scenario, report: Report, options: RunOptions, lines: Sequence[Line]) -> Run:
    """Build the report for one run. The clients' own histories take precedence over the requests in the trace."""
    facts = _facts(scenario, report, options, lines)
    if options.trace is None:
        live_clients = clients(report.histories, report.history_result, lines[-1].time_s)
        return Run(facts, with_write_stall(live_clients, report.figures), None, live_figures=report.figures)
    trace, traced_clients = read_trace(
        options.trace,
        report.violation,
        decode_command,
        report.virtual_s or 0.0,
        tier=scenario.tier,
        figures=report.figures,
    )
    recorded_clients = with_write_stall(clients(report.histories, report.history_result, trace.end_s), report.figures)
    # The player counts the trace's events, and the simulator records several of those for each of its own.
    facts = replace(facts, summary=statistics(replace(report, events=trace.events)))
    recorded = recording(options.trace)
    if recorded is not None and is_lecture(scenario):
        recorded = replace(recorded, lecture=titles.title(scenario))
    return Run(facts, recorded_clients or traced_clients, trace, recorded)


def _facts(scenario: Scenario, report: Report, options: RunOptions, lines: Sequence[Line]) -> Facts:
    output = [(line.step, OutputLine(line.time_s, line.text, verb=line.verb, role=line.role)) for line in lines]
    if report.reason:
        output.append((report.line, OutputLine(report.ended_s, report.reason, wrong=True)))
    return Facts(
        name=scenario.name,
        file=scenario.file,
        about=scenario.about,
        paper=scenario.paper,
        scenario=scenario.text,
        verdict=report.verdict,
        word=verdicts.LABELS[report.verdict],
        exit_code=verdicts.EXIT_CODES[report.verdict],
        reason=report.reason,
        failed_check=report.failed_check,
        line=report.line,
        seed=report.seed,
        mutant=options.mutant,
        live=options.live,
        tier=scenario.tier,
        digest=report.digest,
        replay=options.replay(report),
        summary=statistics(report),
        steps=tuple(
            scenario_steps(scenario.text, [step.line for step in scenario.steps], dict(report.step_starts), output)
        ),
    )
