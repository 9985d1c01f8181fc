"""Record a simulated run to a trace file, and replay a trace to compare the events."""

from math import inf
from typing import Final

from raftsim import __version__
from raftsim.agent.import_state_machine import NamedMachine, absolute
from raftsim.scenario.language.load import PROGRAM, parse, resolve_vary
from raftsim.scenario.language.saved_format import as_run_by
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.old_protocols import protocol_problem
from raftsim.scenario.runner import ScenarioRunner, run_simulated
from raftsim.scenario.steps.run_context import OnOutput, OnState
from raftsim.scenario.steps.run_report import Report
from raftsim.scenario.tiers import initial_ids
from raftsim.trace.comparison import Comparison, Difference
from raftsim.trace.file import BadTrace, Header, TraceReader, TraceWriter
from raftsim.trace.sentences import printable

EXEC: Final = "-exec="  # prefix for the command line of a program tested by `raftsim test`
LAB: Final = "-lab="  # prefix for the directory of an MIT lab solution
LIBRARY: Final = "-library="  # prefix for a library's name and version, or the directory of a fork


def run_traced(
    scenario: Scenario,
    seed: int,
    on_output: OnOutput,
    path: str,
    runner: ScenarioRunner = run_simulated,
    mutant: str = "",
    on_state: OnState | None = None,
    until_s: float = inf,
) -> Report:
    """Run the scenario and write every event to the file at `path`. Raises OSError if writing fails.

    `runner` is the function that runs the scenario, with `mutant` injected if one is given. The trace doesn't record
    `until_s`, so `replay` always runs to the end.
    """
    with TraceWriter(path, header_of(scenario, seed, mutant)) as trace:
        report = runner(scenario, seed, on_output, [trace], on_state, until_s, digested=False)
        report.digest = trace.digest.hexdigest()
        trace.end(report.verdict, report.reason, report.first_checked)
    return report


def replay(
    path: str, runner: ScenarioRunner = run_simulated, machine: str = ""
) -> tuple[Header, Report, Difference | None]:
    """Rerun a trace's scenario with the same seed, and return the header, the report, and the first difference.

    `machine` is the custom state machine that the trace is allowed to import, which executes its code. Raises BadTrace
    if the trace can't be replayed, or BadScenario if this version can't parse its scenario.
    """
    with TraceReader(path) as trace:
        header = trace.header
        comparison = Comparison(trace)
        if header.file.endswith(PROGRAM) or header.file.startswith((EXEC, LAB, LIBRARY)):
            # The trace may come from an untrusted source, and replaying it would execute code.
            raise BadTrace(
                f"{path}:1: error: can't replay a trace recorded from a program. Run {header.file} again instead"
            )
        scenario = parse(as_run_by(header.version, header.scenario), header.file)
        if problem := protocol_problem(resolve_vary(scenario, header.seed)):
            raise BadTrace(f"{path}:1: error: {problem}")
        if scenario.previous_machine is not None:  # `machine` only allows one of the two classes to run.
            raise BadTrace(
                f"{path}:1: error: can't replay a trace that has previous_machine. Run its scenario again instead"
            )
        if isinstance(scenario.machine, NamedMachine) and absolute(machine) != absolute(scenario.machine.name):
            machine_name = printable(scenario.machine.name)
            raise BadTrace(
                f"{path}:1: error: this run used a custom state machine. Pass -machine={machine_name} to allow its "
                "code to run"
            )
        if header_of(scenario, header.seed, header.mutant).servers != header.servers:
            raise BadTrace(f"{path}:1: error: the servers in the trace don't match its scenario")
        report = runner(scenario, header.seed, lambda _: None, [comparison])
        comparison.finish()
    return header, report, comparison.difference


def header_of(scenario: Scenario, seed: int, mutant: str = "") -> Header:
    """Build the trace header for a run."""
    cluster = resolve_vary(scenario, seed).cluster
    settings = cluster.settings
    return Header(
        file=scenario.file,
        scenario=scenario.text,
        seed=seed,
        servers=initial_ids(scenario, seed),
        version=__version__,
        mutant=mutant,
        lease_s=settings.lease_s if settings.lease_reads else 0.0,
        uncommitted_bytes=settings.max_uncommitted_bytes,
        command_bytes=cluster.node_settings.max_command_bytes,
        pending_requests=cluster.node_settings.max_pending_requests,
    )
