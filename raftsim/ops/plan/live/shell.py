"""Runs a runbook's command line in an environment that points only at local servers."""

import os
import shlex
import subprocess
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Final

from raftsim.base import system
from raftsim.ops.plan.live.programs import Programs

TIMEOUT_S: Final = 60.0
_MAX_OUTPUT_BYTES: Final = 4096
# Other variables could hold the address of a real cluster, a token, or a proxy.
_INHERITED: Final = ("PATH", "PYTHONPATH", "PYTHONUSERBASE", "LD_LIBRARY_PATH", "TZ")
_FIXED: Final = {"CHECKPOINT_DISABLE": "1", "NO_COLOR": "1", "LC_ALL": "C"}


@dataclass(frozen=True, slots=True)
class CommandResult:
    exit_code: int | None  # None if the command timed out
    output: str
    errors: str

    @property
    def problem(self) -> str:
        """The end of the error message, on one line."""
        if self.exit_code is None:
            return f"timed out after {TIMEOUT_S:g} s"
        last_lines = (self.errors.strip() or self.output.strip()).splitlines()[-2:]
        return " ".join(" ".join(last_lines).split()) or f"exit code {self.exit_code}"


def run_line(line: str, programs: Programs, variables: Mapping[str, str], home: Path) -> CommandResult:
    """Run a line from the runbook of a local model. `variables` point the CLI at a server.

    The shell runs in `home`, so the CLI can't find the user's tokens or configuration files.
    """
    environment = {name: os.environ[name] for name in _INHERITED if name in os.environ}
    environment |= {**_FIXED, **variables, "HOME": str(home)}
    script = f'{programs.cli_name}() {{ {shlex.join(programs.cli)} "$@"; }}\n{line}'
    with tempfile.TemporaryFile(dir=home) as output, tempfile.TemporaryFile(dir=home) as errors:
        shell = subprocess.Popen(
            ["/bin/sh", "-c", script],
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=errors,
            cwd=home,
            env=environment,
            start_new_session=True,
        )
        try:
            with suppress(subprocess.TimeoutExpired):
                shell.wait(TIMEOUT_S)
            return CommandResult(shell.returncode, _tail(output), _tail(errors))
        finally:
            if shell.returncode is None:
                system.signal_group(shell.pid, system.SIGKILL)
                shell.wait()


def _tail(file: IO[bytes]) -> str:
    size = file.seek(0, os.SEEK_END)
    file.seek(max(0, size - _MAX_OUTPUT_BYTES))
    return file.read().decode(errors="replace")
