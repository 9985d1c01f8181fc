"""Prints the error that a command failed with."""

import re
import sys
from collections.abc import Sequence
from typing import Final

from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.tables import escaped
from raftsim.cli.printing.terminal import is_terminal, wrapped

_MATCH_NOMAD: Final = (
    "acl",
    "agent",
    "agent-info",
    "monitor",
    "namespace",
    "operator",
    "server",
    "status",
    "system",
    "tls",
    "var",
)
# The usual ways to end a message with a next step, such as "Run 'raftsim list' to see the scenarios."
_NEXT_STEP: Final = re.compile(
    r"(?P<start>.*[.,:;] )(?P<verb>[Rr]un|see) '(?P<command>raftsim [^']+)'(?P<purpose> (?:to|for) [^'.]+)?\.?"
)


def show_error(message: str, args: Sequence[str]) -> None:
    """Print the error from the command line `args`. It's laid out for a terminal, unless it has to match Nomad's."""
    text = escaped(message, keep="\n\t")
    command_name = next((word for word in args if not word.startswith("-")), "")
    if is_terminal(sys.stderr) and command_name not in _MATCH_NOMAD:
        text = "\n".join(map(_format_line, text.split("\n")))
    print(text, file=sys.stderr)


def _format_line(line: str) -> str:
    """Wrap a line, and move a command that it ends with to a separate line."""
    step = _NEXT_STEP.fullmatch(line)
    if step is None:
        margin = " " * (len(line) - len(line.lstrip(" ")) + 2)
        return wrapped(line, hanging=margin, stream=sys.stderr)
    verb = "Run" if step["verb"] == "Run" else "run"
    introduction = step["start"] + (f"{verb} this{step['purpose']}" if step["purpose"] else verb)
    return suggestion(introduction, step["command"], stream=sys.stderr)
