"""Runs the commands of a page: in a shell that stays open, or as the only program of a terminal.

Both write to a pseudo-terminal, so that commands print the same output as for a user.
"""

import os
import pty
import re
import select
import signal
import subprocess
import termios
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

COMMAND_TIMEOUT_S = 180.0  # The README's property test can take over a minute on a busy machine.
_MARK = "--end-of-command--"
_PRINT_END = rf"""printf '\n{_MARK} %d %s\n' $? "${{PIPESTATUS[*]}}" """
_END = re.compile(rf"\n?{_MARK} (\d+) ([\d ]+)\n")


class Screen:
    """The reading end of a pseudo-terminal that passes output on unchanged."""

    def __init__(self) -> None:
        self._fd, self.slave = pty.openpty()
        modes = termios.tcgetattr(self.slave)
        modes[1] &= ~termios.OPOST
        termios.tcsetattr(self.slave, termios.TCSANOW, modes)
        self.text = ""

    def read_until(self, wanted: re.Pattern[str], timeout_s: float) -> re.Match[str] | None:
        """Wait until `text` contains `wanted`. Returns None after the timeout, or when the last writer has closed."""
        deadline = time.monotonic() + timeout_s
        while (match := wanted.search(self.text)) is None:
            if not self.read_more(deadline - time.monotonic()):
                return None
        return match

    def read_more(self, timeout_s: float) -> bool:
        """Wait for output and append it to `text`. Returns False after the timeout, or when all writers have closed."""
        if not select.select([self._fd], [], [], max(0.0, timeout_s))[0]:
            return False
        try:
            data = os.read(self._fd, 1 << 16)
        except OSError:  # the last writer has closed
            return False
        self.text += data.decode(errors="replace")
        return bool(data)

    def close(self) -> None:
        os.close(self._fd)


class Shell:
    """A bash process that runs all commands, so that its directory and variables persist between them."""

    def __init__(self, directory: Path, environment: Mapping[str, str]) -> None:
        self._screen = Screen()
        self._process = _start(["bash", "--norc", "--noprofile"], self._screen, directory, environment)
        self._status = 0
        self.exit_codes: tuple[int, ...] = ()  # of each program in the last pipeline

    def run(self, command: str) -> str:
        """Run `command` and return its output. Raises AssertionError if it does not end in time."""
        assert self._process.stdin is not None
        line = f"{{ (exit {self._status})\n{command}\n}} </dev/null\n{_PRINT_END}\n"
        self._process.stdin.write(line.encode())
        self._process.stdin.flush()
        end = self._screen.read_until(_END, COMMAND_TIMEOUT_S)
        assert end is not None, f"no end of: {command}\nIt printed:\n{self._screen.text}"
        output, self._screen.text = self._screen.text[: end.start()], self._screen.text[end.end() :]
        self._status = int(end[1])
        codes = tuple(map(int, end[2].split()))
        self.exit_codes = codes if codes[-1] == self._status else (self._status,)  # A definition runs no pipeline.
        return output

    def close(self) -> None:
        _end(self._process, patience_s=5)
        self._screen.close()


class Terminal:
    """One program in the foreground of a terminal."""

    def __init__(
        self, command: str, directory: Path, environment: Mapping[str, str], setup: Sequence[str] = ()
    ) -> None:
        self.screen = Screen()
        script = "\n".join([*setup, f"exec {command}"])
        self._process = _start(["bash", "-c", script], self.screen, directory, environment)

    @property
    def exit_code(self) -> int | None:
        return self._process.poll()

    def interrupt(self) -> None:
        """Send SIGINT, as Ctrl-C does."""
        os.killpg(self._process.pid, signal.SIGINT)

    def has_ended(self, timeout_s: float) -> bool:
        """Wait until the program ends. Returns False after the timeout."""
        try:
            self._process.wait(timeout_s)
        except subprocess.TimeoutExpired:
            return False
        return True

    def close(self) -> bool:
        """End the program. Returns whether it was still running."""
        ran = _end(self._process, patience_s=0)
        self.screen.close()
        return ran


def _start(
    command: list[str], screen: Screen, directory: Path, environment: Mapping[str, str]
) -> subprocess.Popen[bytes]:
    process = subprocess.Popen(
        command,
        stdin=subprocess.PIPE,
        stdout=screen.slave,
        stderr=screen.slave,
        cwd=directory,
        env=dict(environment),
        start_new_session=True,
    )
    os.close(screen.slave)
    return process


def _end(process: subprocess.Popen[bytes], patience_s: float) -> bool:
    """Close the input of a process. If it does not end then, kill its process group. Returns whether it was killed."""
    assert process.stdin is not None
    process.stdin.close()
    try:
        process.wait(patience_s)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        return True
    return False
