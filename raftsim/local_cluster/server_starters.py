"""Starts the processes of servers: `execute` starts one; `ForkingProcess` starts several, which share one import.

A server starts within milliseconds once Python has imported its modules, and the import takes most of a second. The
forking process (cli/forked_agents.py) imports them once, forks each server and ends. The servers wait for its end. The
kernel then makes them children of this process, as if `execute` had started them: they can be tied to it, and it gets
their exit codes. Until then the servers are in the process group of the forking process, so one signal ends them all.
"""

from __future__ import annotations

import ctypes
import json
import os
import socket
import subprocess
import sys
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
RUN_MODULE: Final = (sys.executable, "-P", "-m")  # -P: not the queue.py or random.py of the user's folder
CAN_FORK: Final = system.IS_LINUX  # other kernels cannot hand the servers over to this process


class _AdoptedChild:
    """A forked server, with the `pid`, `poll` and `wait` of `subprocess.Popen`."""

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
                except ChildProcessError:  # reaped elsewhere, as where SIGCHLD is ignored: the code is lost
                    pid, status = self.pid, 0
                if pid:
                    self._code = os.waitstatus_to_exitcode(status)
            return self._code


Child: TypeAlias = "subprocess.Popen[bytes] | _AdoptedChild"
Start = Callable[[Sequence[str], IO[bytes], int], Child]  # arguments of `raftsim`, its log, and the -ready-fd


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
    """Starts servers that run from the end of the block on, and are children of this process only then.

    An exception inside the block ends them all.
    """

    def __init__(self) -> None:
        self._process: subprocess.Popen[bytes] | None = None
        self._requests: socket.socket

    def start(self, arguments: Sequence[str], log: IO[bytes], ready: int) -> Child:
        """Start one server. Raises OSError; the log of the first server has the reason of a ChildProcessError."""
        if self._process is None:
            self._process = self._open(arguments, log)
        reply = b""
        with suppress(ConnectionError):
            system.send_fds(self._requests, [json.dumps(arguments).encode()], [log.fileno(), ready])
            reply = self._requests.recv(_MAX_REPLY_BYTES)
        if not reply:
            raise ChildProcessError("the process that forks the servers has ended")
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
        self._requests, theirs = socket.socketpair(system.AF_UNIX, socket.SOCK_SEQPACKET)
        self._requests.settimeout(_IMPORT_TIMEOUT_S)
        with theirs:
            return subprocess.Popen(
                # The servers show their own arguments in the place of these, which must be as long.
                [*RUN_MODULE, "raftsim.cli.forked_agents", *arguments],
                stdin=theirs.fileno(),
                stdout=log,
                stderr=log,
                start_new_session=True,
            )


@contextmanager
def _adopting_orphans() -> Iterator[None]:
    """Have this process become the parent of descendants whose parent ends inside the block."""
    prctl = ctypes.CDLL(None).prctl
    with _adopting:
        before = ctypes.c_int()
        prctl(_PR_GET_CHILD_SUBREAPER, ctypes.byref(before), 0, 0, 0)
        prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        try:
            yield
        finally:
            prctl(_PR_SET_CHILD_SUBREAPER, before.value, 0, 0, 0)
