"""`raftsim export`: converts a trace to another tool's format."""

from collections.abc import Iterator
from contextlib import nullcontext
from itertools import takewhile
from pkgutil import resolve_name
from shutil import copyfileobj
from tempfile import TemporaryFile
from typing import IO, Final

import click

from raftsim.base.errors import BAD_INPUT, failing
from raftsim.cli.arguments.file_arguments import bad_traces
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.arguments.output_files import OutputFiles, announce_file
from raftsim.cli.printing.terminal import data_output
from raftsim.machine.variable_commands import decode_command
from raftsim.trace.client_history import UnsupportedHistory
from raftsim.trace.file import TraceReader
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names

_FORMATS: Final = {
    "shiviz": "raftsim.trace.export.shiviz_log:shiviz",
    "perfetto": "raftsim.trace.export.perfetto_json:perfetto",
    "edn": "raftsim.trace.export.jepsen_history:edn",
    "elle": "raftsim.trace.export.jepsen_history:transactions",
    "porcupine": "raftsim.trace.export.porcupine_history:porcupine",
    "etcd-tla": "raftsim.trace.export.etcd_tla:lines",
}
_HISTORY_FORMATS: Final = ("edn", "elle", "porcupine")


@command(
    "export",
    ("View a run on a timeline", "raftsim export perfetto crash.jsonl.gz -out=crash.json"),
    (
        "Export one variable's history for Knossos to check",
        "raftsim export edn crash.jsonl.gz -key=default/app/db -out=history.edn",
    ),
    usage_code=BAD_INPUT,
)
@click.argument("form", metavar="FORMAT")
@click.argument("file")
@option("key", value="KEY", default="", help="With edn, export only this variable (namespace/path), with plain values.")
@option("out", value="FILE", help="Write to FILE instead of standard output.")
def export(*, form: str, file: str, key: str, out: str | None) -> None:
    """Convert a trace to another tool's format.

    The supported formats are:

      shiviz      events with vector clocks, for ShiViz
      perfetto    a timeline of roles, messages, writes, and requests, for
                  ui.perfetto.dev and chrome://tracing
      edn         the client history as independent registers, for Jepsen's
                  checkers, or as a single register (with -key), for Knossos
      elle        the client history as transactions, for Elle
      porcupine   the client history as one JSON object per line, for Porcupine
      etcd-tla    events for trace validation against etcd's TLA+ specification

    The exit code is 1 if the format can't represent the run and 2 if the trace is incomplete or corrupt. In either
    case, nothing is written.
    """
    if form not in _FORMATS:
        click.get_current_context().fail(f'Unknown format "{form}". Supported formats: {", ".join(_FORMATS)}')
    if key and form != "edn":
        click.get_current_context().fail("-key only works with the edn format")
    OutputFiles([file]).add("out", out)
    with bad_traces(), TemporaryFile("w+", encoding="utf-8", errors="backslashreplace", newline="") as text:
        with failing(UnsupportedHistory, file):
            if not _convert(form, file, key, text, None):
                _convert(form, file, key, text, Names.of(file))
        text.seek(0)
        with nullcontext(data_output()) if out is None else open(out, "w", encoding="utf-8") as target:
            copyfileobj(text, target)
    announce_file("export", out)


def _convert(form: str, file: str, key: str, text: IO[str], names: Names | None) -> bool:
    """Overwrite `text` with the converted trace, and return whether the conversion finished.

    Without `names`, only the initial servers are known, so the conversion stops as soon as it needs another server's
    name.
    """
    text.seek(0)
    text.truncate()
    with TraceReader(file) as trace:
        known = {"", *trace.header.servers}
        knows_all = names is not None or form in _HISTORY_FORMATS
        records = iter(trace) if knows_all else takewhile(lambda record: record.node in known, trace)
        text.writelines(f"{line}\n" for line in _lines(form, records, names or Names(trace.header.servers), key))
        return hasattr(trace, "ending")


def _lines(form: str, trace: Iterator[Record], names: Names, key: str) -> Iterator[str]:
    """Return the lines of the converted trace.

    Exporters for the client history take a command decoder instead of the server names.
    """
    exporter = resolve_name(_FORMATS[form])
    if form not in _HISTORY_FORMATS:
        return exporter(trace, names)  # type: ignore[no-any-return]

    return exporter(trace, decode_command, *([key] if key else []))  # type: ignore[no-any-return]
