"""Takes over the terminal for the dashboard, and gives it back on exit and while the process is suspended."""

import os
import select
import signal
import sys
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple, Self

from raftsim.base import system
from raftsim.base.terminal_escaping import unescaped
from raftsim.cli.dashboard.keyboard import CTRL_L, CTRL_Z, KeyDecoder
from raftsim.cli.printing.terminal import is_foreground

if sys.platform == "win32":  # Windows has no live servers, so it never shows the dashboard.
    termios: Any
    posix: Any
    unix_signal: Any
else:
    import os as posix
    import signal as unix_signal
    import termios

_START_FRAME: Final = "\x1b[?2026h"  # synchronized output, so that the terminal never shows a half-drawn frame
_END_FRAME: Final = "\x1b[?2026l"
_ENTER: Final = "\x1b[?1049h\x1b[?25l\x1b[?2004h"  # alternate screen, hidden cursor, and marked pastes
_LEAVE: Final = "\x1b[0m\x1b[?2004l\x1b[?25h\x1b[?1049l"
_CLEAR_SCREEN: Final = "\x1b[2J"
_CLEAR_ROW: Final = "\x1b[2K"
_INPUT_FLAGS: Final = 0  # indexes in the result of `tcgetattr`
_LOCAL_FLAGS: Final = 3
_CONTROL_CHARACTERS: Final = 6


class Size(NamedTuple):
    columns: int
    rows: int


class Line(NamedTuple):
    """Text with escape codes. The terminal wraps a line of several `rows`, so that it's still copied as one line."""

    text: str
    rows: int = 1


def can_take_over() -> bool:
    """Return whether this process is the foreground job of a capable terminal, for both its input and its output."""
    is_capable = os.environ.get("TERM", "dumb") not in ("", "dumb", "unknown")
    return is_capable and _is_foreground()


def _is_foreground() -> bool:
    return is_foreground(sys.stdin) and is_foreground(sys.stdout)


class FullScreen:
    """The terminal, inside a `with` block in the main thread.

    Signal handlers only record their signal, and `read_keys` acts on it. An exception from a handler could otherwise
    interrupt the code that restores the terminal.
    """

    def __init__(self) -> None:
        self._input = sys.stdin.fileno()
        self._decoder = KeyDecoder()
        self._saved_modes: list[Any] | None = None  # None while the shell has the terminal
        self._old_handlers: dict[int, Any] = {}
        self._signals: set[int] = set()
        self._drawn: dict[int, Line] = {}  # by first row
        self._exit_signals = {*system.TERMINATION_SIGNALS, unix_signal.SIGQUIT}

    def __enter__(self) -> Self:
        for number in (*self._exit_signals, unix_signal.SIGTSTP, unix_signal.SIGCONT, unix_signal.SIGWINCH):
            if signal.getsignal(number) != signal.SIG_IGN:
                self._old_handlers[number] = signal.signal(number, lambda number, _: self._signals.add(number))
        return self

    def __exit__(self, *_: object) -> None:
        self._release()
        for number, handler in self._old_handlers.items():
            signal.signal(number, handler)

    @property
    def size(self) -> Size:
        with suppress(OSError):
            columns, rows = os.get_terminal_size(self._input)
            if columns and rows:  # a serial line reports 0
                return Size(columns, rows)
        return Size(80, 24)

    @property
    def is_blank(self) -> bool:
        """Whether the dashboard has the terminal but nothing is drawn, such as after a resize."""
        return self._saved_modes is not None and not self._drawn

    def read_keys(self, timeout_s: float) -> list[str]:
        """Wait for keys, and handle signals and job control. Raises KeyboardInterrupt when it's time to quit."""
        self._handle_signals()
        sources = [] if self._saved_modes is None else [self._input]
        is_readable = bool(select.select(sources, [], [], timeout_s)[0])
        keys = self._decoder.decode(self._read() if is_readable else b"")
        if CTRL_L in keys:
            self._drawn = {}
        if CTRL_Z in keys:
            self._suspend(whole_job=True)
        return [key for key in keys if key not in (CTRL_L, CTRL_Z)]

    def draw(self, lines: Sequence[Line]) -> None:
        """Draw the lines that have changed. Redrawing the others would clear the user's selection."""
        if self._saved_modes is None:
            return
        output = [] if self._drawn else [_CLEAR_SCREEN]
        previous, self._drawn = self._drawn, {}
        row = 1
        for line in lines:
            self._drawn[row] = line
            if previous.get(row) != line:
                output += [f"\x1b[{number};1H{_CLEAR_ROW}" for number in reversed(range(row, row + line.rows))]
                output.append(line.text)
            row += line.rows
        _write("".join([_START_FRAME, *output, _END_FRAME]))

    def _handle_signals(self) -> None:
        received, self._signals = self._signals, set()
        if received & self._exit_signals:
            raise KeyboardInterrupt
        if unix_signal.SIGTSTP in received:
            self._suspend(whole_job=False)
        if not _is_foreground():
            self._release()
        elif self._saved_modes is None or unix_signal.SIGCONT in received:
            self._take()
        elif unix_signal.SIGWINCH in received:
            self._drawn = {}

    def _read(self) -> bytes:
        with suppress(OSError):
            if data := os.read(self._input, 4096):
                return data
        raise KeyboardInterrupt  # the terminal was closed

    def _take(self) -> None:
        with suppress(termios.error):  # the terminal was closed, so SIGHUP follows
            modes = termios.tcgetattr(self._input)
            self._saved_modes = self._saved_modes or termios.tcgetattr(self._input)
            modes[_INPUT_FLAGS] &= ~termios.IXON  # Ctrl-S would block the main loop
            modes[_LOCAL_FLAGS] &= ~(termios.ECHO | termios.ICANON | termios.IEXTEN)
            characters = modes[_CONTROL_CHARACTERS]
            characters[termios.VMIN], characters[termios.VTIME] = 1, 0
            # Ctrl-Z arrives as a key. As a signal, it would stop a wrapper such as uvx first, and the shell would print
            # its prompt before the terminal is restored.
            characters[termios.VSUSP] = posix.fpathconf(self._input, "PC_VDISABLE")
            self._set_modes(modes)
            self._drawn = {}
            _write(_ENTER)

    def _release(self) -> None:
        saved_modes, self._saved_modes = self._saved_modes, None
        if saved_modes is not None:
            _write(_END_FRAME + _LEAVE)  # Ctrl-C can discard the end of the last frame
            if _is_foreground():  # otherwise, the shell has already set its own modes
                with suppress(termios.error):
                    self._set_modes(saved_modes)

    def _set_modes(self, modes: list[Any]) -> None:
        """Set the modes and discard unread input, which was meant for whichever program had the terminal."""
        termios.tcsetattr(self._input, termios.TCSANOW, modes)
        termios.tcflush(self._input, termios.TCIFLUSH)

    def _suspend(self, *, whole_job: bool) -> None:
        """Restore the terminal and stop until the shell continues this job."""
        self._release()
        handler = signal.signal(unix_signal.SIGTSTP, signal.SIG_IGN)
        if whole_job:
            posix.killpg(posix.getpgrp(), unix_signal.SIGTSTP)
        signal.signal(unix_signal.SIGTSTP, signal.SIG_DFL)
        signal.raise_signal(unix_signal.SIGTSTP)
        signal.signal(unix_signal.SIGTSTP, handler)


def _write(text: str) -> None:
    try:
        unescaped(sys.stdout).write(text)  # drawing.py has already replaced the unprintable characters.
        sys.stdout.flush()
    except OSError:  # The terminal was closed. Discard all further output, so that the demo can still clean up.
        with open(os.devnull, "wb") as nowhere:
            os.dup2(nowhere.fileno(), sys.stdout.fileno())
