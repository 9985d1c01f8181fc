"""Forks a process for each command that client.py or agents.py asks for, until stdin is closed."""

import atexit
import gc
import importlib
import marshal
import os
import select
import signal
import socket
import sys
import time
import warnings
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from raftsim.local_cluster import local_node
from tests.forked.agents import fork_agent

PRELOADED = ("cli", "agent", "scenario", "sim")  # with these, most commands import nothing more
MAX_REQUEST_BYTES = 1 << 18


def serve(path: str) -> int:
    """Returns the exit code of a command in its process, and 0 in this process at the end."""
    local_node.start_agent = partial(fork_agent, lambda: path)
    _import_commands()
    signal.signal(signal.SIGCHLD, _reap)
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listening:
        listening.bind(path)
        listening.listen(64)
        sys.stdout.write("ready\n")
        sys.stdout.flush()
        while sys.stdin not in select.select([sys.stdin, listening], [], [])[0]:
            client, _ = listening.accept()
            if os.fork() == 0:
                listening.close()
                return _serve(client)
            client.close()
    return 0


def _reap(*_: object) -> None:
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


def _serve(client: socket.socket) -> int:
    """Run one command in another process and report its pid and its end. Returns only in that process."""
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    request, descriptors, _, _ = socket.recv_fds(client, MAX_REQUEST_BYTES, 4)
    streams, ready_fds = descriptors[:3], descriptors[3:]  # Only agents.py sends a fourth descriptor.
    directory, environment, arguments, ignored = marshal.loads(request)
    end, held = os.pipe()  # can be read when the command has ended, which holds the other side
    pid = os.fork()
    if pid == 0:
        client.close()
        return _run(streams, directory, environment, arguments + [f"-ready-fd={fd}" for fd in ready_fds], ignored)
    for descriptor in (held, *descriptors):
        os.close(descriptor)
    client.send(str(pid).encode())
    if end not in select.select([client, end], [], [])[0]:
        if ready_fds:
            os._exit(0)  # This process stands in for the agent's parent, so -die-with-parent decides what happens.
        os.kill(pid, signal.SIGKILL)  # as its client was
    _, status = os.waitpid(pid, 0)
    with suppress(ConnectionError):
        client.send(str(os.waitstatus_to_exitcode(status)).encode())
    os._exit(0)


def _run(
    streams: list[int], directory: str, environment: dict[str, str], arguments: list[str], ignored: list[int]
) -> int:
    from raftsim.cli.main import main

    os.setsid()
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    for number in ignored:
        signal.signal(number, signal.SIG_IGN)
    os.chdir(directory)
    os.environ.clear()
    os.environ.update(environment)
    time.tzset()
    if environment.get("PYTHONWARNINGS") == "error":  # Python only reads this variable when it starts.
        warnings.simplefilter("error")
    sys.argv[1:] = arguments
    sys.path[0] = directory
    stdout: Any = sys.stdout
    stdout.reconfigure(line_buffering=os.isatty(1))
    return main()


def _import_commands() -> None:
    root = Path(importlib.import_module("raftsim").__path__[0])
    for package in PRELOADED:
        for path in sorted((root / package).rglob("[!_]*.py")):
            with suppress(ImportError):  # of an optional dependency
                importlib.import_module(".".join(("raftsim", *path.relative_to(root).with_suffix("").parts)))
    gc.freeze()


def _end(codes: list[int]) -> None:
    """End without taking down all modules, which takes longer than most commands."""
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError):
            stream.flush()
    os._exit(*codes)


if __name__ == "__main__":
    codes: list[int] = []
    if "COVERAGE_PROCESS_START" not in os.environ:  # coverage saves its data still later
        atexit.register(_end, codes)  # before anything else is imported, and so called after its functions
    codes.append(serve(sys.argv[1]))
    sys.exit(*codes)
