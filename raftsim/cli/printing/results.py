"""The lines that many commands have in common: results, events, and suggested commands.

On a terminal, they're colored and wrapped. Piped, each one stays a single plain line.
"""

from typing import Final, TextIO

from raftsim.cli.printing.terminal import Style, styled, terminal_width, wrapped

INDENT: Final = "    "
_ANNOUNCED_INDENT: Final = " " * 6
_GOOD_LABELS: Final = ("PASS", "SAME", "SHRUNK", "WITHIN")
_BAD_LABELS: Final = ("FAIL", "ERROR", "VIOLATED", "DIFFERS", "OUTSIDE")
_EVENT_MARGIN: Final = 19  # the width of an event's time and number


def label_style(label: str) -> Style:
    """Return the style for a label such as PASS. A label that's neither a pass nor a failure is a warning."""
    if label in _GOOD_LABELS:
        return Style.GOOD
    return Style.BAD if label in _BAD_LABELS else Style.WARNING


def result_line(label: str, text: str, *, margin: int = 0, stream: TextIO | None = None) -> str:
    """Return a colored label followed by `text`, which starts at column `margin` or two spaces after the label."""
    margin = margin or len(label) + 2
    padded_label = styled(label, label_style(label), stream) + " " * (margin - len(label))
    return wrapped(padded_label + text, hanging=" " * margin, stream=stream)


def verdict_line(verdict: str, style: Style) -> str:
    """Return a verdict of the form `State: details`, with the state in color."""
    state, colon, details = verdict.partition(":")
    return wrapped(styled(state, style) + colon + details)


def trace_event(line: str) -> str:
    """Wrap a line that starts with an event's time and number."""
    return wrapped(styled(line[:_EVENT_MARGIN], Style.DIM) + line[_EVENT_MARGIN:], hanging=" " * _EVENT_MARGIN)


def command_line(command: str, indent: str = INDENT, stream: TextIO | None = None) -> str:
    """Return a line with only a command. It's never wrapped, so that it can be copied."""
    return indent + styled(command, Style.COMMAND, stream)


def suggestion(introduction: str, command: str, *, indent: str = "", stream: TextIO | None = None) -> str:
    """Return `introduction: command`. On a terminal, the command is on its own line."""
    if terminal_width(stream) is None:
        return f"{indent}{introduction}: {command}"
    heading = wrapped(f"{introduction}:", indent=indent, stream=stream)
    return f"{heading}\n{command_line(command, indent + INDENT, stream)}"


def announce(message: str, *commands: str, style: Style | None = None, stream: TextIO | None = None) -> None:
    """Print `==> message`, which reports the progress of a long-running command, and any commands below it."""
    text = wrapped(f"==> {message}", stream=stream)
    lines = [styled(text, style, stream) if style else text]
    lines += [command_line(command, _ANNOUNCED_INDENT, stream) for command in commands]
    print("\n".join(lines), file=stream, flush=True)


def with_commands(text: str, stream: TextIO | None = None) -> str:
    """Format a message whose indented lines are commands and whose other lines are prose."""
    return "\n".join(
        command_line(line.removeprefix(INDENT), stream=stream)
        if line.startswith(INDENT)
        else wrapped(line, stream=stream)
        for line in text.split("\n")
    )
