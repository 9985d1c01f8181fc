"""Forks servers for `local_cluster/server_starters.py`, so that they share one import of their modules.

stdin is a socket. Each request has the arguments of `raftsim agent` as JSON, with two files: the log and the -ready-fd.
The reply is the pid. At the end of the requests this process ends, and the servers begin if the process that asked for
them has become their parent. If it has ended or given up, they end.

The forks share Python's hash seed. Each has a random generator of its own: Python seeds it again after a fork.
"""

from __future__ import annotations

import ctypes
import gc
import importlib
import json
import os
import socket
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from raftsim.base import system
from raftsim.cli.main import main
from raftsim.local_cluster.server_starters import RUN_MODULE
from raftsim.network.event_loop import loop_factory

_IMPORTED_LATE: Final = (
    "raftsim.cli.command_tree",
    "raftsim.cli.commands.agent",
    "raftsim.agent.main",
    "raftsim.machine.standard",
)
_CERTIFICATES: Final = ("SSL_CERT_FILE", "SSL_CERT_DIR")  # OpenSSL's names for their places
_MAX_REQUEST_BYTES: Final = 1 << 16
_POLL_S: Final = 0.001
_ARG_START, _ARG_END = 45, 46  # in /proc/self/stat, counted from the state of the process


def serve(requests: socket.socket) -> int:
    """Fork a server for each request. Returns in the servers, with their exit code, and not in this process."""
    with _no_system_certificates():
        for name in _IMPORTED_LATE:
            importlib.import_module(name)
    loop_factory()  # imports uvloop
    gc.freeze()  # a collection in a server would copy the memory that it shares with the others
    launcher, this_process = os.getppid(), os.getpid()
    while True:
        request, files, _, _ = system.recv_fds(requests, _MAX_REQUEST_BYTES, 2)
        if not request:
            os._exit(0)
        log, ready = files
        pid = system.fork()
        if pid == 0:
            requests.detach()  # it is stdin, which is another file from now on
            _redirect(log)
            while os.getppid() == this_process:
                time.sleep(_POLL_S)
            return _run([*json.loads(request), f"-ready-fd={ready}"]) if os.getppid() == launcher else 1
        os.close(log)
        os.close(ready)
        requests.send(str(pid).encode())


@contextmanager
def _no_system_certificates() -> Iterator[None]:
    """Hide the system's CA certificates, which aiohttp reads during its import. That takes a tenth of a second.

    Servers trust only the certificates in their configuration.
    """
    before = {name: os.environ.get(name) for name in _CERTIFICATES}
    os.environ.update(dict.fromkeys(_CERTIFICATES, os.devnull))
    try:
        yield
    finally:
        for name, value in before.items():
            if value is None:
                del os.environ[name]
            else:
                os.environ[name] = value


def _redirect(log: int) -> None:
    nothing = os.open(os.devnull, os.O_RDONLY)
    for source, target in ((nothing, 0), (log, 1), (log, 2)):
        os.dup2(source, target)
    os.close(log)
    os.close(nothing)


def _run(arguments: Sequence[str]) -> int:
    system.setsid()  # Ctrl-C in the terminal must not stop it
    sys.argv[1:] = arguments
    _show([*RUN_MODULE, "raftsim", *arguments])
    return main()


def _show(command: Sequence[str]) -> None:
    """Have `ps` show this command line.

    The kernel reads it from the memory of the process. If the last byte there is not zero, it reads one text up to the
    first zero, as it does for setproctitle.
    """
    fields = Path("/proc/self/stat").read_text().rpartition(")")[2].split()
    start, room = int(fields[_ARG_START]), int(fields[_ARG_END]) - int(fields[_ARG_START])
    text = os.fsencode(" ".join(command))[: room - 2]
    if start and text:
        ctypes.memmove(start, text.ljust(room - 1, b"\0") + b" ", room)


if __name__ == "__main__":
    sys.exit(serve(socket.socket(fileno=sys.stdin.fileno())))
