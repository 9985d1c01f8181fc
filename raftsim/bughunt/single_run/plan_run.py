"""Runs one plan file with the options of `raftsim run`, or replays its trace."""

from collections.abc import Mapping
from dataclasses import replace
from tempfile import TemporaryDirectory
from time import perf_counter
from typing import Final

from raftsim.agent.import_state_machine import absolute
from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.bughunt.plans.plan_file import PlanFile, parse_plan
from raftsim.bughunt.single_run.fault_counter import FaultCounter
from raftsim.bughunt.single_run.plan_runner import PlanRunner, check_plan
from raftsim.bughunt.swarm.swarm_run import Recording, reason_of
from raftsim.machine.variable_commands import decode_command
from raftsim.report.read_trace import read_trace
from raftsim.report.recording import recording as recorded_trace
from raftsim.report.report_model import Facts, Run
from raftsim.scenario import verdicts
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.steps.run_report import PASS, UNDECIDED, VIOLATED, Checked, Report
from raftsim.trace.comparison import Comparison, Difference
from raftsim.trace.file import BadTrace, Header, TraceReader
from raftsim.trace.sentences import printable

ABOUT: Final = "The swarm generated the servers, settings, network, disks, clients, and faults from a seed."
_DECIDED: Final[Mapping[str, verdicts.Verdict]] = {"pass": PASS, "violated": VIOLATED}


def run_plan_file(saved: PlanFile, options: RunOptions) -> Report:
    """Run a plan with its own seed, unless `options` has one. Raises Failure if the trace can't be written."""
    if options.seed is not None:
        saved = replace(saved, plan=replace(saved.plan, seed=options.seed))
    runner = PlanRunner(options.mutant, saved.machine)
    faults = FaultCounter()
    start = perf_counter()
    with TemporaryDirectory(prefix="raftsim-") as directory:
        path = options.trace or f"{directory}/trace.jsonl.gz"
        if options.trace is None and options.report is None:
            recording = runner.record(saved.plan, [faults.observe])
        else:
            try:
                recording = runner.trace(saved.plan, path, saved.file, saved.text, [faults.observe])
            except OSError as error:
                raise Failure(f"can't write the trace to {path}: {error.strerror}", code=BAD_INPUT) from None
        report = _report(saved, recording, faults)
        report.wall_s = perf_counter() - start
        if options.report is not None:
            trace, clients = read_trace(path, recording.violation, decode_command, tier=saved.plan.tier)
            report.page = Run(_facts(saved, report, options), clients, trace, recorded_trace(path))
    return report


def replay_plan(path: str, machine: str) -> tuple[Header, Report, Difference | None]:
    """Like `record_replay.replay`, for the trace of a plan. It also raises Failure if the plan is invalid."""
    with TraceReader(path) as trace:
        header = trace.header
        saved = parse_plan(header.scenario, header.file)
        saved = replace(saved, plan=replace(saved.plan, seed=header.seed))
        if saved.machine and absolute(machine) != absolute(saved.machine):
            raise BadTrace(
                f"{path}:1: error: this run used a custom state machine. Pass -machine={printable(saved.machine)} to "
                "allow its code to run"
            )
        check_plan(saved)
        faults = FaultCounter()
        comparison = Comparison(trace)
        recording = PlanRunner(header.mutant, saved.machine).record(saved.plan, [comparison, faults.observe])
        comparison.finish()
    return header, _report(saved, recording, faults), comparison.difference


def _report(saved: PlanFile, recording: Recording, faults: FaultCounter) -> Report:
    result = recording.result
    return Report(
        saved.name,
        saved.file,
        saved.plan.seed,
        verdict=_DECIDED.get(result.verdict, UNDECIDED),
        problem=reason_of(result),
        failed_check=result.failed_check,
        faults=list(faults.counts.items()),
        checked=Checked(invariants=len(recording.first_checked), **recording.checked),
        digest=result.digest,
        events=result.events,
        virtual_s=result.virtual_s,
        logs=recording.logs,
        summary=f"{result.operations:,} requests, {result.events:,} events, {result.virtual_s:,.1f} s of virtual time",
    )


def _facts(saved: PlanFile, report: Report, options: RunOptions) -> Facts:
    return Facts(
        name=saved.name,
        file=saved.file,
        about=ABOUT,
        scenario=saved.text,
        verdict=report.verdict,
        word=verdicts.LABELS[report.verdict],
        exit_code=verdicts.EXIT_CODES[report.verdict],
        reason=report.reason,
        failed_check=report.failed_check,
        seed=report.seed,
        mutant=options.mutant,
        tier=saved.plan.tier,
        digest=report.digest,
        replay=options.replay(report),
        summary=report.summary,
    )
