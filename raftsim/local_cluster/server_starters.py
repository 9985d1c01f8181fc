"""Start server processes, either individually with `execute` or as a group with `ForkingProcess`.

Importing a server's modules takes most of a second, but the server then starts within milliseconds. The forking process
(cli/forked_agents.py) imports the modules once, forks each server, and exits. The servers wait for it to exit, at which
point the kernel reparents them to this process, just as if `execute` had started them. They can then be tied to this
process, and it receives their exit codes. Until then, the servers are in the forking process's process group, so a
single signal kills them all.
"""

from __future__ import annotations

import ctypes
import json
import os
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from typing import IO, Final, TypeAlias

from raftsim.base import system

_PR_SET_CHILD_SUBREAPER: Final = 36
_PR_GET_CHILD_SUBREAPER: Final = 37
_IMPORT_TIMEOUT_S: Final = 30.0
_MAX_REPLY_BYTES: Final = 32
_adopting: Final = threading.Lock()
# -P avoids importing a queue.py or random.py from the working directory.
RUN_MODULE: Final = (*system.PYTHON, "-P", "-m")
CAN_FORK: Final = system.IS_LINUX  # other kernels can't reparent the servers to this process


class _AdoptedChild:
    """A forked server, with the same `pid`, `poll`, and `wait` as `subprocess.Popen`."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self._code: int | None = None
        self._lock = threading.Lock()

    def poll(self) -> int | None:
        return self._reap(system.WNOHANG)

    def wait(self) -> int:
        code = self._reap(0)
        assert code is not None
        return code

    def _reap(self, options: int) -> int | None:
        with self._lock:
            if self._code is None:
                try:
                    pid, status = os.waitpid(self.pid, options)
                # The exit code is lost because the process was already reaped, for example if SIGCHLD is ignored.
                except ChildProcessError:
                    pid, status = self.pid, 0
                if pid:
                    self._code = os.waitstatus_to_exitcode(status)
            return self._code


Child: TypeAlias = "subprocess.Popen[bytes] | _AdoptedChild"
# Takes the `raftsim` arguments, the log file, and the -ready-fd.
Start = Callable[[Sequence[str], IO[bytes], int], Child]


def execute(arguments: Sequence[str], log: IO[bytes], ready: int) -> Child:
    """Start one server. Raises OSError."""
    return subprocess.Popen(
        [*RUN_MODULE, "raftsim", *arguments, f"-ready-fd={ready}"],
        stdin=subprocess.DEVNULL,
        stdout=log,
        stderr=log,
        pass_fds=(ready,),
        start_new_session=True,  # Ctrl-C in the terminal must not stop the nodes
    )


class ForkingProcess(AbstractContextManager["ForkingProcess"]):
    """A context manager that forks servers. When the block exits, they start running as this process's children.

    An exception inside the block kills them all.
    """

    def __init__(self) -> None:
        self._process: subprocess.Popen[bytes] | None = None
        self._requests: socket.socket

    def start(self, arguments: Sequence[str], log: IO[bytes], ready: int) -> Child:
        """Start one server. Raises OSError. For a ChildProcessError, the cause is in the first server's log."""
        if self._process is None:
            self._process = self._open(arguments, log)
        reply = b""
        with suppress(ConnectionError):
            system.send_fds(self._requests, [json.dumps(arguments).encode()], [log.fileno(), ready])
            reply = self._requests.recv(_MAX_REPLY_BYTES)
        if not reply:
            raise ChildProcessError("the process that forks the servers has exited")
        return _AdoptedChild(int(reply))

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if self._process is None:
            return
        if kind is not None:
            system.signal_group(self._process.pid, system.SIGKILL)
        with _adopting_orphans() if kind is None else nullcontext():
            self._requests.close()
            self._process.wait()

    def _open(self, arguments: Sequence[str], log: IO[bytes]) -> subprocess.Popen[bytes]:
        self._requests, child_socket = socket.socketpair(system.AF_UNIX, socket.SOCK_SEQPACKET)
        self._requests.settimeout(_IMPORT_TIMEOUT_S)
        with child_socket:
            return subprocess.Popen(
                # Each server overwrites these arguments so that `ps` shows its own, so they must be at least as long as
                # the server's.
                [*RUN_MODULE, "raftsim.cli.forked_agents", *arguments],
                stdin=child_socket.fileno(),
                stdout=log,
                stderr=log,
                start_new_session=True,
            )


@contextmanager
def _adopting_orphans() -> Iterator[None]:
    """Make this process adopt any descendants that are orphaned inside the block."""
    prctl = ctypes.CDLL(None).prctl
    with _adopting:
        previous = ctypes.c_int()
        prctl(_PR_GET_CHILD_SUBREAPER, ctypes.byref(previous), 0, 0, 0)
        prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        try:
            yield
        finally:
            prctl(_PR_SET_CHILD_SUBREAPER, previous.value, 0, 0, 0)
