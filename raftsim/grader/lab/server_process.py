"""Run the program from `go_build.py` as one server, and interpret Go's crash reports."""

import os
import re
import signal
import sys
from collections.abc import Mapping, Sequence
from typing import Any, ClassVar, Final, NamedTuple

from raftsim.grader.loading.call_limit import CALL_S
from raftsim.grader.loading.program_process import Process, ProgramFailed

MAX_FRAMES: Final = 12  # maximum number of stack frames to show for a crash

# Run one goroutine at a time, until it blocks. Disable the garbage collector, which would change the scheduling order.
ENVIRONMENT: Final = {
    **{name: value for name, value in os.environ.items() if not name.startswith("GO")},  # such as DEBUG
    "GOMAXPROCS": "1",
    "GOGC": "off",
    "GOMEMLIMIT": "1GiB",
    "GODEBUG": "asynctimerchan=0,randseednop=1,randautoseed=1",  # regardless of the Go version in go.mod
}


class Crash(NamedTuple):
    """A crash report. `stacks` starts with the most relevant location, and `printed` is the earlier output."""

    cause: str
    stacks: str
    printed: str


class LabServer(Process):
    """A process that runs one server.

    Goroutines can't be stopped from the outside, so each process runs only one incarnation of its server.
    """

    environment: ClassVar[Mapping[str, str] | None] = ENVIRONMENT
    is_reusable = False

    def __init__(self, command: Sequence[str]) -> None:
        super().__init__(command, first_s=2 * CALL_S)
        self._directory = command[1]

    def request(self, call: dict[str, Any]) -> tuple[dict[str, Any], str]:
        try:
            return super().request(call)
        except ProgramFailed as failure:
            crash = read_crash(failure.printed, self._directory)
            if crash is None:
                raise
            sys.stdout.write(crash.printed)
            raise ProgramFailed(str(failure) if crash.cause == "SIGABRT" else crash.cause, crash.stacks) from None

    def _describe_timeout(self) -> str:
        self._process.send_signal(signal.SIGABRT)  # makes Go print its goroutine stacks
        self._describe_exit()
        return (
            f"{super()._describe_timeout()} (virtual time can't advance while a loop runs without sleeping or blocking)"
        )


def read_crash(stderr: str, directory: str) -> Crash | None:
    """Find the report of a panic or a fatal error in a program's output."""
    report = re.search(r"^(panic: .*|fatal error: .*|SIGABRT)", stderr, re.MULTILINE)
    if report is None:
        return None
    details = stderr[report.end() :]
    places = [f"at {place}" for place in re.findall(r"^raftsim place: (.+)", details, re.MULTILINE)]
    stacks = "\n".join([*places, *_stacks(details, directory)])
    return Crash(report[0].removeprefix("fatal error: "), stacks, stderr[: report.start()])


def _stacks(report: str, directory: str) -> list[str]:
    """Extract the solution's stack frames from a Go crash report, with one line per goroutine."""
    stacks: dict[str, None] = {}
    for state, stack in re.findall(r"^goroutine \d+ [^\[]*\[([^\],(]+).*\n((?:.+\n)+)", report, re.MULTILINE):
        frames = re.findall(rf"(\w+(?:\.func\d+)*)\(.*\n\t{re.escape(directory)}/(?!raftsim_)(\S+)", stack)
        lines = ", called from ".join(f"{location} in {function}" for function, location in frames[:MAX_FRAMES])
        if lines:
            stacks[f"goroutine [{state.strip()}]: {lines}"] = None
    return [*stacks][:MAX_FRAMES]
