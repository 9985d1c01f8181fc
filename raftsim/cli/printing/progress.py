"""Shows the progress of a long command on one terminal line, and erases that line at the end."""

import sys
import time
from contextlib import AbstractContextManager
from typing import Final

from raftsim.cli.printing.tables import show_hint
from raftsim.cli.printing.terminal import DEFAULT_WIDTH, is_terminal, redraw, terminal_width, wrapped
from raftsim.cli.printing.word_wrap import clipped

_ERASE: Final = "\r\x1b[K"
_INTERVAL_S: Final = 0.1
_BAR_WIDTH: Final = 20


class Progress(AbstractContextManager["Progress"]):
    """A progress line on stderr, which is only shown if stderr is a terminal."""

    def __init__(self) -> None:
        self._enabled = is_terminal(sys.stderr)
        self._next = 0.0

    def __exit__(self, *_: object) -> None:
        self.erase()

    def erase(self) -> None:
        if self._enabled:
            redraw(_ERASE, stream=sys.stderr)

    def hint(self, text: str, *, even_if_piped: bool = False) -> None:
        """Print a hint that stays on the screen. See `show_hint`."""
        self.erase()
        show_hint(text, even_if_piped=even_if_piped)

    def note(self, text: str) -> None:
        """Print a message that stays on the screen, even if stderr is piped."""
        self.erase()
        print(wrapped(text, stream=sys.stderr), file=sys.stderr)

    def show_bar(self, done: int, total: int, text: str, *, always: bool = False) -> None:
        """Replace the line with a bar, followed by `text`."""
        filled = _BAR_WIDTH * done // total
        self.show(f"[{'#' * filled:<{_BAR_WIDTH}}] {text}", always=always)

    def show(self, text: str, *, always: bool = False) -> None:
        """Replace the line. Frequent updates are skipped, unless `always` is set."""
        now = time.monotonic()
        if self._enabled and (always or now >= self._next):
            self._next = now + _INTERVAL_S
            columns = terminal_width(sys.stderr) or DEFAULT_WIDTH
            # A line that wraps can't be erased.
            redraw(_ERASE, clipped(text, columns - 1), sys.stderr)
