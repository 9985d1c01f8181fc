"""Forks servers for `local_cluster/server_starters.py`, so that their modules are only imported once.

stdin is a socket. Each request contains the arguments for `raftsim agent` as JSON, plus two file descriptors: the log
and the -ready-fd. The reply is the new server's PID. This process exits after the last request. Each server then starts
once it has been reparented to the requesting process. If that process has exited or abandoned the request, the server
exits instead.

The forked servers share Python's hash seed. Each has an independent random number generator, because Python reseeds it
after a fork.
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
# The environment variables that tell OpenSSL where to find CA certificates.
_CERTIFICATE_VARIABLES: Final = ("SSL_CERT_FILE", "SSL_CERT_DIR")
_MAX_REQUEST_BYTES: Final = 1 << 16
_POLL_S: Final = 0.001
_ARG_START, _ARG_END = 45, 46  # field indexes in /proc/self/stat, counting from the process state field


def serve(requests: socket.socket) -> int:
    """Fork a server for each request.

    This function only returns in the forked servers, with their exit code. It never returns in the parent.
    """
    with _no_system_certificates():
        for name in _IMPORTED_LATE:
            importlib.import_module(name)
    loop_factory()  # imports uvloop
    gc.freeze()  # Garbage collection in a server would trigger copy-on-write of the memory it shares with the others.
    launcher, this_process = os.getppid(), os.getpid()
    while True:
        request, files, _, _ = system.recv_fds(requests, _MAX_REQUEST_BYTES, 2)
        if not request:
            os._exit(0)
        log, ready = files
        pid = system.fork()
        if pid == 0:
            requests.detach()  # The socket wraps stdin, which is about to be redirected.
            _redirect(log)
            while os.getppid() == this_process:
                time.sleep(_POLL_S)
            return _run([*json.loads(request), f"-ready-fd={ready}"]) if os.getppid() == launcher else 1
        os.close(log)
        os.close(ready)
        requests.send(str(pid).encode())


@contextmanager
def _no_system_certificates() -> Iterator[None]:
    """Hide the system's CA certificates, which aiohttp takes a tenth of a second to load on import.

    Servers only trust the certificates in their configuration.
    """
    saved = {name: os.environ.get(name) for name in _CERTIFICATE_VARIABLES}
    os.environ.update(dict.fromkeys(_CERTIFICATE_VARIABLES, os.devnull))
    try:
        yield
    finally:
        for name, value in saved.items():
            if value is None:
                del os.environ[name]
            else:
                os.environ[name] = value


def _redirect(log: int) -> None:
    devnull = os.open(os.devnull, os.O_RDONLY)
    for source, target in ((devnull, 0), (log, 1), (log, 2)):
        os.dup2(source, target)
    os.close(log)
    os.close(devnull)


def _run(arguments: Sequence[str]) -> int:
    system.setsid()  # Start a new session so that Ctrl-C in the terminal doesn't stop the server.
    sys.argv[1:] = arguments
    _set_process_title([*RUN_MODULE, "raftsim", *arguments])
    return main()


def _set_process_title(command: Sequence[str]) -> None:
    """Set the command line that `ps` shows for this process.

    The kernel reads the command line from the process's memory. If the last byte of that area isn't zero, the kernel
    reads a single string up to the first zero byte. setproctitle relies on the same behavior.
    """
    fields = Path("/proc/self/stat").read_text().rpartition(")")[2].split()
    start, capacity = int(fields[_ARG_START]), int(fields[_ARG_END]) - int(fields[_ARG_START])
    text = os.fsencode(" ".join(command))[: capacity - 2]
    if start and text:
        ctypes.memmove(start, text.ljust(capacity - 1, b"\0") + b" ", capacity)


if __name__ == "__main__":
    sys.exit(serve(socket.socket(fileno=sys.stdin.fileno())))
