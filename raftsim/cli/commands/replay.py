"""`raftsim replay`: reruns a trace and compares the events."""

import click

from raftsim import __version__
from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.input.error_list import abridged
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.run_with_mutant import mutant_runner
from raftsim.bughunt.single_run.plan_run import replay_plan
from raftsim.cli.arguments.file_arguments import bad_traces
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.printing.results import result_line
from raftsim.cli.printing.terminal import show
from raftsim.cli.printing.trace_difference import show_hidden_field
from raftsim.scenario import record_replay
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.swarm_plans import is_swarm_plan
from raftsim.trace.file import TraceReader
from raftsim.trace.sentences import event_line, printable
from raftsim.trace.server_names import Names

SAME, DIFFERENT = 0, 1


@command("replay", ("Rerun a trace", "raftsim replay crash.jsonl.gz"), usage_code=BAD_INPUT)
@click.argument("file")
@option("machine", value="NAME", default="", help="Allow importing this state machine if the trace requires it.")
def replay(*, file: str, machine: str) -> int:
    """Rerun a trace and check that the events match.

    A trace includes its scenario and seed. raftsim compares each event in the new run with the recorded one and prints
    the first difference. The same version of raftsim always produces the same run.

    The exit code is 0 if the runs match, 1 if they differ, and 2 if the trace is incomplete or corrupt.
    """
    try:
        with bad_traces():
            with TraceReader(file) as trace:
                mutant, origin = trace.header.mutant, _origin(trace.header.version)
                is_plan = is_swarm_plan(trace.header.scenario)
            if mutant and mutant not in CATALOGUE:
                problem = f"{file}: this version of raftsim has no mutant named {printable(mutant)!r}"
                raise Failure(problem, origin, code=BAD_INPUT)
            if is_plan:
                _, report, difference = replay_plan(file, machine)
            else:
                _, report, difference = record_replay.replay(file, mutant_runner(mutant), machine)
            names = Names.of(file)
    except BadScenario as error:
        raise Failure("\n".join(abridged(error.lines())), code=BAD_INPUT) from None
    with_mutant = f", mutant {mutant}" if mutant else ""
    title = f"{report.name} (seed {report.seed}{with_mutant})"
    if difference is None:
        print(result_line("SAME", f"{title}: {report.verdict}, digest {report.digest}", margin=8))
        return SAME
    print(result_line("DIFFERS", f"{title}, starting at this event:", margin=8))
    for label, record in (("recorded", difference.left), ("replayed", difference.right)):
        show(f"{label:9}{'(end of run)' if record is None else event_line(record, names)}", hanging=" " * 28)
    show_hidden_field(difference, names, "replayed")
    show(origin)
    return DIFFERENT


def _origin(version: str) -> str:
    recorded = f"The trace was recorded by raftsim {printable(version)}."
    if version == __version__:
        return recorded
    return f"{recorded} Another version may give a different run, so replay it with that version."
