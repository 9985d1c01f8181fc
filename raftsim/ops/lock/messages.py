"""The messages between `var lock` and its supervisor. A deadline is a value of the system's monotonic clock."""

from typing import NamedTuple

# To the supervisor


class Start(NamedTuple):
    command: list[bytes]
    environment: dict[bytes, bytes]
    deadline: float


class Renewed(NamedTuple):
    deadline: float


class Forward(NamedTuple):
    signal: int


class Stop(NamedTuple):
    reason: str


# From the supervisor


class Started(NamedTuple):
    pid: int


class NotStarted(NamedTuple):
    reason: str


class Stopping(NamedTuple):
    reason: str


class Ended(NamedTuple):
    """All of the job's processes have exited. `code` is the command's exit code, or a negated signal number."""

    code: int


class StillRunning(NamedTuple):
    """The job survived SIGKILL, for example because it runs as another user."""

    pid: int
