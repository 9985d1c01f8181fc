"""Runs commands in a pipe or on a pseudo-terminal, as forks of a process that has imported `raftsim`.

`COMMAND` starts a new interpreter instead.
"""

import os
import pty
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from tests import forked

COMMAND = (sys.executable, "-m", "raftsim")
TIMEOUT_S = 60
CRASH = str(Path(__file__).parents[2] / "scenarios" / "leader-crash.yaml")


class Ended(NamedTuple):
    code: int
    out: str
    err: str


def environment(**variables: str) -> dict[str, str]:
    """Return this process's environment with a fixed time zone, plus `variables`."""
    return {**os.environ, "TZ": "UTC", **variables}


def run(*args: str, stdin: str = "", **variables: str) -> Ended:
    """Run `raftsim ARGS` in a pipe."""
    done = subprocess.run(
        [*forked.command(), *args],
        input=stdin,
        capture_output=True,
        text=True,
        env=environment(**variables),
        timeout=TIMEOUT_S,
        check=False,
    )
    return Ended(done.returncode, done.stdout, done.stderr)


def run_on_terminal(*args: str, **variables: str) -> tuple[int, str]:
    """Run `raftsim ARGS` with a terminal for stdout and stderr; its exit code and all it showed.

    By default, the output has no color and isn't wrapped.
    """
    variables = {"NO_COLOR": "1", "COLUMNS": "1000", **variables}
    ours, theirs = pty.openpty()
    with subprocess.Popen(
        [*forked.command(), *args], stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs, env=environment(**variables)
    ) as process:
        os.close(theirs)
        shown = b""
        while chunk := _read(ours):
            shown += chunk
        code = process.wait(TIMEOUT_S)
    os.close(ours)
    return code, shown.decode().replace("\r\n", "\n")


def _read(descriptor: int) -> bytes:
    try:
        return os.read(descriptor, 4096)
    except OSError:  # Linux says EIO once the other side is closed
        return b""
