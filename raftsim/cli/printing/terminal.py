"""Adds color and word wrapping to output that goes to a terminal, and leaves piped output alone.

Every `stream` parameter defaults to stdout. Commands that match Nomad's output don't use this module for their results.
"""

import os
import sys
from contextlib import suppress
from enum import StrEnum
from typing import Final, TextIO

from raftsim.base.terminal_escaping import escape_controls, for_terminal, trusted_styles, unescaped
from raftsim.cli.printing.word_wrap import GLUE, RESET, wrap_line

COLOR_FLAGS: Final = ("no-color", "force-color")
DEFAULT_WIDTH: Final = 80
_MIN_WIDTH: Final = 20
_SGR_CODES: Final = {
    "bold": 1,
    "dim": 2,
    "red": 31,
    "green": 32,
    "yellow": 33,
    "blue": 34,
    "magenta": 35,
    "cyan": 36,
}
_SERVER_COLORS: Final = ("cyan", "yellow", "green", "magenta", "blue", "red")
_color_flags: set[str] = set()


class Style(StrEnum):
    """What a piece of text means. Each value is a rich style name.

    Styles only use the basic colors, because the terminal's theme adjusts those to suit its background.
    """

    GOOD = "green"
    BAD = "red"
    WARNING = "yellow"
    LEADER = "bold green"
    FOLLOWER = "default"
    CANDIDATE = "magenta"
    DIM = "dim"
    BOLD = "bold"
    COMMAND = "cyan"


_ROLE_STYLES: Final = {
    "leader": Style.LEADER,
    "candidate": Style.CANDIDATE,
    "pre-candidate": Style.CANDIDATE,
    "down": Style.BAD,
    "dead": Style.BAD,
    "paused": Style.WARNING,
    "isolated": Style.WARNING,
    "unreachable": Style.WARNING,
    "stopped": Style.DIM,
    "removed": Style.DIM,
}


def role_style(role: str) -> Style:
    """Return the style for a Raft role, or for a server state such as "down" or "paused"."""
    return _ROLE_STYLES.get(role.lower(), Style.FOLLOWER)


def set_color_flag(name: str, *, enabled: bool) -> None:
    """Record the value of `-no-color` or `-force-color`."""
    if enabled:
        _color_flags.add(name)
    else:
        _color_flags.discard(name)


def reset_color_flags() -> None:
    """Forget the previous command's flags, since one process can run several commands."""
    _color_flags.clear()


def is_terminal(stream: TextIO | None) -> bool:
    """Return whether `stream` is a terminal. Python sets a closed standard stream to None."""
    return stream is not None and stream.isatty()


def is_foreground(stream: TextIO | None) -> bool:
    """Return whether `stream` is a terminal that has this process as its foreground job."""
    if sys.platform != "win32" and stream is not None and stream.isatty():
        with suppress(OSError):  # not the controlling terminal, or it has been closed
            return os.tcgetpgrp(stream.fileno()) == os.getpgrp()
    return False


def uses_color(stream: TextIO | None = None) -> bool:
    """Return whether output to `stream` is colored. Flags take precedence over environment variables."""
    if _color_flags:
        return "no-color" not in _color_flags
    if os.environ.get("NO_COLOR") or os.environ.get("NOMAD_CLI_NO_COLOR") or os.environ.get("TERM") == "dumb":
        return False
    # The classic Windows console prints escape codes literally. Its successors set one of these variables.
    if os.name == "nt" and not {"WT_SESSION", "TERM", "TERM_PROGRAM"} & os.environ.keys():
        return False
    return is_terminal(stream or sys.stdout)


def styled(text: str, style: Style, stream: TextIO | None = None) -> str:
    """Return `text` with the escape codes for `style`, or unchanged if `stream` isn't colored."""
    return text if style is Style.FOLLOWER else _painted(text, style, stream)


def in_server_color(text: str, position: int) -> str:
    """Return `text` in the color that tells the server at this position from the others."""
    rounds, color = divmod(position, len(_SERVER_COLORS))
    return _painted(text, f"{'bold' if rounds % 2 else ''} {_SERVER_COLORS[color]}", None)


def _painted(text: str, style: str, stream: TextIO | None) -> str:
    if not text or not uses_color(stream):
        return text
    start = trusted_styles(f"\x1b[{';'.join(str(_SGR_CODES[word]) for word in style.split())}m")
    return start + text.replace(RESET, RESET + start) + RESET  # A nested style ends by resetting this one too.


def terminal_width(stream: TextIO | None = None) -> int | None:
    """Return the number of columns, or None if `stream` isn't a terminal. COLUMNS overrides the terminal's size."""
    stream = stream or sys.stdout
    if not is_terminal(stream):
        return None
    override = os.environ.get("COLUMNS", "")
    try:
        columns = int(override) if override.isdecimal() else os.get_terminal_size(stream.fileno()).columns
    except OSError, ValueError:
        columns = 0
    return max(columns or DEFAULT_WIDTH, _MIN_WIDTH)


def wrapped(text: str, *, indent: str = "", hanging: str | None = None, stream: TextIO | None = None) -> str:
    """Prefix each line of `text` with `indent`, and wrap it to the terminal's width. Piped text isn't wrapped.

    Continuation lines start with `hanging`, which defaults to the line's own indentation. The text can be styled.
    Commands, paths, and URLs are never broken.
    """
    lines = [indent + line if line else line for line in text.split("\n")]
    width = terminal_width(stream)
    if width is None:
        return "\n".join(lines)
    lines = [escape_controls(line, keep=GLUE) for line in lines]  # An escape is wider than its character.
    return "\n".join(part for line in lines for part in wrap_line(line, width, hanging))


def redraw(erase_codes: str, text: str = "", stream: TextIO | None = None) -> None:
    """Send codes that move the cursor or erase lines, and then print `text`, which is escaped as usual."""
    print(erase_codes + for_terminal(text), end="", file=unescaped(stream or sys.stdout), flush=True)


def data_output() -> TextIO:
    """Return stdout for data that a file or pipe must receive unchanged. A terminal still gets escapes."""
    return sys.stdout if is_terminal(sys.stdout) else unescaped(sys.stdout)


def show(text: str = "", *, hanging: str | None = None, stream: TextIO | None = None) -> None:
    """Print prose, wrapped as in `wrapped`, and flush it."""
    print(wrapped(text, hanging=hanging, stream=stream), file=stream or sys.stdout, flush=True)
