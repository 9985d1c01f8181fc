"""Records a simulated run in a trace file, and replays a trace to compare the events."""

from __future__ import annotations

from math import inf
from typing import Final

from raftsim import __version__
from raftsim.agent.import_state_machine import NamedMachine, absolute
from raftsim.scenario.language.load import PROGRAM, drawn, parse
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.runner import Play, Tell, play_simulated
from raftsim.scenario.steps.run_context import Look
from raftsim.scenario.steps.run_report import Report
from raftsim.sim.server_identities import Members
from raftsim.trace.comparison import Comparison, Difference
from raftsim.trace.file import BadTrace, Header, TraceReader, TraceWriter
from raftsim.trace.sentences import printable

EXEC: Final = "-exec="  # before the command line of a program that `raftsim test` judged


def play_traced(
    scenario: Scenario,
    seed: int,
    tell: Tell,
    path: str,
    play: Play = play_simulated,
    mutant: str = "",
    look: Look | None = None,
    until_s: float = inf,
) -> Report:
    """Play the scenario and write every event to the file `path`. Raises OSError if that fails.

    `play`: a function that plays it with the planted bug `mutant`. The trace does not record `until_s`, so `replay`
    continues to the end.
    """
    with TraceWriter(path, header_of(scenario, seed, mutant)) as trace:
        report = play(scenario, seed, tell, [trace], look, until_s, digested=False)
        report.digest = trace.digest.hexdigest()
        trace.end(report.verdict, report.reason, report.judged)
    return report


def replay(path: str, play: Play = play_simulated, machine: str = "") -> tuple[Header, Report, Difference | None]:
    """Run the scenario of a trace again with the same seed, and return the first event that differs.

    `machine`: the name of the own state machine that the trace may import; its code is executed.
    Raises BadTrace, and BadScenario if this version cannot read the scenario.
    """
    with TraceReader(path) as trace:
        header = trace.header
        comparison = Comparison(trace)
        if header.file.endswith(PROGRAM) or header.file.startswith(EXEC):
            # a trace may come from an untrusted source, and a program would be executed
            raise BadTrace(f"{path}:1: error: this run was that of a program; run {header.file} again instead")
        scenario = parse(header.scenario, header.file)
        if isinstance(scenario.machine, NamedMachine) and absolute(machine) != absolute(scenario.machine.name):
            own = printable(scenario.machine.name)
            raise BadTrace(f"{path}:1: error: this run had an own state machine; -machine={own} allows its code to run")
        if header_of(scenario, header.seed, header.mutant).servers != header.servers:
            raise BadTrace(f"{path}:1: error: these are not the servers of its scenario")
        report = play(scenario, header.seed, lambda _: None, [comparison])
        comparison.finish()
    return header, report, comparison.difference


def header_of(scenario: Scenario, seed: int, mutant: str = "") -> Header:
    """The header for the trace of this run."""
    members = Members(seed, scenario.cluster.raft_protocol, identities=scenario.cluster.identities)
    servers = {name: members.add(name).id for name in scenario.cluster.names}
    settings = drawn(scenario, seed).cluster.settings
    lease_s = settings.lease_s if settings.lease_reads else 0.0
    return Header(scenario.file, scenario.text, seed, servers, __version__, mutant, lease_s)
