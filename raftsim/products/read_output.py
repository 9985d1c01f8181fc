"""Parse saved output from operator tools, detecting each format from the content.

The text can be a whole terminal session. Every line must be part of a known output, or be recognizable as something
else, such as a prompt or a log message.
"""

import re
from dataclasses import replace
from typing import Any, Final

from raftsim.base.input import registry
from raftsim.base.text_files import decode_text
from raftsim.products import terminal_text
from raftsim.products.embedded_documents import starts_json, take_json
from raftsim.products.hashicorp.autopilot_text import take_autopilot_report
from raftsim.products.hashicorp.gossip_output import read_gossip
from raftsim.products.hashicorp.json_output import read_peer_addresses, read_servers
from raftsim.products.hashicorp.peers_table import take_peers_table
from raftsim.products.line_cursor import LineCursor
from raftsim.products.observed_cluster import Observed, Unreadable
from raftsim.products.output_reader import readers
from raftsim.products.terminal_text import Line

UNKNOWN_FORMAT: Final = (
    "isn't in a format that raftsim recognizes. Use the output of 'operator raft list-peers' or 'etcdctl member list'"
)
MAX_OUTPUTS: Final = 200
MAX_LINES: Final = 100_000
_TARGET: Final = re.compile(r"""(?:-address[= ]|_ADDR=)["']?https?://([^\s/"'$]+)""")
_UNHEALTHY_REPORT: Final = re.compile(r"Error [^:]*+: Unexpected response code: 429 \((?P<report>\{.*\})\)")
_FILTER: Final = re.compile(r"(?:list-peers|member list|autopilot|/v[13]/).*\|&? *(?:head|tail|[ef]?grep|rg|sed|awk)\b")


@registry.reader(
    Unreadable, example="Node ID Address State Voter RaftProtocol\nn1.global a 10.0.0.1:4647 leader true 3\n"
)
@registry.reader(Unreadable, example='{"members": [{"ID": 1, "name": "n1", "peerURLs": ["http://10.0.0.1:2380"]}]}')
def read_outputs(text: str) -> list[Observed]:
    """Return a description of the cluster for each output in the text, for `merge`. Raises Unreadable."""
    if max(text.count("\n"), text.count("\r")) > MAX_LINES:
        raise Unreadable(f"has more than {MAX_LINES:,} lines")
    outputs: list[tuple[Line, Observed]] = []
    errors: list[str] = []
    other_lines: list[Line] = []
    for line in map(_without_error_wrapper, terminal_text.clean_lines(text)):
        if output := _read_message(line):
            _append(outputs, line, output)
        elif terminal_text.is_error(line.text):
            errors.append(line.text)
        elif not terminal_text.is_log(line.text):
            other_lines.append(line)
    lines = LineCursor(other_lines)
    unparsed: Line | None = None
    while lines:
        line = lines.peek()
        if output := _take_output(lines):
            _append(outputs, line, output)
        elif not _is_skippable(lines.take()):
            if terminal_text.looks_like_row(line.text):
                raise (unparsed or line).error()
            unparsed = unparsed or line
    if not outputs:
        raise Unreadable(f"contains only an error message: {errors[0][:200]!r}" if errors else UNKNOWN_FORMAT)
    if unparsed:
        raise unparsed.error()
    first, *others = _with_commands(outputs)
    return [replace(first, errors=tuple(errors)), *others]


def read_document(document: Any) -> Observed:
    """Return the cluster that a decoded JSON document describes. Raises Unreadable."""
    product_formats = [reader.read_document for reader in readers()]
    # Try gossip members first, because they have a `Status` key, just like etcd's statuses.
    for read in (read_gossip, *product_formats, read_servers, read_peer_addresses):
        if output := read(document):
            return output
    raise Unreadable(UNKNOWN_FORMAT)


def decode(data: bytes) -> str:
    """Decode a file's contents. Raises Unreadable."""
    try:
        return decode_text(data)
    except UnicodeDecodeError:
        raise Unreadable("isn't UTF-8 text, so save it as UTF-8") from None


def _without_error_wrapper(line: Line) -> Line:
    """Extract the report from the error that a CLI prints when autopilot's API reports an unhealthy cluster."""
    wrapped = _UNHEALTHY_REPORT.fullmatch(line.text)
    return replace(line, text=wrapped["report"]) if wrapped else line


def _read_message(line: Line) -> Observed | None:
    return next(filter(None, (reader.read_message(line) for reader in readers())), None)


def _take_output(lines: LineCursor) -> Observed | None:
    if starts_json(lines):
        return read_document(take_json(lines))
    for take in (take_peers_table, take_autopilot_report, *(reader.read_lines for reader in readers())):
        if output := take(lines):
            return output
    return None


def _append(outputs: list[tuple[Line, Observed]], line: Line, output: Observed) -> None:
    if len(outputs) == MAX_OUTPUTS:
        raise Unreadable(f"contains more than {MAX_OUTPUTS} outputs")
    outputs.append((line, output))


def _is_skippable(line: Line) -> bool:
    return terminal_text.is_command(line.text) or terminal_text.is_prose(line.text)


def _with_commands(outputs: list[tuple[Line, Observed]]) -> list[Observed]:
    """Put the outputs in order, and add what each command line reveals about the first output after it."""
    described: list[Observed] = []
    used_command: Line | None = None
    for line, output in sorted(outputs, key=lambda pair: pair[0].number):
        command = line.command.text if line.command and line.command is not used_command else ""
        used_command = line.command
        described.append(_with_filter(_with_target(_with_program(output, command), command), command))
    return described


def _with_filter(output: Observed, command: str) -> Observed:
    """Treat a list of members as incomplete if the command line pipes it through a program that drops lines."""
    return replace(output, lists_members=False) if _FILTER.search(command) else output


def _with_program(output: Observed, command: str) -> Observed:
    """Identify the product from the command line, if the output alone is ambiguous."""
    program = terminal_text.program_in(command)
    for reader in readers():
        is_fork = reader.facts.fork_of == output.facts.key
        if reader.facts.program == program and (output.product_assumed or is_fork):
            return replace(output, product=reader.facts.title, product_assumed=False)
    return output


def _with_target(output: Observed, command: str) -> Observed:
    """Identify the server from the address in the command line, if the output doesn't say which server it's from."""
    targets = _TARGET.findall(command)
    if len(targets) != 1 or len(output.servers) != 1 or output.servers[0].id:
        return output
    return replace(output, servers=(replace(output.servers[0], id=targets[0], endpoints=(targets[0],)),))
