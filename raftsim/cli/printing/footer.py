"""Keeps a few changing lines below a command's messages on stderr, and erases them at the end."""

import os
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Final, Self

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.cli.printing.terminal import DEFAULT_WIDTH, is_foreground, is_terminal, redraw, terminal_width
from raftsim.cli.printing.word_wrap import clipped

if sys.platform == "win32":  # Windows has no live servers, so nothing shows a footer there.
    termios: Any
else:
    import termios

_REDRAW_S: Final = 0.2
_LOCAL_FLAGS: Final = 3  # an index in the result of `tcgetattr`


class Footer:
    """Shows the result of `lines` inside a `with` block, whenever this process is a terminal's foreground job.

    Typed text isn't echoed, because it would move the cursor away from the lines that have to be erased.
    """

    def __init__(self, lines: Callable[[], Sequence[str]]) -> None:
        self._lines = lines
        self._has_terminal = is_terminal(sys.stderr) and os.environ.get("TERM") != "dumb"
        self._lock = threading.Lock()
        self._stopped = threading.Event()
        self._drawn: list[str] = []
        self._saved_modes: list[Any] | None = None

    def __enter__(self) -> Self:
        if self._has_terminal:
            with DeferredSignals():
                threading.Thread(target=self._redraw_until_stopped, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        with self._lock, suppress(OSError, termios.error):  # the terminal may have been closed
            self._stopped.set()
            self._replace([])
            if self._saved_modes is not None and is_foreground(sys.stderr):
                # Discard what was typed, which the shell would otherwise run without the user having seen it.
                termios.tcsetattr(sys.stderr, termios.TCSAFLUSH, self._saved_modes)

    @contextmanager
    def erased(self) -> Iterator[None]:
        """Erase the lines, so that a message can be printed in their place. They then reappear below it."""
        with self._lock:
            self._replace([])
            yield

    def _redraw_until_stopped(self) -> None:
        while not self._stopped.wait(_REDRAW_S):
            with self._lock, suppress(OSError):
                columns = terminal_width(sys.stderr) or DEFAULT_WIDTH
                if not self._stopped.is_set():
                    self._replace([clipped(line, columns - 1) for line in self._lines()])  # so that none of them wraps

    def _replace(self, lines: list[str]) -> None:
        if not self._has_terminal or not is_foreground(sys.stderr):
            self._drawn = []
            return
        self._hide_typing()
        if lines != self._drawn:
            erase = f"\r\x1b[{len(self._drawn)}A\x1b[J" if self._drawn else ""
            self._drawn = lines
            redraw(erase, "".join(f"{line}\n" for line in lines), sys.stderr)

    def _hide_typing(self) -> None:
        with suppress(termios.error):
            modes = termios.tcgetattr(sys.stderr)
            if modes[_LOCAL_FLAGS] & termios.ECHO:
                self._drawn = []  # If the job was suspended, the shell has printed below these lines.
                self._saved_modes = modes.copy()
                modes[_LOCAL_FLAGS] &= ~termios.ECHO
                termios.tcsetattr(sys.stderr, termios.TCSANOW, modes)
