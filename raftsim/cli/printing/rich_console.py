"""Creates the console for output that rich renders."""

import sys

from rich.console import Console

from raftsim.cli.printing.terminal import DEFAULT_WIDTH, is_terminal, uses_color


def rich_console() -> Console:
    """Return a rich console that follows `uses_color`, and never interprets markup or emoji codes in the text."""
    stream = sys.stdout
    colored = uses_color(stream)
    return Console(
        file=stream,
        force_terminal=colored or is_terminal(stream),
        color_system="standard" if colored else None,
        no_color=not colored,
        width=None if is_terminal(stream) else DEFAULT_WIDTH,
        markup=False,
        emoji=False,
        highlight=False,
    )
