"""`raftsim explain`: describes the incidents in real server logs, or the events in a trace."""

from collections.abc import Iterator, Sequence

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.cli.arguments.file_arguments import bad_traces
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.log_files import are_logs
from raftsim.cli.arguments.output_files import OutputFiles, announce_file, write_new
from raftsim.cli.arguments.output_options import document_options
from raftsim.cli.log_analysis import explain_logs
from raftsim.cli.printing.log_layout import TerminalLayout
from raftsim.cli.printing.output_format import OutputFormat
from raftsim.cli.printing.results import label_style, trace_event
from raftsim.cli.printing.terminal import styled, wrapped
from raftsim.ops.logs import timeline_page
from raftsim.ops.logs.diagnosis import incident_scenario, json_output, text_output
from raftsim.scenario.verdicts import LABELS
from raftsim.trace.cause_chain import Chain, read_records
from raftsim.trace.file import TraceReader
from raftsim.trace.highlights import highlights
from raftsim.trace.sentences import event_line, printable, root_cause_text
from raftsim.trace.server_names import Names


@command(
    "explain",
    ("Find out why a Nomad cluster lost its leader", "raftsim explain nomad-a.log nomad-b.log"),
    ("Analyze this host's journal", "journalctl -u consul | raftsim explain -"),
    ("List the key events in a run", "raftsim explain crash.jsonl.gz"),
    ("Find out what caused event 412", "raftsim explain crash.jsonl.gz 412"),
    usage_code=BAD_INPUT,
)
@click.argument("files", metavar="LOG... | TRACE [EVENT]", nargs=-1, required=True, type=click.Path(allow_dash=True))
@option("anonymize", help="Replace names, addresses, IDs, and paths so that you can share the output.")
@option(
    "product",
    value="NAME",
    help="The product that wrote the logs, if they don't identify it: nomad, consul, vault, openbao, etcd, k3s, rke2, "
    "or kubeadm.",
)
@option("scenario", value="FILE", help="Save the first incident in the logs as a scenario for 'raftsim run'.")
@option("report", value="FILE", help="Save the incidents as an HTML report, with the same view as 'raftsim ui'.")
@document_options("Output the incidents as JSON.")
def explain(
    *,
    files: tuple[str, ...],
    anonymize: bool,
    product: str | None,
    scenario: str | None,
    report: str | None,
    form: OutputFormat | None,
) -> None:
    """Analyze server logs or a trace.

    Each LOG is a Nomad, Consul, Vault, OpenBao, or etcd server log in text or JSON format. Logs from journald, Docker,
    and Kubernetes also work, as do directories, archives, and CSV or JSON exports. Use "-" to read standard input.

    raftsim labels each conclusion as a proven cause, a likely cause, or only a symptom, and follows it with what to do
    and the log lines that support it. Only a proven cause gets advice that removes a server or discards data. A digest
    of the remaining warnings and errors comes last. Tokens, passwords, and keys are replaced with REDACTED. Nothing is
    sent over the network.

    For a TRACE, raftsim lists the key events: leader changes, commits, configuration changes, faults, unsuccessful
    requests, and the verdict. Each line starts with the event's time and number. If you pass an EVENT number, raftsim
    prints that event and its chain of causes, back to a timer, a client, or a scenario step.

    The exit code is 2 if a file isn't a log, a trace is incomplete or corrupt, or the event doesn't exist. It's 1 if
    you pass -scenario and there's no scenario for the cause.
    """
    if are_logs(files):
        _explain_logs(files, anonymize=anonymize, product=product, scenario=scenario, report=report, form=form)
        return

    context = click.get_current_context()
    file, *rest = files
    with bad_traces():
        if rest[1:] or anonymize or product or scenario or report or form or not all(map(str.isdecimal, rest)):
            with TraceReader(file):  # Open the file first, so that a missing log isn't described as a trace.
                context.fail(f"{file} is a trace, so you can only pass one event number and no options")
        event = click.IntRange(min=1).convert(click.INT(rest[0]), None, context) if rest else None
        for line in _key_events(file) if event is None else _causes(file, event):
            print(line)


def _explain_logs(
    files: Sequence[str],
    *,
    anonymize: bool,
    product: str | None,
    scenario: str | None,
    report: str | None,
    form: OutputFormat | None,
) -> None:
    outputs = OutputFiles()
    outputs.add_new("scenario", scenario)
    outputs.add_new("report", report)
    logs, conclusions = explain_logs(files, anonymous=anonymize, product=(product or "").lower())
    if report:
        write_new(report, timeline_page.page(logs, conclusions))
    scenario_text = incident_scenario.scenario(conclusions[0]) if scenario and conclusions else ""
    if scenario and scenario_text:
        write_new(scenario, scenario_text)
    if form:
        form.show(json_output.document(logs, conclusions))
    else:
        print(text_output.text(logs, conclusions, TerminalLayout()))
    announce_file("report", report)
    announce_file("scenario", scenario)
    if scenario and not conclusions:
        raise Failure("-scenario: the logs contain no incidents")
    if scenario and not scenario_text:
        raise Failure(f"-scenario: no scenario is available for the cause {conclusions[0].cause.id}")


def _key_events(file: str) -> Iterator[str]:
    with TraceReader(file) as trace:
        names = Names(trace.header.servers)
        # Read the whole trace first: a configuration can mention a new server before that server sends its first
        # message.
        records = list(highlights(names.learning(trace)))
        yield f"{printable(trace.header.file)} (seed {trace.header.seed})"
        for record in records:
            yield trace_event(event_line(record, names))
        reason = f": {trace.ending.reason}" if trace.ending.reason else ""
        label = next((label for verdict, label in LABELS.items() if verdict == trace.ending.verdict), "")
        verdict = styled(printable(trace.ending.verdict), label_style(label))
        yield wrapped(f"{trace.ending.events:,} events; {verdict}{printable(reason)}")


def _causes(file: str, event: int) -> Iterator[str]:
    chain = Chain()
    with TraceReader(file) as trace:
        names = Names(trace.header.servers)
        for record in trace:
            names.learn(record)
            chain.note(record)
    if event > len(chain):
        raise Failure(f"event {event} not found: {file} has only {len(chain)} events", code=BAD_INPUT)
    event_numbers = chain.back_from(event)
    records = read_records(file, set(event_numbers))
    for number in event_numbers:
        yield trace_event(event_line(records[number], names))
    yield wrapped(f"{'':17} {root_cause_text(records[event_numbers[-1]])}")
