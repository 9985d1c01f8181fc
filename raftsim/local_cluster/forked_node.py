"""Forks the live fixture's servers from a process that has already imported them. That's most of a server's startup."""

import atexit
import os
import re
import socket
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from threading import Lock
from typing import Final

from raftsim.agent.process import ProcessId
from raftsim.base import system
from raftsim.local_cluster.fork_client import ForkedProcess, ForkServer
from raftsim.local_cluster.local_node import ChildProcess, ClusterNode

_PROGRAM: Final = ("raftsim.__main__:main", "raftsim.cli.main", "raftsim.cli.commands.agent", "ctypes", "uvloop")
# The interpreter and the libraries read these variables when they're loaded, so a fork would ignore a change.
_STARTUP_VARIABLES: Final = ("PYTHON", "LD_", "LANG", "LC_", "SSL", "OPENSSL_", "AIOHTTP_", "COVERAGE_")
_INHERITED_STATUS: Final = re.compile(r"^(?:Umask|Uid|Gid|Groups|Cpus_allowed):.*", re.MULTILINE)


class ForkedNode(ClusterNode):
    """A node whose server is forked where that's safe, and otherwise starts in a new interpreter."""

    def _start_agent(self, arguments: list[str], log_fd: int, ready_fd: int) -> ChildProcess:
        # Other systems' libraries aren't safe to use after a fork. Forks also share a hash seed, which would hide a
        # custom state machine's dependence on the order of a set.
        if system.IS_LINUX and not self._may_have_machine():
            with suppress(OSError):  # If the problem isn't specific to forking, the new interpreter reports it.
                return _WARM_PROCESS.fork(arguments, log_fd, ready_fd)
        return super()._start_agent(arguments, log_fd, ready_fd)

    def _may_have_machine(self) -> bool:
        try:
            return bool(self.read_config()["raftsim"].get("machine"))
        except OSError, ValueError, LookupError:
            return True

    def process(self) -> ProcessId | None:
        """If the PID file is lost, a fork can't be found by its command line."""
        return super().process() or (self._child.id if isinstance(self._child, ForkedProcess) else None)


def fork_agent(requests: socket.socket, arguments: Sequence[str], log_fd: int, ready_fd: int) -> ForkedProcess:
    """Do what `start_agent` does, with the fork server that reads `requests`. Raises OSError."""
    with open(os.devnull, "rb") as stdin:
        return ForkedProcess(requests, [*arguments, "-ready-fd=3"], [stdin.fileno(), log_fd, log_fd, ready_fd])


def inherited_settings() -> tuple[object, ...]:
    """Return what a new interpreter would get from this thread, but a fork gets from its server. Raises OSError."""
    thread = Path("/proc/thread-self")
    return (
        {name: value for name, value in os.environ.items() if name.startswith(_STARTUP_VARIABLES)},
        _INHERITED_STATUS.findall((thread / "status").read_text(errors="replace")),
        (thread / "limits").read_text(),
        {namespace.name: namespace.readlink() for namespace in (thread / "ns").iterdir()},
    )


class _WarmProcess:
    """This process's fork server, which starts on demand. It's replaced if it exits or its settings are outdated."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._running: tuple[ForkServer, socket.socket] | None = None
        self._settings: tuple[object, ...] = ()
        atexit.register(self._close)

    def fork(self, arguments: Sequence[str], log_fd: int, ready_fd: int) -> ForkedProcess:
        with self._lock:
            settings = inherited_settings()
            if self._running is None or not self._running[0].is_running() or settings != self._settings:
                self._close()
                self._running, self._settings = _start_server(), settings
            return fork_agent(self._running[1], arguments, log_fd, ready_fd)

    def _close(self) -> None:
        running, self._running = self._running, None
        for part in running or ():
            part.close()


def _start_server() -> tuple[ForkServer, socket.socket]:
    requests, other_end = socket.socketpair(type=socket.SOCK_DGRAM)
    with requests, other_end:
        command = [*system.RUN_MODULE, "raftsim.base.fork_server", str(other_end.fileno()), *_PROGRAM]
        return ForkServer(command, other_end, stderr=subprocess.DEVNULL), requests.dup()


_WARM_PROCESS: Final = _WarmProcess()
