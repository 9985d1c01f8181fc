"""`raftsim diff`: finds the first difference between two traces."""

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments.file_arguments import bad_traces
from raftsim.cli.arguments.go_style_options import command
from raftsim.cli.printing.results import result_line, trace_event
from raftsim.cli.printing.terminal import Style, show, styled
from raftsim.cli.printing.trace_difference import show_hidden_field
from raftsim.trace.cause_chain import Chain, read_records
from raftsim.trace.comparison import first_difference
from raftsim.trace.file import TraceReader
from raftsim.trace.record import Record
from raftsim.trace.sentences import event_line
from raftsim.trace.server_names import Names

SAME, DIFFERENT = 0, 1
CONTEXT_EVENTS = 3  # number of events to show before the first difference
MAX_CAUSES = 12  # number of causes to show, starting with the most direct


@command("diff", ("Compare two runs", "raftsim diff monday.jsonl.gz tuesday.jsonl.gz"), usage_code=BAD_INPUT)
@click.argument("a")
@click.argument("b")
def diff(*, a: str, b: str) -> int:
    """Find the first difference between two traces.

    The output shows the last few events that the traces share. Then, for each trace, it shows the first differing event
    and what caused it.

    The exit code is 0 if the traces match, 1 if they differ, and 2 if a trace is incomplete or corrupt.
    """
    with bad_traces():
        with TraceReader(a) as left, TraceReader(b) as right:
            difference = first_difference(left, right)
            if difference is None:
                print(result_line("SAME", f"all {left.ending.events:,} events match", margin=8))
                return SAME
            names = Names.of(a), Names.of(b)
            seeds = left.header.seed, right.header.seed
        first = next(record.seq for record in (difference.left, difference.right) if record is not None)
        chain = Chain()
        before: list[Record] = []
        with TraceReader(a) as trace:
            for record in trace:
                if record.seq >= first:
                    break
                chain.note(record)
                before = [*before[1 - CONTEXT_EVENTS :], record]
        print(result_line("DIFFERS", f"at event {first}. Preceding events in both traces:", margin=8))
        for record in before:
            print(trace_event(event_line(record, names[0])))
        for path, seed, differing, server_names in zip(
            (a, b), seeds, (difference.left, difference.right), names, strict=True
        ):
            show(styled(f"In {path} (seed {seed}):", Style.BOLD))
            if differing is None:
                print("(end of trace)")
                continue
            for event in _with_causes(a, differing, chain):
                print(trace_event(event_line(event, server_names)))
        show_hidden_field(difference, names[0], "second")
    return DIFFERENT


def _with_causes(path: str, record: Record, common: Chain) -> list[Record]:
    """Return the event followed by its causes.

    The causes precede the first difference, so they can be read from either file.
    """
    causes = common.back_from(record.cause)[:MAX_CAUSES] if record.cause is not None else []
    records = read_records(path, set(causes))
    return [record, *(records[seq] for seq in causes)]
