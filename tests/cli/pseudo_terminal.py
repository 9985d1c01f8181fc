"""Runs a program in a real pseudo-terminal and emulates the screen that a user would see.

    with PseudoTerminal([*COMMAND, "demo"], columns=80, rows=24, RAFTSIM_HOME=home) as terminal:
        terminal.wait_for("leader")
        terminal.type(CTRL_C)
        assert terminal.wait() == 0
        assert terminal.is_restored

The program is a session leader with this terminal as its controlling terminal, so Ctrl-C, resizes, and hangups send
real signals. To test job control, run `SHELL` and type commands into it.
"""

import copy
import os
import pty
import re
import select
import signal
import subprocess
import sys
import termios
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

import pyte

from tests.cli.terminal import TIMEOUT_S, environment
from tests.polling import TimedOut, wait_until

CTRL_C = "\x03"
CTRL_Z = "\x1a"
SHELL = ("bash", "--norc", "--noprofile", "--noediting", "-i")

_ALTERNATE_SCREEN = 1049
_START_FRAME = b"\x1b[?2026h"  # synchronized output
_END_FRAME = b"\x1b[?2026l"
_POLL_S = 0.02
_OUTPUT_SETTINGS = ("NO_COLOR", "FORCE_COLOR", "COLORTERM", "COLUMNS", "LINES", "LC_ALL", "LC_CTYPE")
_ADOPT_TERMINAL = """
import fcntl, os, signal, sys, termios
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
for name in ("SIGPIPE", "SIGHUP", "SIGINT", "SIGQUIT", "SIGTSTP", "SIGTTIN", "SIGTTOU"):
    signal.signal(getattr(signal, name), signal.SIG_DFL)
os.execvp(sys.argv[1], sys.argv[1:])
"""


class Screen(pyte.HistoryScreen):
    """A pyte screen that also has the alternate screen and dim text. A dim character has `blink` set."""

    def __init__(self, columns: int, rows: int) -> None:
        self._main: tuple[dict[int, Any], Any] | None = None
        super().__init__(columns, rows, history=10_000)

    # HistoryScreen intercepts every attribute access to support paging, which is slow and isn't needed here.
    __getattribute__ = object.__getattribute__

    @property
    def is_alternate(self) -> bool:
        return self._main is not None

    def set_mode(self, *modes: int, **options: Any) -> None:
        if options.get("private") and _ALTERNATE_SCREEN in modes and self._main is None:
            self._main = dict(self.buffer), copy.copy(self.cursor)
            self.buffer.clear()
        super().set_mode(*modes, **options)

    def reset_mode(self, *modes: int, **options: Any) -> None:
        if options.get("private") and _ALTERNATE_SCREEN in modes and self._main is not None:
            lines, cursor = self._main
            self.buffer.clear()
            self.buffer.update(lines)
            self.cursor.x, self.cursor.y = cursor.x, min(cursor.y, self.lines - 1)
            self._main = None
        super().reset_mode(*modes, **options)

    def select_graphic_rendition(self, *attributes: int, **_options: Any) -> None:
        super().select_graphic_rendition(*_dim_as_blink(attributes))


def _dim_as_blink(attributes: Sequence[int]) -> Iterator[int]:
    remaining = iter(attributes)
    for attribute in remaining:
        if attribute in (38, 48):  # a color, whose arguments aren't attributes
            kind = next(remaining, 5)
            yield from (attribute, kind, *(next(remaining, 0) for _ in range(1 if kind == 5 else 3)))
        else:
            yield from {2: (5,), 22: (22, 25)}.get(attribute, (attribute,))


class PseudoTerminal:
    """A running program and its terminal. `variables` are added to the environment of a UTF-8 color terminal."""

    def __init__(
        self, command: Sequence[str], *, columns: int = 80, rows: int = 24, cwd: Path | None = None, **variables: str
    ) -> None:
        self.screen = Screen(columns, rows)
        self.output = b""  # everything that the program wrote, including escape sequences
        self.lock = threading.RLock()  # hold this to read `screen` directly
        self._stream = pyte.ByteStream(self.screen)
        self._shown_bytes = 0  # how much of the output has reached the screen
        self._master, self._slave = pty.openpty()
        termios.tcsetwinsize(self._master, (rows, columns))
        self._initial_modes = termios.tcgetattr(self._master)
        inherited = {name: value for name, value in environment().items() if name not in _OUTPUT_SETTINGS}
        self.process = subprocess.Popen(
            [sys.executable, "-I", "-S", "-c", _ADOPT_TERMINAL, *command],
            stdin=self._slave,
            stdout=self._slave,
            stderr=self._slave,
            cwd=cwd,
            env=inherited | {"TERM": "xterm-256color", "LANG": "C.UTF-8"} | variables,
            start_new_session=True,
        )
        self._is_closed = threading.Event()
        self._reader = threading.Thread(target=self._read_until_closed)
        self._reader.start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.hang_up()
        try:
            self.process.wait(TIMEOUT_S)
        finally:
            if self.process.poll() is None:
                os.killpg(self.process.pid, signal.SIGKILL)
                self.process.wait()

    @property
    def lines(self) -> list[str]:
        """The visible rows, without trailing spaces."""
        with self.lock:
            return [self._row_text(self.screen.buffer[row]) for row in range(self.screen.lines)]

    @property
    def text(self) -> str:
        """The visible rows as one string."""
        return "\n".join(self.lines)

    @property
    def transcript(self) -> str:
        """The rows that have scrolled off the top, followed by the visible rows."""
        with self.lock:
            return "\n".join([*map(self._row_text, self.screen.history.top), *self.lines]).rstrip("\n")

    @property
    def is_restored(self) -> bool:
        """Whether the terminal has its initial modes, shows the main screen, and shows the cursor."""
        with self.lock:
            has_initial_modes = termios.tcgetattr(self._master) == self._initial_modes
            return has_initial_modes and not self.screen.is_alternate and not self.screen.cursor.hidden

    def type(self, keys: str) -> None:
        os.write(self._master, keys.encode())

    def resize(self, columns: int, rows: int) -> None:
        """Resize the window, which sends SIGWINCH to the foreground job."""
        with self.lock:
            self.screen.resize(rows, columns)
            termios.tcsetwinsize(self._master, (rows, columns))

    def wait_for(self, pattern: str) -> re.Match[str]:
        """Wait until the visible rows match a regular expression, in which ^ and $ match at each row."""
        return self.wait_until(lambda: re.search(pattern, self.text, re.MULTILINE), f"/{pattern}/")

    def wait_until(self, condition: Callable[[], Any], description: str = "the condition") -> Any:
        """Wait until `condition` returns a true value, and return it. Fails early if the program exits."""

        def check_screen() -> Any:
            has_exited = self.process.poll() is not None
            self._read_available()
            result = condition()
            assert result or not has_exited, (
                f"exited with {self.process.returncode} before {description}:\n{self.transcript}"
            )
            return result

        try:
            return wait_until(check_screen, description, within_s=TIMEOUT_S, interval_s=_POLL_S)
        except TimedOut as error:
            error.add_note(self.text)
            raise

    def wait(self) -> int:
        """Wait for the program to exit, and return its exit code."""
        self.wait_until(lambda: self.process.poll() is not None, "the program exited")
        self._read_available()
        return self.process.returncode

    def hang_up(self) -> None:
        """Close the terminal, as closing its window does. The program receives SIGHUP."""
        if not self._is_closed.is_set():
            self._is_closed.set()
            self._reader.join()
            os.close(self._slave)
            os.close(self._master)

    def _row_text(self, row: Any) -> str:
        return "".join(row[column].data for column in range(self.screen.columns)).rstrip()

    def _read_until_closed(self) -> None:
        while not self._is_closed.is_set():
            select.select([self._master], [], [], _POLL_S)
            self._read_available()

    def _read_available(self) -> None:
        with self.lock, suppress(OSError):  # macOS revokes the terminal when the session leader exits
            while not self._is_closed.is_set() and select.select([self._master], [], [], 0)[0]:
                chunk = os.read(self._master, 1 << 16)
                if not chunk:
                    break
                self.output += chunk
                self._show_output()

    def _show_output(self) -> None:
        """Update the screen, but hold back an unfinished frame, so that a test never reads a mix of two frames."""
        frame_start = self.output.rfind(_START_FRAME)
        end = frame_start if frame_start > self.output.rfind(_END_FRAME) else len(self.output)
        if end > self._shown_bytes:
            self._stream.feed(self.output[self._shown_bytes : end])
            self._shown_bytes = end
